package values

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"
)

type quoted struct {
	Rate float64 `json:"rate,string"`
}

func TestWhatWouldChangeIsRefusedByName(t *testing.T) {
	for _, c := range []struct {
		text   string
		target any
		want   string
	}{
		{`{"a":[1,9007199254740993]}`, new(map[string][]float64), "input.a[1]: a float64 would round"},
		{`1e-400`, new(float64), "would round"},
		{`1234567.89`, new(float32), "would round"},
		{`16777217`, new(float32), "would round"},
		{`{"rate":"9007199254740993"}`, new(quoted), "input.rate: a float64 would round"},
		{`[1,3.5]`, new([]int), "input[1]: json: cannot unmarshal number 3.5"},
		{`[3.0000000000000000001]`, new([]int), "input[0]: json: cannot"},
		{`[1e999999999, 1e-999999999]`, new([]big.Int), "input[0]: "},
		{`[300.0]`, new([]int8), "input[0]: json: cannot"},
		{`[1,2,3]`, new([2]int), "input must have 2 items, got 3"},
		{`{"ID":"a","id":"b"}`, new(Base), `input.id would replace "ID"`},
		{`{"at":"2026-01-01T00:00:00"}`, new(map[string]time.Time), "input.at: parsing time"},
		{`{"wait":"PT1S"}`, new(map[string]time.Duration), "input.wait: json: cannot"},
		{`{"cents":1}`, new(money), "input: JSON would drop the unexported field cents"},
		{`"2026-01-01T00:00:00Z"`, new(stamped), "would drop the field Note"},
		{`{"\ud83d":1}`, new(map[string]int), "surrogate"},
		{`1 2`, new(int), "not valid JSON"},
		{`1`, 1, "must be a pointer"},
	} {
		if err := Unmarshal("input", []byte(c.text), c.target); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: want %q, got %v", c.text, c.want, err)
		}
	}
}

func TestAnAbsentValueIsNotMistakenForZero(t *testing.T) {
	for text, c := range map[string]struct {
		target any
		want   string
	}{
		`[1,null]`:   {new([]int), "input[1] is null"},
		`[null]`:     {new([]time.Time), "input[0] is null"},
		`{"a":null}`: {new(map[string]big.Int), "input.a is null"},
		``:           {new(Base), "input is null"},
		`{"name":"","children":[{"nmae":"","children":null}]}`: {new(tree), "input.children[0].name is missing"},
	} {
		if err := Unmarshal("input", []byte(text), c.target); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: want %q, got %v", text, c.want, err)
		}
	}
}

func TestEqualFormsOfAValueAreRead(t *testing.T) {
	type optional struct {
		*Base
		Pointer *int
		Any     any
		Count   int `json:",omitzero"`
	}
	for text, want := range map[string]any{
		` [ 3.0 , 1e3, -0.0, 0e999999999, 9007199254740993.0, 12.5E1 ] `: []int64{3, 1000, 0, 0, 9007199254740993, 125},
		`1e+21`: new(big.Int).Exp(big.NewInt(10), big.NewInt(21), nil),
		`[0.1,0.10000000000000001,1152921504606847000,1152921504606846976,-0]`: []float64{0.1, 0.1, 1 << 60, 1 << 60, 0},
		`[0.1,0.10000000149011612]`:               []float32{0.1, 0.1},
		`{"i\u0064":"a","other":{"x":["]\\",1]}}`: Base{"a"},
		`[null,{},{"Count":null}]`:                []optional{{}, {}, {}},
		`{"Tags":null}`:                           tagged{},
		`[null]`:                                  []nullTime{{}},
		`[3.0,"\ud83d"]`:                          []json.RawMessage{[]byte("3.0"), []byte(`"\ud83d"`)},
	} {
		target := reflect.New(reflect.TypeOf(want))
		if err := Unmarshal("input", []byte(text), target.Interface()); err != nil || !reflect.DeepEqual(target.Elem().Interface(), want) {
			t.Errorf("%s: got %v and %v", text, target.Elem(), err)
		}
	}
}

func FuzzAnyJSONIsReadAndWrittenUnchanged(f *testing.F) {
	f.Add([]byte(`{"name":"\\\"","children":[{"a":[1.0,null,{}]}],"":[[]]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		_ = Unmarshal("input", text, new(tree))
		_ = Unmarshal("input", text, new(map[string][]int))
		var value, again any
		if Unmarshal("input", text, &value) != nil {
			return
		}
		written, err := Marshal("input", value)
		if err = errors.Join(err, Unmarshal("input", written, &again)); err != nil || !reflect.DeepEqual(value, again) {
			t.Fatalf("got %s and %v", written, err)
		}
	})
}
