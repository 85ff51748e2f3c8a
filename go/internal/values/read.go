package values

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

const ifOptional = "if it is optional, use a pointer or the tag option omitzero"

// Unmarshal is the SDK's only reader of values. It differs from json.Unmarshal in these ways:
//
//   - It refuses what would be rounded, cut off, replaced or left at zero, and a type that cannot be filled completely.
//   - It reads a whole number such as 3.0 or 1e3 into an integer.
//   - A number in an `any` becomes a json.Number, because a float64 would round a 64-bit integer.
//   - Empty text is null.
//
// Its errors are like those of [Marshal].
func Unmarshal(field string, text []byte, target any) error {
	kind := reflect.TypeOf(target)
	if kind == nil || kind.Kind() != reflect.Pointer {
		return fmt.Errorf("%s: the target must be a pointer, got %T", field, target)
	}
	if err := CheckReadable(field, kind); err != nil {
		return err
	}
	if len(text) == 0 {
		text = []byte("null")
	}
	if !utf8.Valid(text) || !json.Valid(text) {
		return fmt.Errorf("%s is not valid JSON", field)
	}
	r := reader{cursor: cursor{text: text, field: field}}
	if err := r.review(kind.Elem()); err != nil {
		return err
	}
	if err := decode(r.result(), target); err != nil {
		// Many errors, such as those of time.Time, do not name their field. A second pass decodes each value alone, to find its path.
		search := reader{cursor: cursor{text: r.result(), field: field}, decodesLeaves: true}
		if located := search.review(kind.Elem()); located != nil {
			return located
		}
		return fmt.Errorf("%s: %w", field, err)
	}
	return nil
}

func decode(text []byte, target any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(target)
}

// reader checks JSON against the type into which encoding/json is about to decode it. It does not report a value of the wrong kind, such as
// a string for a number, because encoding/json does that.
type reader struct {
	cursor
	decodesLeaves bool
}

func (r *reader) review(kind reflect.Type) error {
	next := r.peek()
	if next == 'n' {
		r.take()
		if !holdsNull(kind) {
			return r.errorf(" is null, which a %v cannot hold; %s", kind, ifOptional)
		}
		return nil
	}
	s := shapeOf(kind)
	readsItself := s.readsJSON || s.readsText
	if s.mayDeclineToRead && declinesToRead(kind, r.ahead()) {
		if loss := lossOf(use{kind: kind, isReading: true, isDeclined: true}); loss != nil {
			return r.errorf("%w", loss)
		}
		readsItself = false
	}
	switch form := kind.Kind(); {
	case form == reflect.Pointer:
		return r.review(kind.Elem())
	case readsItself:
	case next == '{' && form == reflect.Struct:
		return r.reviewStruct(s)
	case next == '{' && form == reflect.Map, next == '[' && (form == reflect.Slice || form == reflect.Array):
		return r.reviewCollection(kind)
	}
	leaf := r.take()
	if kind != rawType && hasLoneSurrogate(leaf) {
		return r.errorf(loneSurrogate)
	}
	if r.decodesLeaves {
		if err := decode(leaf, reflect.New(kind).Interface()); err != nil {
			return r.errorf(": %w", err)
		}
	}
	if isNumber := next == '-' || '0' <= next && next <= '9'; isNumber && (!readsItself || kind == reflect.TypeFor[big.Int]()) {
		return r.reviewNumber(leaf, kind)
	}
	return nil
}

// holdsNull is false for a type that ignores null, such as an int or a time.Time. Its zero value would pass for the real one.
func holdsNull(kind reflect.Type) bool {
	switch s := shapeOf(kind); {
	case slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map}, kind.Kind()):
		return true
	case s.readsJSON:
		read := reflect.New(kind)
		if json.Unmarshal([]byte("null"), read.Interface()) != nil {
			return false
		}
		written, _ := json.Marshal(read.Interface())
		return !read.Elem().IsZero() || string(written) == "null"
	default:
		return kind.Kind() == reflect.Struct && !s.readsText && !slices.ContainsFunc(s.members, func(m member) bool { return !m.isOptional })
	}
}

func (r *reader) reviewCollection(kind reflect.Type) error {
	count := 0
	for _, name := range r.children() {
		if hasLoneSurrogate(name) {
			return r.errorf(loneSurrogate)
		}
		if err := r.review(kind.Elem()); err != nil {
			return err
		}
		count++
	}
	if kind.Kind() == reflect.Array && count != kind.Len() {
		return r.errorf(" must have %d items, got %d", kind.Len(), count)
	}
	return nil
}

func (r *reader) reviewStruct(s *shape) error {
	// given has, for each field of the struct, the name that the JSON has used for it.
	given := make([][]byte, len(s.members))
	for _, literal := range r.children() {
		name := unquote(literal)
		index := s.indexOf(name)
		if index < 0 {
			if err := r.reviewUnknown(literal, s.restItem()); err != nil {
				return err
			}
			continue
		}
		// Two names that differ only in case are refused. An exact duplicate is allowed, because other languages take the last value too.
		if given[index] != nil && !bytes.Equal(given[index], name) {
			return r.errorf(" would replace %q, because encoding/json ignores the case of names", given[index])
		}
		given[index] = name
		if err := r.reviewMember(s.members[index]); err != nil {
			return err
		}
	}
	for index, member := range s.members {
		if given[index] == nil && !member.isOptional {
			return r.errorf(".%s is missing; %s", member.name, ifOptional)
		}
	}
	return nil
}

// reviewUnknown checks a member that no field is named after. The item is the type that will hold it, if any.
func (r *reader) reviewUnknown(name []byte, item reflect.Type) error {
	switch {
	case item == nil || item == rawType:
		r.take()
		return nil
	case hasLoneSurrogate(name):
		return r.errorf(loneSurrogate)
	default:
		return r.review(item)
	}
}

func (r *reader) reviewMember(m member) error {
	switch next := r.peek(); {
	case next == 'n' && m.isOptional:
		r.take()
	case next == '"' && m.isQuoted:
		return r.checkFloat(string(unquote(r.take())), withoutPointer(m.Type))
	default:
		return r.review(m.Type)
	}
	return nil
}

const loneSurrogate = ": a string has half of a UTF-16 surrogate pair, which a Go string cannot hold; decode into json.RawMessage to keep it"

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
