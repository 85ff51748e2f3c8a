package baton_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
)

type refundInput struct {
	Order string   `json:"order"`
	Cents int64    `json:"cents"`
	Note  *string  `json:"note"`
	Tags  []string `json:"tags,omitempty"`
}

func TestAMissingOrMisspeltFieldIsRefusedAtTheSubmit(t *testing.T) {
	s := newWorkerSite(t)
	s.start(baton.WorkerOptions{}, baton.Handle(baton.NewTask[refundInput, refundInput]("refund"), echoInput))
	task := baton.TaskNamed[json.RawMessage, refundInput]("refund")

	for _, input := range []string{`{"order":"a"}`, `{"order":"a","cnets":1}`, `{"order":"a","cents":null}`, `{"order":"a","cents":"1"}`} {
		_, err := task.Enqueue(s.ctx, s.client, json.RawMessage(input))

		wantError(t, err, baton.ErrInvalidInput, "cents")
	}
	wantJSON(t, resultOf(s, submit(s, task, json.RawMessage(`{"order":"a","cents":3.0,"tags":null,"newer":1}`))), `{"order":"a","cents":3,"note":null}`)
}

// ownForm is a struct whose JSON is a list.
type ownForm struct{ items []int }

func (o ownForm) MarshalJSON() ([]byte, error)     { return json.Marshal(o.items) }
func (o *ownForm) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, &o.items) }

type Paging struct{ Page int }

type everything struct {
	refundInput
	*Paging
	checkedOrder `json:"named"`
	Own          ownForm
	OwnPointer   *ownForm
	Data         []byte
	Digest       [2]byte
	At           time.Time
	Wait         time.Duration
	Large        *big.Int
	Ratio        *big.Rat
	Number       json.Number
	Raw          json.RawMessage
	Address      netip.Addr
	IP           net.IP
	ID           int64 `json:"id,string" jsonschema:"minimum=1"`
	Counts       map[int]uint64
	Children     []everything
	Any          any
	Empty        struct{}
}

func TestADerivedSchemaAcceptsAllThatItsTypeWrites(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[everything, everything]("everything")
	s.start(baton.WorkerOptions{}, baton.Handle(task, echoInput))
	empty := everything{checkedOrder: checkedOrder{1}}
	full := everything{
		Paging: &Paging{2}, checkedOrder: checkedOrder{1}, Own: ownForm{[]int{1}}, OwnPointer: &ownForm{[]int{2}}, Data: []byte{0xff}, At: time.Now(), Wait: time.Hour,
		Large: new(big.Int).Lsh(big.NewInt(1), 80), Ratio: big.NewRat(1, 3), Number: "1.5", Raw: json.RawMessage(`[1]`), Address: netip.IPv6Loopback(),
		IP: net.IPv6loopback, ID: 1<<53 + 1, Counts: map[int]uint64{-1: 1<<64 - 1}, Children: []everything{empty}, Any: "a",
	}
	// This is how SDKs of release 0.5 have written nil collections.
	withNulls, err := json.Marshal(empty)
	noError(t, err)

	for _, input := range []any{empty, full, json.RawMessage(withNulls)} {
		noError(t, submit(s, baton.TaskNamed[any, any]("everything"), input).Wait(s.ctx))
	}

	_, err = baton.TaskNamed[any, any]("everything").Enqueue(s.ctx, s.client, refundInput{})
	wantError(t, err, baton.ErrInvalidInput, "named")
}

func TestAJobFromBeforeTheSchemaDoesNotRunWithAZero(t *testing.T) {
	s := newWorkerSite(t)
	job := submit(s, baton.NewTask[any, refundInput]("refund"), any(map[string]any{"Order": "a", "tags": nil}))

	s.start(baton.WorkerOptions{}, baton.Handle(baton.NewTask[refundInput, refundInput]("refund"), echoInput))

	_, err := job.Result(s.ctx)
	wantJSON(t, strings.Contains(fmt.Sprint(err), "input.cents is missing"), "true")
}

type folder struct {
	Name    string  `json:"name"`
	Parent  *folder `json:"parent"`
	Folders folders `json:"folders,omitempty"`
	Labels  labels  `json:"labels,omitempty"`
}

type folders []folder

type labels map[string]labels

func TestAMisspeltFieldDeepInARecursiveTypeIsRefusedAtTheSubmit(t *testing.T) {
	s := newWorkerSite(t)
	s.start(baton.WorkerOptions{}, baton.Handle(baton.NewTask[folders, folders]("tree"), echoInput))
	task := baton.TaskNamed[json.RawMessage, folders]("tree")

	for _, input := range []string{`[{"name":"a","parent":{"name":"b","parent":{"nmae":"c"}}}]`, `[{"name":"a","folders":[{"name":"b","folders":[{}]}]}]`} {
		_, err := task.Enqueue(s.ctx, s.client, json.RawMessage(input))

		wantError(t, err, baton.ErrInvalidInput, "name")
	}
	valid := `[{"name":"a","parent":{"name":"b","parent":null},"folders":[{"name":"c","parent":null,"labels":{"x":{"y":{}}}}]}]`
	wantJSON(t, resultOf(s, submit(s, task, json.RawMessage(valid))), valid)
}
