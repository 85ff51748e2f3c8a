package baton

// A call that creates something is repeated after a lost response without creating it twice. Each try has a new request id. The server
// stores a receipt under that id in the transaction of the call, and Recover either returns the receipt or makes sure that the try can no
// longer commit. See "Lost responses" in docs/grpc.md.

import (
	"context"
	"errors"
	"time"
	"uuid"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/transport"
)

// After this time, a missing receipt does not prove that a try has failed. Servers keep receipts for 15 minutes.
const recoveryTimeMax = 5 * time.Minute

// submitTry identifies one try of a call.
type submitTry struct {
	requestID string
	// sentAt is on the wall clock, which also counts the time for which the machine is suspended.
	sentAt time.Time
}

// newSubmitTry makes a UUID of version 7 (RFC 9562, section 5.7). Ids in time order keep the server's index inserts on a few pages.
func newSubmitTry() submitTry {
	return submitTry{uuid.NewV7().String(), time.Now().Round(0)}
}

// recoverFunc returns the response in the receipt of a request, or nil if that request has not committed and never will.
type recoverFunc[Response any] func(context.Context, *batonpb.RecoverRequest) (*Response, error)

// submitOnce sends a call until it has committed once, or has surely failed. Only if the context ends, or Recover fails, does the error
// have MayHaveHappened.
func submitOnce[Response any](ctx context.Context, send func(context.Context) (*Response, error), recover recoverFunc[Response]) (*Response, error) {
	ctx, cancel := transport.Bounded(ctx)
	defer cancel()
	var previous error
	for failures := 1; ; failures++ {
		try := newSubmitTry()
		response, err := send(transport.WithRequestID(ctx, try.requestID))
		if err == nil {
			return response, nil
		}
		if mayHaveCommitted(err) {
			if response, doubt := settle(ctx, try, err, recover); response != nil || doubt != nil {
				return response, doubt
			}
		}
		if !transport.IsTransient(err) && !errors.Is(err, fault.RequestIDUsed) {
			return nil, transport.WithReason(err, previous)
		}
		if previous = err; !transport.Pause(ctx, failures) {
			return nil, transport.WithReason(transport.ContextError(ctx), err)
		}
	}
}

// A server can also hit a bug after its commit.
func mayHaveCommitted(err error) bool {
	return transport.IsUncertain(err) || errors.Is(err, fault.Internal)
}

// settle finds out what has become of a failed try. It returns its response, or nil if it has had no effect, or an error if that stays
// unknown.
func settle[Response any](ctx context.Context, try submitTry, failure error, recover recoverFunc[Response]) (*Response, error) {
	response, err := recover(ctx, &batonpb.RecoverRequest{RequestId: try.requestID})
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, fault.InDoubt(transport.WithReason(transport.ContextError(ctx), failure))
	case err != nil, response == nil && time.Since(try.sentAt).Abs() > recoveryTimeMax:
		return nil, fault.InDoubt(failure)
	default:
		return response, nil
	}
}

// recoverJob reads the response for one job from the receipt of a call.
func (c *Client) recoverJob(index int) recoverFunc[batonpb.SubmitResponse] {
	return func(ctx context.Context, request *batonpb.RecoverRequest) (*batonpb.SubmitResponse, error) {
		receipt, err := c.recoverJobs(ctx, request)
		if receipt == nil {
			return nil, err
		}
		if index >= len(receipt.Jobs) {
			return nil, fault.New(fault.Internal, "the receipt has only %d jobs", len(receipt.Jobs))
		}
		return receipt.Jobs[index], nil
	}
}

func (c *Client) recoverJobs(ctx context.Context, request *batonpb.RecoverRequest) (*batonpb.SubmitManyResponse, error) {
	receipt, err := batonpb.NewJobServiceClient(c.repeating).Recover(ctx, request)
	if len(receipt.GetJobs()) == 0 {
		return nil, err
	}
	return receipt, nil
}

func (c *Client) recoverRun(ctx context.Context, request *batonpb.RecoverRequest) (*batonpb.StartRunResponse, error) {
	receipt, err := batonpb.NewRunServiceClient(c.repeating).Recover(ctx, request)
	if len(receipt.GetRuns()) == 0 {
		return nil, err
	}
	return receipt.Runs[0], nil
}
