package values

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
)

type (
	money  struct{ cents int64 }
	Base   struct{ ID string }
	Audit  struct{ ID string }
	tagged struct{ Tags []string }
	tree   struct {
		Name     string `json:"name"`
		Children []tree `json:"children"`
	}
	stamped struct {
		time.Time
		Note string
	}
	// nullTime declares its own methods beside those of its embedded field.
	nullTime struct {
		time.Time
		Valid bool
	}
	box[Value any] struct {
		time.Time
		Value Value
	}
	sameKey int
)

func (n nullTime) MarshalJSON() ([]byte, error) {
	if !n.Valid {
		return []byte("null"), nil
	}
	return n.Time.MarshalJSON()
}

func (n *nullTime) UnmarshalJSON(text []byte) error {
	n.Valid = string(text) != "null"
	return n.Time.UnmarshalJSON(text)
}

func (b box[Value]) MarshalJSON() ([]byte, error) { return json.Marshal(b.Value) }
func (sameKey) MarshalText() ([]byte, error)      { return []byte("same"), nil }

func TestContentThatJSONWouldDropIsRefusedByName(t *testing.T) {
	for want, value := range map[string]any{
		"input.Amount: JSON would drop the unexported field cents":   struct{ Amount money }{money{1}},
		"input[].Amount: JSON would drop the unexported field cents": []struct{ Amount *money }{},
		"input.a[1]: JSON would drop the unexported field cents":     map[string]any{"a": []any{1, money{1}}},
		"input.Problem: JSON would drop the text of an error":        struct{ Problem error }{},
		"input[0]: JSON would drop the text of an error":             []any{context.DeadlineExceeded},
		"input: JSON would drop the unexported field s":              errors.New("boom"),
		"input.Count: JSON would drop the unexported field v":        &struct{ Count atomic.Int64 }{},
		`ID of values.Audit is the second one with the name "ID"`: struct {
			Base
			*Audit
		}{},
		`is the second one with the name "ID"`: struct {
			Base
			Key string `json:"ID"`
		}{},
		"input: JSON would drop the field Note of values.stamped":    stamped{},
		"input[0]: JSON would drop the field Note of values.stamped": []any{&struct{ stamped }{}},
		"input.Done: JSON has no form for a chan":                    struct{ Done chan int }{},
		`two keys of a map have the text "same"`:                     map[sameKey]int{1: 1, 2: 2},
		"input.a[1].Rate: json: unsupported value: NaN":              map[string]any{"a": []struct{ Rate float64 }{{1}, {math.NaN()}}},
		"input.Tags[1]: a string is not valid UTF-8":                 tagged{[]string{"a", "\xff"}},
	} {
		if text, err := Marshal("input", value); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("want %q, got %s and %v", want, text, err)
		}
	}
}

func TestOrdinaryValuesAreWrittenWithEmptyCollections(t *testing.T) {
	for want, value := range map[string]any{
		`[]`:          []string(nil),
		`{}`:          map[int]int(nil),
		`""`:          []byte(nil),
		`{"Tags":[]}`: struct{ *tagged }{&tagged{}},
		`{"a\"\\":[[],{"Tags":[]},null,null,null]}`:          map[string]any{`a"\`: []any{[]int(nil), &tagged{}, nil, (*tagged)(nil), json.RawMessage(nil)}},
		`{"-1":[],"2":["null"]}`:                             map[int][]string{-1: nil, 2: {"null"}},
		`{"::1":{}}`:                                         map[netip.Addr]map[string]int{netip.IPv6Loopback(): nil},
		`{"name":"","children":[{"name":"","children":[]}]}`: tree{Children: []tree{{}}},
		`{"Kept":[]}`: struct {
			Empty []int `json:",omitempty"`
			Zero  []int `json:",omitzero"`
			Kept  []int
			Err   error `json:"-"`
		}{},
		`{"Lock":{},"Count":1}`: &struct {
			sync.Mutex
			mutex sync.RWMutex
			_     int
			Lock  sync.Mutex
			Count int
		}{Count: 1},
		`{"seconds":3}`:                     durationpb.New(3 * time.Second),
		`[null,7,"0001-01-01T00:00:00Z",8]`: []any{nullTime{}, box[int]{Value: 7}, struct{ time.Time }{}, big.NewInt(8)},
	} {
		if text, err := Marshal("input", value); string(text) != want {
			t.Errorf("want %s, got %s and %v", want, text, err)
		}
	}
}

type order struct {
	ID    int64    `json:"id"`
	Cents int64    `json:"cents"`
	Mail  string   `json:"mail"`
	Tags  []string `json:"tags"`
}

func BenchmarkSmallInput(b *testing.B) {
	value := order{4711, 800, "ada@example.com", []string{"a", "b"}}
	text, _ := json.Marshal(value)
	for name, work := range map[string]func(){
		"Marshal":        func() { _, _ = Marshal("input", value) },
		"json.Marshal":   func() { _, _ = json.Marshal(value) },
		"Unmarshal":      func() { _ = Unmarshal("input", text, new(order)) },
		"json.Unmarshal": func() { _ = json.Unmarshal(text, new(order)) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				work()
			}
		})
	}
}

func TestATimeWhoseOffsetHasSecondsKeepsItsInstant(t *testing.T) {
	born := time.Date(1900, 1, 1, 12, 19, 32, 0, time.FixedZone("Amsterdam", 19*60+32))

	text, err := Marshal("input", []any{born, &born, (*time.Time)(nil)})

	if want := `["1900-01-01T12:00:00Z","1900-01-01T12:00:00Z",null]`; err != nil || string(text) != want {
		t.Fatalf("got %s and %v, want %s", text, err, want)
	}
}
