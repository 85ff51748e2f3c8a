package values

// encoding/json is the judge here: whatever it writes and reads back unchanged, the writer, the schema and the reader must accept.

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
)

type (
	// cents is a number that JSON has as an object.
	cents int
	// sealed has only a method to show its content, and only on its pointer.
	sealed struct{ text string }
	// label has AppendText without MarshalText.
	label struct{ number int }
	// declining leaves its JSON to the default rules.
	declining[Value any] struct{ Value Value }
	shy                  struct{ hidden int }
	place                struct{ City string }
	extensible[Rest any] struct {
		Kind string `json:",omitempty"`
		Rest Rest   `json:",embed"`
	}
	// noted has a MarshalText that encoding/json never calls, because the embedded AppendText comes first.
	noted struct {
		netip.Addr
		Note string
	}
)

func (c cents) MarshalJSONTo(e *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(e, map[string]int{"cents": int(c)})
}

func (c *cents) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	var read map[string]int
	err := jsonv2.UnmarshalDecode(d, &read)
	*c = cents(read["cents"])
	return err
}

func (s *sealed) MarshalJSONTo(e *jsontext.Encoder) error { return jsonv2.MarshalEncode(e, s.text) }
func (s *sealed) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return jsonv2.UnmarshalDecode(d, &s.text)
}

func (l label) AppendText(text []byte) ([]byte, error) {
	return fmt.Appendf(text, "#%d", l.number), nil
}

func (l *label) UnmarshalText(text []byte) (err error) {
	l.number, err = strconv.Atoi(string(text[1:]))
	return err
}

func (declining[Value]) MarshalJSONTo(*jsontext.Encoder) error      { return errors.ErrUnsupported }
func (*declining[Value]) UnmarshalJSONFrom(*jsontext.Decoder) error { return errors.ErrUnsupported }
func (shy) MarshalJSONTo(*jsontext.Encoder) error                   { return errors.ErrUnsupported }
func (*shy) UnmarshalJSONFrom(*jsontext.Decoder) error              { return errors.ErrUnsupported }
func (n noted) MarshalText() ([]byte, error)                        { return []byte(n.Note), nil }

// agreesWithStandard returns false for a value that encoding/json itself loses.
func agreesWithStandard(t *testing.T, value any) bool {
	t.Helper()
	kind := reflect.TypeOf(value)
	original, standard, read := reflect.New(kind), reflect.New(kind), reflect.New(kind)
	original.Elem().Set(reflect.ValueOf(value))
	want, err := json.Marshal(original.Interface())
	if err != nil || json.Unmarshal(want, standard.Interface()) != nil || !reflect.DeepEqual(standard.Elem().Interface(), value) {
		return false
	}
	text, err := Marshal("input", value)
	if err != nil || string(text) != string(want) {
		t.Errorf("%v: want %s, got %s and %v", kind, want, text, err)
	}
	if err := Unmarshal("input", want, read.Interface()); err != nil || !reflect.DeepEqual(read.Elem().Interface(), value) {
		t.Errorf("%v: read %s as %+v and %v", kind, want, read.Elem(), err)
	}
	if err := validate(kind, want); err != nil {
		t.Errorf("%v: the schema refuses %s: %v", kind, want, err)
	}
	return true
}

func validate(kind reflect.Type, text []byte) error {
	described, err := Schema(kind)
	if described == nil {
		return err
	}
	var schema jsonschema.Schema
	var instance any
	if err := errors.Join(json.Unmarshal(described, &schema), json.Unmarshal(text, &instance)); err != nil {
		return err
	}
	resolved, err := schema.Resolve(nil)
	if err != nil {
		return err
	}
	return resolved.Validate(instance)
}

// fieldValues are tried alone, and in a field with each tag.
var fieldValues = []any{
	7, "text", json.Number("12"), cents(250), new(cents(3)), []cents{1}, sealed{"a"}, []*sealed{{"a"}}, label{4},
	map[label]int{{1}: 1, {2}: 2}, map[float64]int{1.5: 1, 2: 2}, map[string]cents{"a": 1}, &map[string]int{"a": 1},
	declining[[]int]{[]int{1}}, &declining[cents]{5}, place{"Lisbon"}, &place{"Porto"}, (*place)(nil), jsontext.Value(`{"a":[1]}`),
	extensible[map[string]cents]{"order", map[string]cents{"net": 1, "tax": 2}},
	extensible[jsontext.Value]{"order", jsontext.Value(`{"a":{"b":null}}`)},
	extensible[int]{"order", 1},
}

