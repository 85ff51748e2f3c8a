package baton

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/redact"
	"baton.invalid/baton.git/go/internal/transport"
	"baton.invalid/baton.git/go/internal/values"
)

// outageRetry is the pause between retries of a call that an attempt needs in order to go on.
const outageRetry = time.Second

func (w *Worker) valueStore(jobID string) values.Store {
	return values.Store{Client: batonpb.NewValueServiceClient(w.channel.Repeating(transport.Safe)), JobID: jobID}
}

// openInput returns the user's input, or else the outcome of an attempt that cannot read it.
func (e *execution) openInput() (input []byte, unreadable *batonpb.Outcome) {
	job, ctx := e.attempt.Job, e.attempt.Context()
	if !values.HasMarker(job.Input) {
		return job.Input, nil
	}
	open := values.Open
	if !values.IsJSON(job.InputContentType) {
		open = values.OpenBytes
	}
	var err error
	e.attempt.Transfer(func() { input, err = open(ctx, job.Input, e.worker.valueStore("")) })
	if ctx.Err() != nil {
		e.isHandlerError = true
		return nil, e.failure("retry", string(ErrCancelled), "the handler has not started", "")
	}
	if err == nil {
		return input, nil
	}
	cause := fault.Of(err)
	if isFaultOfPayload(err) {
		return nil, e.failure("failed", string(cause.Code), cause.Message, "")
	}
	// The job is snoozed, which counts as no failure. Another worker may be able to read the input, or this one after an outage.
	unreadable = e.failure("snoozed", string(cause.Code), cause.Message, "")
	unreadable.DelayMs = proto.Int64(int64(min(100*math.Pow(1.3, float64(job.Attempt)), 60_000)))
	return nil, unreadable
}

func decodeInput[In any](text []byte, contentType string, input *In) error {
	if values.IsJSON(contentType) {
		if err := values.Unmarshal("input", text, input); err != nil {
			return err
		}
	} else if data, isBytes := any(input).(*[]byte); isBytes {
		*data = bytes.Clone(text)
	} else {
		return fmt.Errorf("its content type is %s, so the task's input type must be []byte", contentType)
	}
	type validator interface{ Validate() error }
	if checked, canValidate := any(input).(validator); canValidate {
		return checked.Validate()
	}
	if checked, canValidate := any(*input).(validator); canValidate {
		return checked.Validate()
	}
	return nil
}

// decodeDeadInput survives a panic in UnmarshalJSON or Validate. That panic may be why the job has died, and must not end its hook too.
func decodeDeadInput[In any](text []byte, contentType string) (input In, err error) {
	defer func() {
		if value := recover(); value != nil {
			err = errors.New("panic: " + describePanic(value))
		}
	}()
	var decoded In
	if err := decodeInput(text, contentType, &decoded); err != nil {
		return input, err
	}
	return decoded, nil
}

// sealResult turns the user's JSON in an outcome into a payload, and uploads what is too large for a message.
func (e *execution) sealResult(outcome *batonpb.Outcome) *batonpb.Outcome {
	job, welcome, text := e.attempt.Job, e.attempt.Welcome(), outcome.Result
	limits := values.Limits{
		PayloadBytesMax: int(welcome.PayloadBytesMax),
		ValueBytesMax:   int(welcome.GetValueBytesMax()),
	}
	if job.ResultBytesMax != nil {
		// Conductor's interpreter reads this result, and cannot follow a reference.
		limits = values.Limits{PayloadBytesMax: int(*job.ResultBytesMax)}
	}
	if len(text) <= limits.PayloadBytesMax {
		outcome.Result = values.Escape(text)
		if len(outcome.Result) <= limits.PayloadBytesMax {
			return outcome
		}
	}
	var err error
	e.attempt.Transfer(func() {
		// The worker redacts the result itself, because the server cannot redact a stored value.
		text := redact.New(job.Secrets).JSON(text)
		sealing := values.Sealing{Limits: limits, Store: e.worker.valueStore(job.JobId), Field: "result"}
		// The handler's work is done, so the upload is retried until the attempt ends, unless the result itself is at fault.
		err = whileAttemptLasts(e.attempt.Lifetime(), isFaultOfPayload, func(ctx context.Context) (err error) {
			if outcome.Result, err = values.Seal(ctx, text, sealing); err != nil && ctx.Err() == nil && !isFaultOfPayload(err) {
				e.attempt.Warn("cannot upload a result; trying again", "error", err.Error())
			}
			return err
		})
	})
	switch {
	case err == nil:
		return outcome
	case errors.Is(err, ErrPayloadTooLarge):
		return e.failure("failed", string(ErrPayloadTooLarge), fault.Of(err).Message, "")
	default:
		return e.failure("failed", string(ErrInvalidResult), fault.Of(err).Message, "")
	}
}

func isFaultOfPayload(err error) bool {
	return errors.Is(err, fault.PayloadTooLarge) || errors.Is(err, fault.MalformedJSON) || errors.Is(err, fault.OpaqueValue)
}

// whileAttemptLasts repeats a call until it succeeds, fails for good, or ctx ends.
func whileAttemptLasts(ctx context.Context, isFinal func(error) bool, call func(context.Context) error) error {
	for {
		err := call(ctx)
		if err == nil || ctx.Err() == nil && isFinal(err) {
			return err
		}
		select {
		case <-time.After(outageRetry):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
