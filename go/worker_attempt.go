package baton

// One attempt from its input to its outcome. All code of the user runs in execution.run: the handler, middleware, and the methods that
// decode, validate, encode or describe a value. A panic or runtime.Goexit in any of them ends only this attempt.

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/link"
	"baton.invalid/baton.git/go/internal/values"
)

type executionStage int

const (
	stageInput executionStage = iota
	stageHandler
	stageResult
)

type execution struct {
	worker  *Worker
	attempt *link.Attempt
	stage   executionStage
	// isHandlerError is true if the outcome stands for an error that a stop may have caused.
	isHandlerError bool
}

var errSwallowed = errors.New("a middleware has returned nil, although the handler has not succeeded")

func (w *Worker) runAttempt(attempt *link.Attempt) {
	e := execution{worker: w, attempt: attempt}
	ctx, endSpan := w.telemetry.StartAttempt(attempt.Context(), attempt.Job)
	var outcome *batonpb.Outcome
	// The outcome is handled in a deferred call, because nothing else runs after runtime.Goexit, which t.Fatal calls, for example.
	defer func() {
		if outcome == nil {
			outcome = e.crashed(recover())
		}
		endSpan(e.finish(outcome))
	}()
	outcome = e.run(ctx)
}

func (e *execution) run(ctx context.Context) *batonpb.Outcome {
	job := e.attempt.Job
	handler, isKnown := e.worker.handlers[job.Task]
	if !isKnown {
		return e.failure("failed", "task_not_found", fmt.Sprintf("this worker has no task %q", job.Task), "")
	}
	input, unreadable := e.openInput()
	if unreadable != nil {
		return unreadable
	}
	call, err := handler.prepare(newJobInfo(e.worker, e.attempt), input)
	if err != nil {
		return e.refusedInput(err.Error(), "")
	}

	e.stage = stageHandler
	result, err := e.callHandler(ctx, call)
	counts := e.attempt.Returned()
	if err != nil {
		e.isHandlerError = true
		return e.outcomeOfError(err)
	}
	if !counts {
		return &batonpb.Outcome{}
	}

	e.stage = stageResult
	text, err := values.Marshal("result", result)
	if err == nil {
		err = values.RefuseSecrets("result", text)
	}
	if err != nil {
		// The job fails without a retry, because another attempt would repeat the work and return the same kind of result.
		return e.failure("failed", string(ErrInvalidResult), "the result cannot be encoded: "+err.Error(), "")
	}
	return &batonpb.Outcome{Kind: "succeeded", Result: text}
}

func (e *execution) callHandler(ctx context.Context, call handlerCall) (any, error) {
	handlerCtx := withGivenSecrets(ctx, e.worker.namespace, e.attempt.Job.Secrets)
	handlerCtx, returned := withFollowUps(handlerCtx, e.attempt)
	defer returned()
	if len(e.worker.middleware) == 0 {
		return call.run(handlerCtx)
	}
	var result any
	handlerErr := errSwallowed
	next := func(ctx context.Context) error {
		result, handlerErr = call.run(ctx)
		return handlerErr
	}
	for _, middleware := range slices.Backward(e.worker.middleware) {
		inner := next
		next = func(ctx context.Context) error { return middleware(ctx, call.job, inner) }
	}
	if err := next(handlerCtx); err != nil {
		return nil, err
	}
	return result, handlerErr
}

// crashed returns the outcome for a panic, or for runtime.Goexit if value is nil. Call it in a deferred function, where the stack still
// shows the cause.
func (e *execution) crashed(value any) *batonpb.Outcome {
	message, stack := "the goroutine has ended without a result, as by runtime.Goexit", string(debug.Stack())
	if value != nil {
		message = "panic: " + describePanic(value)
	}
	switch e.stage {
	case stageInput:
		return e.refusedInput(message, stack)
	case stageResult:
		return e.failure("failed", string(ErrInvalidResult), "the result cannot be encoded: "+message, stack)
	default:
		e.isHandlerError = true
		return e.failure("retry", "panic", message, stack)
	}
}

// describePanic formats the value of a panic. It recovers from nested panics in the value's Error method, which fmt would pass on.
func describePanic(value any) (text string) {
	defer func() {
		if recover() != nil {
			text = fmt.Sprintf("a value of the type %T", value)
		}
	}()
	return fmt.Sprint(value)
}

// refusedInput returns the outcome for an invalid input. It is marked as unstarted, so a server may give the job to a worker of another
// version.
func (e *execution) refusedInput(message, stack string) *batonpb.Outcome {
	outcome := e.failure("failed", string(ErrInvalidInput), fmt.Sprintf("the input of task %q is invalid: %s", e.attempt.Job.Task, message), stack)
	outcome.IsUnstarted = proto.Bool(true)
	return outcome
}

// finish stores the attempt's chunks and its result, and then reports the outcome.
func (e *execution) finish(outcome *batonpb.Outcome) (reported *batonpb.Outcome) {
	if e.attempt.Returned() {
		if refusal := e.attempt.CloseChunks(); refusal != nil && outcome.Kind == "succeeded" {
			outcome, e.isHandlerError = e.failure("retry", string(refusal.Code), refusal.Message, ""), true
		}
		if outcome.Kind == "succeeded" {
			outcome = e.sealResult(outcome)
		}
	}
	return e.attempt.Finish(outcome, e.isHandlerError)
}
