package baton

// A retried handler makes its calls again. So the handler's context gives each job, run, signal, message and event an idempotency key or id
// that is the same in all attempts.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/link"
)

// keysAfterReturn is how long calls still get automatic keys after their handler has returned. A handler can fail while its other
// goroutines run on, and without keys the retry would repeat their calls. The time is limited, because a goroutine that outlives the
// handler may go on to do unrelated work. The other SDKs use the same time.
const keysAfterReturn = time.Minute

type followUpsKey struct{}

// followUps numbers the identical requests of one attempt. Without the numbers they would share a key, and only the first would take
// effect.
type followUps struct {
	attempt *link.Attempt
	// returnedAt is nil while the handler runs.
	returnedAt atomic.Pointer[time.Time]
	mutex      sync.Mutex
	numbers    map[[sha256.Size]byte]*requestNumbers
}

type requestNumbers struct {
	highest int
	// free has the numbers of failed calls, in ascending order.
	free []int
}

// withFollowUps returns the context for a handler, and a function to call when that handler has returned.
func withFollowUps(ctx context.Context, attempt *link.Attempt) (context.Context, func()) {
	all := &followUps{attempt: attempt, numbers: map[[sha256.Size]byte]*requestNumbers{}}
	return context.WithValue(ctx, followUpsKey{}, all), func() { all.returnedAt.Store(new(time.Now())) }
}

func followUpsOf(ctx context.Context) *followUps {
	all, ok := ctx.Value(followUpsKey{}).(*followUps)
	if !ok {
		return nil
	}
	if at := all.returnedAt.Load(); at != nil && time.Since(*at) >= keysAfterReturn {
		return nil
	}
	return all
}

// startedBy returns the id of the job whose running handler has this context, or nil. An erasure follows this link, and the server keeps the
// key of a request while that job can run again.
func startedBy(ctx context.Context) *string {
	return followUpsOf(ctx).startedBy()
}

func (all *followUps) startedBy() *string {
	if all != nil && all.returnedAt.Load() == nil {
		return &all.attempt.Job.JobId
	}
	return nil
}

// followUpCall gives automatic keys to the requests of one call. It changes nothing outside of a handler, or if a request has its own key.
type followUpCall struct {
	followUps  *followUps
	namespace  string
	isInOutbox bool
	taken      map[*requestNumbers][]int
}

func newFollowUpCall(ctx context.Context, client *Client) *followUpCall {
	call := &followUpCall{followUps: followUpsOf(ctx)}
	// A handler in a test can have no client.
	if client != nil {
		call.namespace = client.endpoint.Namespace
	}
	return call
}

// newOutboxCall is newFollowUpCall for outbox entries. It gives no keys during a [Transaction], whose entries commit only once anyway. A
// retry skips a Transaction that has committed, so an identical call after it would get the skipped call's key, and be dropped as a
// duplicate.
func newOutboxCall(ctx context.Context, client *Client) *followUpCall {
	call := newFollowUpCall(ctx, client)
	call.isInOutbox = true
	if call.followUps != nil && call.followUps.attempt.OpenTransactions.Load() > 0 {
		call.followUps = nil
	}
	return call
}

// end frees the numbers of a failed call, so that a repeat of the call gets the same keys. The failed call may have taken effect, and with
// new keys the repeat would take effect again.
func (c *followUpCall) end(err *error) {
	if *err == nil || c.followUps == nil {
		return
	}
	c.followUps.mutex.Lock()
	defer c.followUps.mutex.Unlock()
	for numbers, taken := range c.taken {
		numbers.free = append(numbers.free, taken...)
		slices.Sort(numbers.free)
	}
}

func (c *followUpCall) keyedJob(r JobRequest) JobRequest {
	if c.followUps == nil || r.check() != nil {
		return r
	}
	lasting := proto.CloneOf(r.spec)
	r.spec = proto.CloneOf(r.spec)
	r.spec.StartedBy = c.followUps.startedBy()
	if r.spec.IdempotencyKey != "" {
		return r
	}
	// These options can differ between attempts, so they are not part of the key.
	lasting.DelayMs, lasting.RunAt, lasting.DeadlineMs, lasting.Priority, lasting.TraceParent = nil, nil, nil, nil, ""
	r.spec.IdempotencyKey, r.err = c.takeKey("job", lasting)
	return r
}

// keyRun sets the automatic key of a run in its request. It hashes the user's JSON, because the sealed input differs between attempts.
func (c *followUpCall) keyRun(request *batonpb.StartRunRequest, input []byte) (err error) {
	if c.followUps == nil {
		return nil
	}
	lasting := proto.CloneOf(request)
	request.StartedBy = c.followUps.startedBy()
	if request.IdempotencyKey != "" {
		return nil
	}
	lasting.Input, lasting.DelayMs, lasting.RunAt, lasting.TraceParent = string(input), nil, nil, ""
	request.IdempotencyKey, err = c.takeKey("run", lasting)
	return err
}

// signalID returns the signal's own id, or an automatic one. It is empty if there is neither.
func (c *followUpCall) signalID(to *batonpb.RunAddress, signal Signal, payload []byte) (string, error) {
	if c.followUps == nil || signal.ID != "" {
		return signal.ID, nil
	}
	return c.takeKey("signal", &batonpb.SendMessageRequest{To: to, Name: signal.Name, Payload: payload})
}

// eventID is like signalID.
func (c *followUpCall) eventID(event Event, payload []byte) (string, error) {
	if c.followUps == nil || event.ID != "" {
		return event.ID, nil
	}
	return c.takeKey("event", &batonpb.EmitRequest{Event: event.Name, Payload: payload, TagList: &batonpb.AppEventTags{Tags: event.Tags}})
}

func (c *followUpCall) takeKey(kind string, lasting proto.Message) (string, error) {
	all := c.followUps
	parentKey := cmp.Or(all.attempt.Job.GetIdempotencyKey(), all.attempt.Job.JobId)
	head := parentKey + "\n" + c.namespace + " " + kind
	suffix, _ := all.attempt.KeySuffix.Load().(string)
	if c.isInOutbox {
		// The server compares a key's suffix with the time at which the first call with that key arrived. An outbox entry can arrive late,
		// after the handler has saved its next checkpoint, and a new entry would then be dropped as its duplicate. So the key of an
		// entry has the latest checkpoint instead, which is also the one from which a retry continues.
		head, suffix = head+" outbox"+*cmp.Or(all.attempt.Position.Load(), new("")), ""
	}
	data, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte(head+"\n"), lasting)
	if err != nil {
		return "", fault.New(ErrInvalidArgument, "cannot encode the %s: %w", kind, err)
	}
	hash := sha256.Sum256(data)
	all.mutex.Lock()
	defer all.mutex.Unlock()
	numbers := cmp.Or(all.numbers[hash], &requestNumbers{})
	all.numbers[hash] = numbers
	var number int
	if len(numbers.free) > 0 {
		number, numbers.free = numbers.free[0], numbers.free[1:]
	} else {
		numbers.highest++
		number = numbers.highest
	}
	if c.taken == nil {
		c.taken = map[*requestNumbers][]int{}
	}
	c.taken[numbers] = append(c.taken[numbers], number)
	// The server recognises this prefix, and accepts a repeat of the request even if its options differ.
	return fmt.Sprintf("baton:follow-up:%x:%d%s", hash, number, suffix), nil
}
