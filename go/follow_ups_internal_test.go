package baton

import (
	"testing"
	"testing/synctest"
	"time"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/link"
)

func TestFollowUpKeysEndAMinuteAfterTheHandlerAndStartedByEndsWithIt(t *testing.T) {
	// In synctest, time.Sleep only moves a simulated clock.
	synctest.Test(t, func(t *testing.T) {
		ctx, returned := withFollowUps(t.Context(), &link.Attempt{Job: &batonpb.LeasedJob{JobId: "parent"}})
		want := func(hasKey, hasStartedBy bool) {
			t.Helper()
			request := &batonpb.StartRunRequest{}
			err := newFollowUpCall(ctx, nil).keyRun(request, nil)
			if err != nil || (request.IdempotencyKey != "") != hasKey || (request.StartedBy != nil) != hasStartedBy {
				t.Fatalf("got %v and %v, want a key: %t, and StartedBy: %t", request, err, hasKey, hasStartedBy)
			}
		}

		time.Sleep(time.Hour)
		want(true, true)
		returned()
		time.Sleep(59 * time.Second)
		want(true, false)
		time.Sleep(time.Second)
		want(false, false)
	})
}
