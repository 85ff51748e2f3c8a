// Package values turns Go values into Baton's payloads and back. "Opaque values" and "Markers in data" in docs/protocol.md have the format.
//
// A value is sent in two steps. [Marshal] gives the user's JSON, and [Seal] gives the payload, in which data that looks like a marker is
// escaped and large values are references. [Open] and [Unmarshal] reverse these steps.
package values

import (
	"bytes"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"time"
	"unicode/utf8"
)

// IsJSON reports whether an input of this content type is JSON.
func IsJSON(contentType string) bool { return contentType == "" || contentType == "application/json" }

// Marshal is the SDK's only writer of values. It differs from json.Marshal in these ways:
//
//   - It refuses a type of which content would be dropped, and a string that is not UTF-8.
//   - It writes a nil slice or map as an empty one.
//   - It writes a time in UTC if its offset has seconds.
//   - It calls a MarshalJSON that has a pointer receiver, without which a big.Int would become {}.
//
// Its errors begin with a path below the field, such as input.amount. The caller wraps them in a fault.Error, because the right code differs
// for inputs and results.
func Marshal(field string, value any) ([]byte, error) {
	original := reflect.ValueOf(value)
	if !original.IsValid() {
		return []byte("null"), nil
	}
	if err := CheckWritable(field, original.Type()); err != nil {
		return nil, err
	}
	// The package encoding/json finds the methods of a pointer only if the value has an address.
	pointer := reflect.New(original.Type())
	pointer.Elem().Set(original)
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(pointer.Interface()); err != nil {
		if unsupported, isValue := errors.AsType[*json.UnsupportedValueError](err); isValue && unsupported.Value.CanFloat() {
			path, _ := pathOfNonFinite(pointer, 0)
			field += path
		}
		return nil, fmt.Errorf("%s: %w", field, err)
	}
	w := writer{cursor{text: bytes.TrimSuffix(buffer.Bytes(), []byte("\n")), field: field}}
	if err := w.review(pointer.Elem()); err != nil {
		return nil, err
	}
	return w.result(), nil
}

// writer compares a value with the text that encoding/json has written for it. It corrects the text, so that the caller's value is neither
// changed nor copied.
type writer struct{ cursor }

const notUTF8 = ": a string is not valid UTF-8, so JSON would change it; use []byte for binary data"

func (w *writer) review(value reflect.Value) error {
	kind, s := value.Kind(), shapeOf(value.Type())
	writesItself := s.writesItself(value)
	if !writesItself && (s.writing == unlessDeclined || s.pointerWriting == unlessDeclined) {
		if loss := lossOf(use{kind: value.Type(), isAddressable: value.CanAddr(), isDeclined: true}); loss != nil {
			return w.errorf("%w", loss)
		}
	}
	switch {
	case writesItself:
		written := w.take()
		if !utf8.Valid(written) {
			return w.errorf(notUTF8)
		}
		if at, isTime := timeOf(value); isTime && hasOffsetSeconds(at) {
			w.replace(written, strconv.Quote(at.UTC().Format(time.RFC3339Nano)))
		}
	case (kind == reflect.Slice || kind == reflect.Map) && value.IsNil():
		w.replace(w.take(), emptyForm(value.Type()))
	case kind == reflect.Pointer && !value.IsNil():
		return w.review(value.Elem())
	case kind == reflect.Interface && !value.IsNil():
		if loss := lossOf(use{kind: value.Elem().Type()}); loss != nil {
			return w.errorf("%w", loss)
		}
		return w.review(value.Elem())
	case kind == reflect.String && !utf8.ValidString(value.String()):
		return w.errorf(notUTF8)
	case w.peek() == '{' || w.peek() == '[':
		return w.reviewChildren(value, s)
	default:
		w.take()
	}
	return nil
}

func timeOf(value reflect.Value) (time.Time, bool) {
	if value = reflect.Indirect(value); !value.IsValid() || value.Type() != reflect.TypeFor[time.Time]() {
		return time.Time{}, false
	}
	return reflect.TypeAssert[time.Time](value)
}

// hasOffsetSeconds is true for an old date in many zones, such as +00:19:32 in Amsterdam. RFC 3339 has no place for the seconds, and
// encoding/json drops them, which changes the instant.
func hasOffsetSeconds(at time.Time) bool {
	_, offset := at.Zone()
	return offset%60 != 0
}

func emptyForm(kind reflect.Type) string {
	switch {
	case kind.Kind() == reflect.Map:
		return "{}"
	case isBytes(kind):
		return `""`
	default:
		return "[]"
	}
}

