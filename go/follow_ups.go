package baton

// A retried handler makes its calls of Enqueue again. So the handler's context gives each new job an idempotency key that is the same in
// all attempts.

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/internal/fault"
)

type followUpsKey struct{}

// followUps numbers the equal calls of one attempt, so that each of them creates a job.
type followUps struct {
	parentKey string
	mutex     sync.Mutex
	counts    map[[sha256.Size]byte]int
}

func withFollowUps(ctx context.Context, parentKey string) context.Context {
	return context.WithValue(ctx, followUpsKey{}, &followUps{parentKey: parentKey, counts: map[[sha256.Size]byte]int{}})
}

// withFollowUpKey changes nothing outside of a handler, or if the request has an idempotency key.
func (r JobRequest) withFollowUpKey(ctx context.Context) JobRequest {
	calls, isInHandler := ctx.Value(followUpsKey{}).(*followUps)
	if !isInHandler || r.check() != nil || r.spec.IdempotencyKey != "" {
		return r
	}
	lasting := proto.CloneOf(r.spec)
	// These can differ between attempts.
	lasting.DelayMs, lasting.RunAt, lasting.DeadlineMs, lasting.Priority, lasting.TraceParent = nil, nil, nil, nil, ""
	data, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte(calls.parentKey+"\n"), lasting)
	if err != nil {
		r.err = fault.New(ErrInvalidArgument, "cannot encode the job: %w", err)
		return r
	}
	hash := sha256.Sum256(data)
	r.spec = proto.CloneOf(r.spec)
	calls.mutex.Lock()
	defer calls.mutex.Unlock()
	calls.counts[hash]++
	// The server knows the prefix, and does not compare the options of such jobs.
	r.spec.IdempotencyKey = fmt.Sprintf("baton:follow-up:%x:%d", hash, calls.counts[hash])
	return r
}
