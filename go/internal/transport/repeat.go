package transport

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"google.golang.org/grpc"

	"baton.invalid/baton.git/go/internal/fault"
)

// CallTimeout bounds a call with all its retries, unless its context has a deadline. It is longer than the 20 seconds for which a server
// waits for its database.
const CallTimeout = 30 * time.Second

// Safety says when a call may be sent again.
type Safety int

const (
	// Safe is for a call that changes nothing, or whose change does not matter to the caller. It is repeated during an outage, and while
	// the server's rate limit refuses it.
	Safe Safety = iota
	// Idempotent is for a change that has no further effect when it is repeated. If the call fails, its error says whether the change
	// may have happened.
	Idempotent
	// Once is for any other change. It is repeated only while it has surely not left this process.
	Once
)

// Bounded adds [CallTimeout] to a context that has no deadline.
func Bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, hasDeadline := ctx.Deadline(); hasDeadline {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, CallTimeout)
}

// Repeat calls try until it succeeds, fails with an error that must not be retried, or the context ends.
func Repeat(ctx context.Context, safety Safety, try func(context.Context) error) error {
	ctx, cancel := Bounded(ctx)
	defer cancel()
	var previous error
	isInDoubt := false
	for failures := 1; ; failures++ {
		err := try(ctx)
		if err == nil {
			return nil
		}
		isInDoubt = isInDoubt || (safety != Safe && IsUncertain(err))
		if mayRepeat(err, safety) {
			if previous = err; Pause(ctx, failures) {
				continue
			}
			err = ContextError(ctx)
		}
		if err = WithReason(err, previous); isInDoubt {
			return fault.InDoubt(err)
		}
		return err
	}
}

func mayRepeat(err error, safety Safety) bool {
	if IsTransient(err) {
		return safety != Once || WasNeverSent(err)
	}
	_, isRateLimit := fault.Of(err).Details["perSecond"]
	return safety == Safe && isRateLimit && errors.Is(err, fault.ResourceExhausted)
}

// WithReason adds the error of an earlier try to a timeout, which alone would not say what is wrong. The result matches both errors in
// errors.Is.
func WithReason(err, earlier error) error {
	if earlier == nil || !errors.Is(err, fault.DeadlineExceeded) {
		return err
	}
	reason := fault.Of(earlier)
	return &fault.Error{Code: reason.Code, Message: reason.Message, Details: reason.Details, Cause: errors.Join(err, reason.Cause)}
}

// Pause waits before the next try: a random time of up to 100 ms after the first failure, doubling to 1 s. It returns false if the context
// ends first.
func Pause(ctx context.Context, failures int) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(Backoff(failures, 100*time.Millisecond, time.Second)):
		return true
	}
}

// Backoff returns a random delay below a bound. After one failure, the bound is the argument first. It doubles with each further failure,
// up to limit.
func Backoff(failures int, first, limit time.Duration) time.Duration {
	// The exponent is capped, because the shift would overflow in a long outage.
	return rand.N(min(limit, first<<min(failures-1, 16)))
}

// Repeating returns the channel as a connection for generated clients, whose unary calls go through [Repeat].
func (c *Channel) Repeating(safety Safety) grpc.ClientConnInterface { return repeating{c, safety} }

type repeating struct {
	*Channel
	safety Safety
}

func (r repeating) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	return Repeat(ctx, r.safety, func(ctx context.Context) error {
		return r.Channel.Invoke(ctx, method, request, response, options...)
	})
}
