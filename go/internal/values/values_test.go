package values

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
)

// memoryParts replaces the server here so that a test can damage a part. The tests of the package baton use real servers.
type memoryParts struct {
	batonpb.ValueServiceClient
	parts map[string][]byte
}

func (m memoryParts) PutPart(_ context.Context, request *batonpb.PutValuePartRequest, _ ...grpc.CallOption) (*batonpb.PutValuePartResponse, error) {
	m.parts[fmt.Sprint(request.Id, request.Index)] = bytes.Clone(request.Data)
	return nil, nil
}

func (m memoryParts) GetPart(_ context.Context, request *batonpb.GetValuePartRequest, _ ...grpc.CallOption) (*batonpb.ValuePart, error) {
	return &batonpb.ValuePart{Data: m.parts[fmt.Sprint(request.Id, request.Index)]}, nil
}

func newSealing() (Sealing, map[string][]byte) {
	parts := map[string][]byte{}
	return Sealing{Limits: Limits{2_000, 1 << 20}, Store: Store{Client: memoryParts{parts: parts}}}, parts
}

func TestNumbersInAnyKeepTheirDigits(t *testing.T) {
	var value any
	if err := Unmarshal("input", []byte(`{"id":9007199254740993}`), &value); err != nil {
		t.Fatal(err)
	}
	if text, _ := Marshal("input", value); string(text) != `{"id":9007199254740993}` {
		t.Fatalf("got %s", text)
	}
}

func TestMarshalFindsMethodsWithAPointerReceiver(t *testing.T) {
	type payment struct{ Cents big.Int }
	cents := *big.NewInt(800)
	for want, value := range map[string]any{`800`: cents, `{"Cents":800}`: payment{cents}, `[800]`: [1]big.Int{cents}, `null`: nil} {
		if text, err := Marshal("input", value); string(text) != want {
			t.Errorf("got %s and %v, want %s", text, err, want)
		}
	}
}

func TestAValueThatWouldBecomeAnEmptyObjectIsRefused(t *testing.T) {
	cents := *big.NewInt(800)
	for _, value := range []any{map[string]big.Int{"cents": cents}, map[string]any{"cents": cents}, []any{struct{ Cents big.Int }{cents}}} {
		if text, err := Marshal("input", value); !strings.Contains(fmt.Sprint(err), "use a pointer") {
			t.Errorf("got %s and %v for %T", text, err, value)
		}
	}
	if text, err := Marshal("input", map[string]any{"cents": &cents, "all": []big.Int{cents}, "none": struct{}{}}); string(text) != `{"all":[800],"cents":800,"none":{}}` {
		t.Errorf("got %s and %v", text, err)
	}
}

func TestValuesThatJSONWouldChangeAreRefused(t *testing.T) {
	type named struct{ Name *string }
	broken := "caf\xe9"
	for _, value := range []any{math.NaN(), broken, []named{{&broken}}, map[string]int{broken: 1}, json.RawMessage(`"` + broken + `"`), make(chan int)} {
		if text, err := Marshal("input", value); err == nil {
			t.Errorf("%#v became %s", value, text)
		}
	}
	harmless := struct {
		Text    string
		Raw     json.RawMessage
		Data    []byte
		Skipped string `json:"-"`
		private string `json:"-"`
	}{"\ufffd", json.RawMessage(`"\ufffd"`), []byte(broken), broken, broken}
	if _, err := Marshal("input", harmless); err != nil {
		t.Error(err)
	}
}

func TestHalfASurrogatePairIsRefused(t *testing.T) {
	for text, isValid := range map[string]bool{`"\ud83d"`: false, `"\ude00\ud83d"`: false, `"\ud83d\u0041"`: false, `"\ud83d\ude00"`: true, `"\\ud83d"`: true} {
		if err := Unmarshal("input", []byte(text), new(string)); (err == nil) != isValid {
			t.Errorf("%s: got %v", text, err)
		}
		if err := Unmarshal("input", []byte(text), new(json.RawMessage)); err != nil {
			t.Errorf("%s as raw JSON: %v", text, err)
		}
	}
}

func randomJSON(random *rand.Rand, depth int) string {
	stored := "stored:00000000-0000-0000-0000-000000000000:1:" + strings.Repeat("0", 64) + ":::"
	leaves := []string{`1`, `"$baton"`, `{}`, `{"like":""}`, `{"$baton":"` + stored + `"}`, `{ "$baton" : "~~encoded:k:ab:AA==" }`, `"` + strings.Repeat("x", random.IntN(1_500)) + `"`}
	if depth == 0 || random.IntN(4) == 0 {
		return leaves[random.IntN(len(leaves))]
	}
	var items, members []string
	names := []string{`"a"`, `"$batonq"`, `"$batonq~"`, `"\u0024batonq\u007E~"`, `"$baton"`, `"a\"$batonq"`, `"a\"$batonq~"`}
	for _, index := range random.Perm(len(names))[:random.IntN(5)] {
		item := randomJSON(random, depth-1)
		items, members = append(items, item), append(members, names[index]+[]string{":", " : "}[random.IntN(2)]+item)
	}
	if random.IntN(2) == 0 {
		return "[" + strings.Join(items, ", ") + "]"
	}
	return "{" + strings.Join(members, ",") + "}"
}

func TestAnyJSONSurvivesSealingAndFitsTheLimit(t *testing.T) {
	for seed := range uint64(500) {
		text := randomJSON(rand.New(rand.NewPCG(seed, 0)), 3)
		sealing, _ := newSealing()

		payload, sealErr := Seal(t.Context(), []byte(text), sealing)
		opened, openErr := Open(t.Context(), payload, sealing.Store)

		var want, got any
		err := errors.Join(sealErr, openErr, json.Unmarshal([]byte(text), &want), json.Unmarshal(opened, &got))
		if err != nil || !reflect.DeepEqual(want, got) || len(payload) > sealing.PayloadBytesMax {
			t.Fatalf("seed %d: %v\n%s\n%s", seed, err, text, payload)
		}
	}
}

func TestSmallMembersStayReadableBesideAStoredOne(t *testing.T) {
	sealing, parts := newSealing()
	payload, err := Seal(t.Context(), []byte(`{"scan":"`+strings.Repeat("x", 5_000)+`","customer":7}`), sealing)
	if err != nil || !bytes.HasSuffix(payload, []byte(`,"customer":7}`)) || len(parts) != 1 {
		t.Fatalf("got %s, %v", payload, err)
	}

	for _, part := range parts {
		part[1] = 'y'
	}

	if _, err := Open(t.Context(), payload, sealing.Store); !errors.Is(err, fault.ValueUnreadable) {
		t.Fatalf("a damaged value gave %v", err)
	}
}
