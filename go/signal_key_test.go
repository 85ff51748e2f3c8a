package baton_test

import (
	"testing"

	baton "baton.invalid/baton.git/go"
)

func TestASignalReachesTheRunThatHoldsItsKey(t *testing.T) {
	ctx, client, key, tx := testContext(t), newClientWith(t, baton.Config{}), uniqueName(), beginPgx(t)
	_, err := collectWorkflow.SignalKey(ctx, client, key, baton.Signal{Name: "item"})
	wantError(t, err, baton.ErrRunNotFound, key)
	run, err := collectWorkflow.Start(ctx, client, "start", baton.WithUniqueKey(key))
	noError(t, err)

	for range 2 {
		signalled, err := collectWorkflow.SignalKey(ctx, client, key, baton.Signal{Name: "item", Payload: []int(nil), ID: "once"})
		noError(t, err)
		wantJSON(t, signalled.ID == run.ID, "true")
	}
	noError(t, collectWorkflow.SignalKeyTx(ctx, client, tx.Tx, key, baton.Signal{Name: "item", Payload: "end"}))
	noError(t, tx.commit())

	output, err := run.Result(ctx)
	noError(t, err)
	wantJSON(t, output, `["start", []]`)
}
