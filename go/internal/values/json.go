// Package values turns Go values into Baton's payloads and back. "Opaque values" and "Markers in data" in docs/protocol.md have the format.
//
// A value is sent in two steps. [Marshal] gives the user's JSON, and [Seal] gives the payload, in which data that looks like a marker is
// escaped and large values are references. [Open] and [Unmarshal] reverse these steps.
package values

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// IsJSON reports whether an input of this content type is JSON.
func IsJSON(contentType string) bool { return contentType == "" || contentType == "application/json" }

var (
	errNotUTF8 = errors.New("a string is not valid UTF-8, so JSON would change it; use []byte for binary data")
	errEmptied = errors.New("a value in a map or an any, such as a big.Int, would become {}, because only its pointer has MarshalJSON or MarshalText; use a pointer")
)

// Marshal is json.Marshal with two differences. It refuses a string that is not UTF-8 instead of replacing its bytes. It also calls a
// MarshalJSON that has a pointer receiver, without which a big.Int would become {}. Inside a map or an any, encoding/json cannot call
// such a method, so Marshal refuses the value.
//
// Marshal returns plain errors. The caller wraps them in a fault.Error, because the right code differs for inputs and results.
func Marshal(value any) ([]byte, error) {
	value = addressable(value)
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return nil, err
	}
	text := bytes.TrimSuffix(buffer.Bytes(), []byte("\n"))
	mayBeReplaced := bytes.Contains(text, []byte(`\ufffd`)) || bytes.ContainsRune(text, utf8.RuneError)
	if mayBeReplaced && (!utf8.Valid(text) || anyWritten(reflect.ValueOf(value), 0, isInvalidString)) {
		return nil, errNotUTF8
	}
	if bytes.Contains(text, []byte("{}")) && anyWritten(reflect.ValueOf(value), 0, isEmptied) {
		return nil, errEmptied
	}
	return text, nil
}

// addressable returns a pointer to a copy of the value, because encoding/json finds the methods of a pointer only if it has an address.
func addressable(value any) any {
	original := reflect.ValueOf(value)
	if !original.IsValid() || original.Kind() == reflect.Pointer {
		return value
	}
	pointer := reflect.New(original.Type())
	pointer.Elem().Set(original)
	return pointer.Interface()
}

// The server accepts JSON that is nested 200 deep, and each level can take a pointer and an interface.
const walkDepthMax = 1_000

func isInvalidString(value reflect.Value) bool {
	return value.Kind() == reflect.String && !utf8.ValidString(value.String())
}

// isEmptied is true for a struct whose only encoding is a method of its pointer.
func isEmptied(value reflect.Value) bool {
	if value.Kind() != reflect.Struct || !encodesItself(reflect.PointerTo(value.Type())) {
		return false
	}
	text, err := json.Marshal(value.Interface())
	return err == nil && string(text) == "{}"
}

func encodesItself(kind reflect.Type) bool {
	return kind.Implements(reflect.TypeFor[json.Marshaler]()) || kind.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// anyWritten tests the values that encoding/json writes without calling a method of theirs.
func anyWritten(value reflect.Value, depth int, test func(reflect.Value) bool) bool {
	if !value.IsValid() || depth > walkDepthMax || encodesItself(value.Type()) || value.CanAddr() && encodesItself(value.Addr().Type()) {
		return false
	}
	if value.CanInterface() && test(value) {
		return true
	}
	switch value.Kind() {
	case reflect.Pointer, reflect.Interface:
		return anyWritten(value.Elem(), depth+1, test)
	case reflect.Struct:
		for field, member := range value.Fields() {
			if (field.IsExported() || field.Anonymous) && field.Tag.Get("json") != "-" && anyWritten(member, depth+1, test) {
				return true
			}
		}
	case reflect.Map, reflect.Slice, reflect.Array:
		if value.Type().Elem().Kind() == reflect.Uint8 && value.Kind() != reflect.Map {
			return false
		}
		for key, member := range value.Seq2() {
			if anyWritten(key, depth+1, test) || anyWritten(member, depth+1, test) {
				return true
			}
		}
	}
	return false
}

// Unmarshal is json.Unmarshal with three differences. A number in an `any` becomes a json.Number, because a float64 would round a 64-bit
// integer. Empty text is null. Half of a surrogate pair, which a Go string cannot hold, is refused unless the target is a *json.RawMessage.
//
// Like [Marshal], Unmarshal returns plain errors, which the caller wraps in a fault.Error.
func Unmarshal(text []byte, target any) error {
	if len(text) == 0 {
		text = []byte("null")
	}
	if _, isRaw := target.(*json.RawMessage); !isRaw && hasLoneSurrogate(text) {
		return errors.New("a string has half of a UTF-16 surrogate pair, which a Go string cannot hold; decode into json.RawMessage to keep it")
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(target); err != nil {
		return err
	}
	if _, err := decoder.Token(); err != io.EOF {
		return errors.New("the JSON has text after its value")
	}
	return nil
}

func hasLoneSurrogate(text []byte) bool {
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 || at+2 > len(text) {
			return false
		}
		first := escapedRune(text[at:])
		if !utf16.IsSurrogate(first) {
			text = text[at+2:]
			continue
		}
		if utf16.DecodeRune(first, escapedRune(text[at+6:])) == utf8.RuneError {
			return true
		}
		text = text[at+12:]
	}
}

// escapedRune reads \uXXXX at the start of the text, and returns 0 for anything else.
func escapedRune(text []byte) rune {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0
	}
	code, _ := strconv.ParseUint(string(text[2:6]), 16, 16)
	return rune(code)
}