func (w *writer) reviewChildren(value reflect.Value, s *shape) error {
	entries, err := w.entriesOf(value, s)
	if err != nil {
		return err
	}
	for index, name := range w.children() {
		var child reflect.Value
		switch value.Kind() {
		case reflect.Map:
			child = entries[string(unquote(name))]
		case reflect.Struct:
			if position, isKnown := s.indexes[string(unquote(name))]; isKnown {
				child = value.FieldByIndex(s.members[position].Index)
			} else {
				child = entries[string(unquote(name))]
			}
		default:
			child = value.Index(index)
		}
		// An exported lock, such as a sync.Mutex, is written as {} but is not among the struct's members. It is skipped.
		if !child.IsValid() {
			w.take()
		} else if err := w.review(child); err != nil {
			return err
		}
	}
	return nil
}

// entriesOf returns the values of a map by their names in JSON. For a struct, it returns those in the field for unknown members.
func (w *writer) entriesOf(value reflect.Value, s *shape) (map[string]reflect.Value, error) {
	if s.rest != nil {
		value = restOf(value, s)
	}
	if value.IsValid() && value.Type() == rawType && value.Len() > 0 {
		if !utf8.Valid(value.Bytes()) {
			return nil, w.errorf(notUTF8)
		}
		var members map[string]jsontext.Value
		if err := json.Unmarshal(value.Bytes(), &members); err != nil {
			return nil, w.errorf(": %w", err)
		}
		value = reflect.ValueOf(members)
	}
	if value.Kind() != reflect.Map {
		return nil, nil
	}
	entries := make(map[string]reflect.Value, value.Len())
	for key, entry := range value.Seq2() {
		name := keyName(key)
		if !utf8.ValidString(name) {
			return nil, w.errorf(notUTF8)
		}
		if _, isTaken := entries[name]; isTaken {
			return nil, w.errorf(": two keys of a map have the text %q, so a reader would drop one of them", name)
		}
		if s.rest != nil {
			if index := s.indexOf([]byte(name)); index >= 0 {
				return nil, w.errorf(": %s has the key %q, which a reader would take for the field %s", s.rest.Name, name, s.members[index].Name)
			}
		}
		entries[name] = entry
	}
	return entries, nil
}

// restOf returns the zero Value if a nil pointer is on the way to the field.
func restOf(value reflect.Value, s *shape) reflect.Value {
	rest, _ := value.FieldByIndexErr(s.rest.Index)
	return reflect.Indirect(rest)
}

// keyName returns the name that encoding/json has given to a key.
func keyName(key reflect.Value) string {
	if key.Kind() == reflect.Interface {
		key = key.Elem()
	}
	if key.Kind() == reflect.String {
		return key.String()
	}
	if !key.IsValid() || key.Kind() == reflect.Pointer && key.IsNil() {
		return ""
	}
	if appender, has := reflect.TypeAssert[encoding.TextAppender](key); has {
		text, _ := appender.AppendText(nil)
		return string(text)
	}
	if marshaler, has := reflect.TypeAssert[encoding.TextMarshaler](key); has {
		text, _ := marshaler.MarshalText()
		return string(text)
	}
	switch {
	case key.CanInt():
		return strconv.FormatInt(key.Int(), 10)
	case key.CanUint():
		return strconv.FormatUint(key.Uint(), 10)
	case key.CanFloat():
		return string(jsontext.AppendFloat(nil, key.Float(), key.Type().Bits()))
	case key.Kind() == reflect.Pointer:
		return keyName(key.Elem())
	default:
		return ""
	}
}

// The server accepts JSON that is nested 200 deep, and each level can take a pointer and an interface. The search ends below that, because
// the value can have a cycle.
const searchDepthMax = 1_000

// pathOfNonFinite finds a NaN or an infinity, because the error of encoding/json does not say where it is.
func pathOfNonFinite(value reflect.Value, depth int) (path string, isDone bool) {
	switch {
	case depth > searchDepthMax:
		return "", true
	case value.CanFloat():
		return "", math.IsNaN(value.Float()) || math.IsInf(value.Float(), 0)
	}
	switch value.Kind() {
	case reflect.Pointer, reflect.Interface:
		return pathOfNonFinite(value.Elem(), depth+1)
	case reflect.Struct:
		for _, member := range shapeOf(value.Type()).members {
			child, _ := value.FieldByIndexErr(member.Index)
			if path, isDone := pathOfNonFinite(child, depth+1); isDone {
				return "." + member.name + path, true
			}
		}
		if s := shapeOf(value.Type()); s.rest != nil {
			return pathOfNonFinite(restOf(value, s), depth+1)
		}
	case reflect.Map, reflect.Slice, reflect.Array:
		for key, child := range value.Seq2() {
			if path, isDone := pathOfNonFinite(child, depth+1); isDone && value.Kind() == reflect.Map {
				return "." + keyName(key) + path, true
			} else if isDone {
				return fmt.Sprintf("[%d]%s", key.Int(), path), true
			}
		}
	}
	return "", false
}
