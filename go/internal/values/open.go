package values

import (
	"bytes"
	"context"
	"encoding/json"
	"strconv"

	"baton.invalid/baton.git/go/internal/fault"
)

// openedBytesMax bounds a payload with all its stored values, of which a template can gather many. The other SDKs have the same bound.
const openedBytesMax = 400 << 20

// Open returns the user's JSON of a payload: it removes escapes, and downloads stored values. A payload without markers is returned as it is.
//
// Open fails with value_unreadable if a value is encrypted or damaged, and with payload_too_large if the stored values together exceed
// openedBytesMax. The error of a failed download is returned unchanged.
func Open(ctx context.Context, payload []byte, store Store) ([]byte, error) {
	if !HasMarker(payload) {
		return payload, nil
	}
	payload = unescapeNoteNames(payload)
	var opened []byte
	done, storedBytes := 0, 0
	for _, match := range opaquePattern.FindAllSubmatchIndex(payload, -1) {
		group := func(name string) string {
			return string(opaquePattern.Expand(nil, []byte("${"+name+"}"), payload, match))
		}
		opened, done = append(opened, payload[done:match[0]]...), match[1]
		if group("tildes") != "" {
			opened = append(opened, bytes.Replace(payload[match[0]:match[1]], []byte("~"), nil, 1)...)
			continue
		}
		if keyID := group("storedKey") + group("encodedKey"); keyID != "" {
			err := fault.New(fault.ValueUnreadable, "a value is encrypted with the key %q, and the Go SDK does not support encrypted payloads; "+
				"send it without a codec, or read it with the TypeScript or Python SDK", keyID)
			err.Details = map[string]any{"keyId": keyID}
			return nil, err
		}
		size, _ := strconv.Atoi(group("bytes"))
		if storedBytes += size; storedBytes > openedBytesMax {
			return nil, fault.New(fault.PayloadTooLarge, "the stored values of one payload must be at most %d bytes together", openedBytesMax)
		}
		content, err := store.download(ctx, group("id"), size, group("hash"))
		if err != nil {
			return nil, err
		}
		// No server has validated the stored content. Text such as `1,"amount":2` would inject members into the surrounding JSON.
		if !json.Valid(content) {
			return nil, fault.New(fault.MalformedJSON, "the stored value %s is not JSON", group("id"))
		}
		opened = append(opened, withoutClosedNotes(content)...)
	}
	return append(opened, payload[done:]...), nil
}

// OpenBytes is [Open] for an input that is not JSON.
func OpenBytes(ctx context.Context, payload []byte, store Store) ([]byte, error) {
	if !hasOpaqueForm(payload) {
		return payload, nil
	}
	opened, err := Open(ctx, payload, store)
	if err != nil || bytes.HasPrefix(payload, []byte(`{"$baton":"~`)) {
		return opened, err
	}
	var data []byte
	if err := json.Unmarshal(opened, &data); err != nil {
		return nil, fault.New(fault.MalformedJSON, "the stored value of an input that is not JSON must be a string in base64: %w", err)
	}
	return data, nil
}