func TestWhatEncodingJSONKeepsIsKept(t *testing.T) {
	for _, value := range fieldValues {
		if !agreesWithStandard(t, value) {
			t.Errorf("encoding/json loses %#v", value)
		}
	}
}

func TestTagsMeanWhatTheyMeanToEncodingJSON(t *testing.T) {
	names := []string{"", "name", "-", "€ 😀", "a.b", "it's", "'a,b'", `9"`, `a\b`}
	options := []string{",", ",embed", ",embed,omitzero", ",omitempty", ",omitzero ", ",string", ",case:strict", ",case:ignore", ",inline"}
	for _, value := range fieldValues {
		keptCount := 0
		for _, name := range names {
			for _, option := range options {
				tag := reflect.StructTag("json:" + strconv.Quote(name+option))
				holder := reflect.New(reflect.StructOf([]reflect.StructField{{Name: "Field", Type: reflect.TypeOf(value), Tag: tag}})).Elem()
				holder.Field(0).Set(reflect.ValueOf(value))
				if agreesWithStandard(t, holder.Interface()) {
					keptCount++
				}
			}
		}
		if keptCount < len(names) {
			t.Errorf("only %d tags were compared for %T", keptCount, value)
		}
	}
}

func TestLossesThroughNewerMethodsAndTagsAreRefusedOnWriting(t *testing.T) {
	for want, value := range map[string]any{
		"input[0]: JSON would drop the unexported field hidden":     []shy{{1}},
		"input.Value: a string is not valid UTF-8":                  &declining[string]{"\xff"},
		"input[]: JSON would drop the content of a values.sealed":   map[string]sealed{},
		"JSON would drop the field Note of values.noted":            noted{},
		"input.*: JSON would drop the unexported field cents":       extensible[map[string]money]{},
		"input.a: a string is not valid UTF-8":                      extensible[map[string]string]{Rest: map[string]string{"a": "\xff"}},
		`input: Rest has the key "kind", which a reader would take`: extensible[map[string]int]{Rest: map[string]int{"kind": 1}},
		`input: Rest has the key "Kind", which a reader would take`: extensible[jsontext.Value]{"a", jsontext.Value(`{"Kind":1}`)},
		"is the second one for unknown members": struct {
			A, B map[string]int `json:",embed"`
		}{},
		"unsupported `format` tag option": struct {
			A []byte `json:",format:hex"`
		}{},
		"input.a: json: unsupported value: +Inf": extensible[map[string]float64]{Rest: map[string]float64{"a": 1 / *new(0.0)}},
	} {
		if text, err := Marshal("input", value); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("want %q, got %s and %v", want, text, err)
		}
	}
}

func TestLossesThroughNewerMethodsAndTagsAreRefusedOnReading(t *testing.T) {
	type strict struct {
		ID string `json:",case:strict"`
	}
	for _, c := range []struct {
		text   string
		target any
		want   string
	}{
		{`{"id":"a"}`, new(strict), "input.ID is missing"},
		{`{"a":9007199254740993}`, new(extensible[map[string]float64]), "input.a: a float64 would round"},
		{`{"a":null}`, new(extensible[map[string]int]), "input.a is null"},
		{`{"\ud83d":1}`, new(extensible[map[string]int]), "surrogate"},
		{`{"Kind":"a"}`, new(extensible[place]), "input.City is missing"},
		{`[{}]`, new([]declining[int]), "input[0].Value is missing"},
		{`[{}]`, new([]shy), "input[0]: JSON would drop the unexported field hidden"},
		{`{"Value":9007199254740993}`, new(declining[float64]), "would round"},
	} {
		if err := Unmarshal("input", []byte(c.text), c.target); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: want %q, got %v", c.text, c.want, err)
		}
	}
}
