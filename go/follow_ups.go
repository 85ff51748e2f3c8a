package baton

// A retried handler makes its calls of Enqueue and Start again. So the handler's context gives each new job or run an idempotency key that
// is the same in all attempts.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/link"
)

type followUpsKey struct{}

// followUps numbers the equal requests of one attempt, so that each of them creates a job or run.
type followUps struct {
	attempt *link.Attempt
	mutex   sync.Mutex
	numbers map[[sha256.Size]byte]*requestNumbers
}

type requestNumbers struct {
	highest int
	// free has the numbers of failed calls, in ascending order.
	free []int
}

func withFollowUps(ctx context.Context, attempt *link.Attempt) context.Context {
	return context.WithValue(ctx, followUpsKey{}, &followUps{attempt: attempt, numbers: map[[sha256.Size]byte]*requestNumbers{}})
}

// startedBy returns the id of the job whose handler has this context, or nil. An erasure follows this link.
func startedBy(ctx context.Context) *string {
	if all, ok := ctx.Value(followUpsKey{}).(*followUps); ok {
		return &all.attempt.Job.JobId
	}
	return nil
}

// followUpCall gives keys to the requests of one call. Outside of a handler it changes nothing, and a request keeps a key that it has.
type followUpCall struct {
	followUps *followUps
	taken     map[*requestNumbers][]int
}

func newFollowUpCall(ctx context.Context) *followUpCall {
	all, _ := ctx.Value(followUpsKey{}).(*followUps)
	return &followUpCall{followUps: all}
}

// end gives the numbers of a failed call back. That call may have created its jobs, and with other numbers a repeat would create them again.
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
	r.spec.StartedBy = &c.followUps.attempt.Job.JobId
	if r.spec.IdempotencyKey != "" {
		return r
	}
	// These can differ between attempts.
	lasting.DelayMs, lasting.RunAt, lasting.DeadlineMs, lasting.Priority, lasting.TraceParent = nil, nil, nil, nil, ""
	r.spec.IdempotencyKey, r.err = c.takeKey("job", lasting)
	return r
}

// keyRun changes the request. The input is the user's JSON, because its sealed form differs between attempts.
func (c *followUpCall) keyRun(request *batonpb.StartRunRequest, input []byte) (err error) {
	if c.followUps == nil {
		return nil
	}
	lasting := proto.CloneOf(request)
	request.StartedBy = &c.followUps.attempt.Job.JobId
	if request.IdempotencyKey != "" {
		return nil
	}
	lasting.Input, lasting.DelayMs, lasting.RunAt, lasting.TraceParent = string(input), nil, nil, ""
	request.IdempotencyKey, err = c.takeKey("run", lasting)
	return err
}

func (c *followUpCall) takeKey(kind string, lasting proto.Message) (string, error) {
	all := c.followUps
	parentKey := cmp.Or(all.attempt.Job.GetIdempotencyKey(), all.attempt.Job.JobId)
	data, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte(parentKey+"\n"+kind), lasting)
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
	suffix, _ := all.attempt.KeySuffix.Load().(string)
	// The server knows the prefix, and does not compare the options of such requests. It keeps the key while this job can run again.
	return fmt.Sprintf("baton:follow-up:%x:%d%s/%s", hash, number, suffix, all.attempt.Job.JobId), nil
}
