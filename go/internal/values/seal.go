package values

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"

	"baton.invalid/baton.git/go/internal/fault"
)

const (
	// PayloadBytesMaxDefault applies until a client has asked a server for its limits.
	PayloadBytesMaxDefault = 1 << 20
	// referenceBytesMax is the length of the longest reference to a stored value.
	referenceBytesMax = 330
	membersStoredMax  = 16
)

// Limits are those of a server, from ValueService.GetLimits or from Welcome.
type Limits struct {
	// PayloadBytesMax is the size of the largest payload in a message.
	PayloadBytesMax int
	// ValueBytesMax is the size of the largest payload with its stored values. With 0, nothing is stored.
	ValueBytesMax int
}

// Sealing says how to seal one payload.
type Sealing struct {
	Limits
	Store Store
	// Field names the payload in errors, such as "input" or "result".
	Field string
	// NamesSecrets is true for the input of a job that has passed [WithReferences].
	NamesSecrets bool
}

// Seal returns the payload for the user's JSON. It makes calls only if the escaped JSON is above PayloadBytesMax. Of a large object or
// list it stores only the largest members, so that templates and the keys of limits can still read the others.
//
// It fails with payload_too_large, opaque_value, and the errors of the store.
func Seal(ctx context.Context, text []byte, sealing Sealing) ([]byte, error) {
	if len(text) <= sealing.PayloadBytesMax {
		if escaped := Escape(text); len(escaped) <= sealing.PayloadBytesMax {
			return escaped, nil
		}
	}
	if len(text) > sealing.ValueBytesMax {
		return nil, fault.New(fault.PayloadTooLarge, "the %s must be at most %d bytes, got %d; the server's setting is BATON_VALUE_BYTES_MAX",
			sealing.Field, max(sealing.PayloadBytesMax, sealing.ValueBytesMax), len(text))
	}
	var sealed []byte
	done := 0
	for _, stored := range spansToStore(text, sealing.PayloadBytesMax) {
		content := Respell(text[stored.start:stored.end])
		var err error
		if sealing.NamesSecrets {
			if content, err = withoutSecretEscapes(content); err != nil {
				return nil, err
			}
		}
		reference, err := sealing.Store.upload(ctx, content)
		if err != nil {
			return nil, err
		}
		sealed = append(append(sealed, Escape(text[done:stored.start])...), reference...)
		done = stored.end
	}
	return append(sealed, Escape(text[done:])...), nil
}

// SealBytes is [Seal] for an input that is not JSON. The server measures such an input as base64.
func SealBytes(ctx context.Context, data []byte, sealing Sealing) ([]byte, error) {
	inline := data
	if hasOpaqueForm(data) {
		inline = escapeOpaqueForms(data)
	}
	if base64.StdEncoding.EncodedLen(len(inline)) <= sealing.PayloadBytesMax {
		return inline, nil
	}
	text := append(base64.StdEncoding.AppendEncode([]byte(`"`), data), '"')
	// The data was too large with its escape, but without that escape the text may just fit. Lowering the limit forces Seal to store it.
	sealing.PayloadBytesMax = min(sealing.PayloadBytesMax, len(text)-1)
	return Seal(ctx, text, sealing)
}

type span struct{ start, end int }

// spansToStore chooses what to upload as stored values: the largest members, until the rest fits into half of the limit. It returns them in
// their original order, or the whole text if that is not possible.
func spansToStore(text []byte, payloadBytesMax int) []span {
	members := largeMembers(text)
	slices.SortStableFunc(members, func(a, b span) int { return cmp.Compare(b.end-b.start, a.end-a.start) })
	left := len(text)
	for index, member := range members[:min(len(members), membersStoredMax)] {
		if left -= member.end - member.start - referenceBytesMax; left <= payloadBytesMax/2 {
			return slices.SortedFunc(slices.Values(members[:index+1]), func(a, b span) int { return cmp.Compare(a.start, b.start) })
		}
	}
	return []span{{0, len(text)}}
}

// largeMembers returns the values in an object or list that have at least a thousandth of its size, so at most 1,000 of them.
func largeMembers(text []byte) []span {
	if text[0] != '{' && text[0] != '[' {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	if _, err := decoder.Token(); err != nil {
		return nil
	}
	var members []span
	for decoder.More() {
		if text[0] == '{' {
			if _, err := decoder.Token(); err != nil {
				return nil
			}
		}
		var size valueSize
		if decoder.Decode(&size) != nil {
			return nil
		}
		if end := int(decoder.InputOffset()); int(size) >= len(text)/1_000 {
			members = append(members, span{end - int(size), end})
		}
	}
	return members
}

// valueSize measures a JSON value without copying it.
type valueSize int

func (size *valueSize) UnmarshalJSON(value []byte) error {
	*size = valueSize(len(value))
	return nil
}
