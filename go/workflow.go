package baton

import (
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/testjob"
	"baton.invalid/baton.git/go/internal/transport"
	"baton.invalid/baton.git/go/internal/values"
)

// Workflow refers to a durable function or a graph, with the types of its input and its output. The workflow itself is defined in
// TypeScript, in Python or in a file.
type Workflow[In, Out any] struct {
	name string
}

// WorkflowNamed returns the workflow of this name. It makes no call.
func WorkflowNamed[In, Out any](name string) *Workflow[In, Out] { return &Workflow[In, Out]{name} }

// Name returns the name of the workflow.
func (w *Workflow[In, Out]) Name() string { return w.name }

type runOption func(*runOptions)

func (apply runOption) applyToRun(options *runOptions) { apply(options) }

// WithWorkflowVersion starts this version of the workflow instead of the latest.
func WithWorkflowVersion(version int) RunOption {
	return runOption(func(o *runOptions) { o.request.Version = proto.Int32(clampedInt32(version)) })
}

// WithCorrelationID gives a run an id of yours, such as that of an order, by which it can be found.
func WithCorrelationID(id string) RunOption {
	return runOption(func(o *runOptions) { o.request.CorrelationId = id })
}

// WithRunLimit lets at most count runs with this key run at the same time.
func WithRunLimit(key string, count int, whenFull WhenFull) RunOption {
	return runOption(func(o *runOptions) {
		o.request.Limit = &batonpb.RunLimit{Key: o.shared.key("WithRunLimit", key), Count: clampedInt32(count)}
		o.request.WhenFull = string(whenFull)
	})
}

// WithStartAfterOnConflict creates the run even if an unfinished run holds the key of [WithUniqueKey]. The new run takes the key at once,
// and starts when that run has ended.
func WithStartAfterOnConflict() RunOption {
	return option(func(o *jobOptions) { o.spec.OnConflict = "start_after" })
}

// request returns the request without its input, and the user's JSON of that input.
func (w *Workflow[In, Out]) request(input In, options []RunOption) (*batonpb.StartRunRequest, []byte, error) {
	collected := runOptions{jobOptions{spec: &batonpb.JobSpec{}}, &batonpb.StartRunRequest{Workflow: w.name}}
	for _, option := range options {
		option.applyToRun(&collected)
	}
	if collected.shared.err != nil {
		return nil, nil, collected.shared.err
	}
	request, shared := collected.request, collected.shared.spec
	request.DelayMs, request.RunAt, request.Debounce = shared.DelayMs, shared.RunAt, shared.Debounce
	request.Tags, request.IdempotencyKey, request.TraceParent = shared.Tags, shared.IdempotencyKey, shared.TraceParent
	if shared.UniqueKey != "" {
		request.UniqueKey = &shared.UniqueKey
	}
	if shared.OnConflict != "" {
		request.OnConflict = &shared.OnConflict
	}
	text, err := encodePayload("input", input)
	return request, text, err
}

// Start starts a run, and returns after its commit. Like [Task.Enqueue], it never creates the run twice.
//
// In a handler, pass the handler's context or one derived from it. A retry of the handler then gets the run of the earlier attempt.
func (w *Workflow[In, Out]) Start(ctx context.Context, client *Client, input In, options ...RunOption) (_ *RunHandle[Out], err error) {
	request, text, err := w.request(input, options)
	if err != nil {
		return nil, err
	}
	if recorder := testjob.Of(ctx); recorder != nil {
		return w.Run(client, recordSubmit(recorder, runEntry(request, text))), nil
	}
	followUps := newFollowUpCall(ctx, client)
	defer followUps.end(&err)
	if err := followUps.keyRun(request, text); err != nil {
		return nil, err
	}
	defer client.startRun(ctx, request)(&err)
	ctx, cancel := transport.Bounded(ctx)
	defer cancel()
	response, err := withSealing(ctx, client, "input", func(sealing values.Sealing) (*batonpb.StartRunResponse, error) {
		sealed, err := values.Seal(ctx, text, sealing)
		if err != nil {
			return nil, err
		}
		request.Input = string(sealed)
		send := func(ctx context.Context) (*batonpb.StartRunResponse, error) {
			return batonpb.NewRunServiceClient(client.channel).Start(ctx, request)
		}
		return submitOnce(ctx, send, client.recoverRun)
	})
	if err != nil {
		return nil, err
	}
	return &RunHandle[Out]{ID: response.RunId, IsDuplicate: response.IsDuplicate, client: client}, nil
}

// RunHandle refers to a run whose workflow returns Out.
type RunHandle[Out any] struct {
	// ID identifies the run in any process; see [Workflow.Run].
	ID string
	// IsDuplicate is true if an idempotency, unique or debounce key has led to an earlier run.
	IsDuplicate bool

	client *Client
}

// Run returns the handle of an existing run of this workflow. It makes no call.
func (w *Workflow[In, Out]) Run(client *Client, id string) *RunHandle[Out] {
	return &RunHandle[Out]{ID: id, client: client}
}

// Result waits for the end of the run, through any number of reconnects, and returns its output. If the run has failed or was cancelled,
// the error is a [FailedError]. If the context ends first, the run goes on.
func (h *RunHandle[Out]) Result(ctx context.Context) (Out, error) {
	run, err := h.awaitSuccess(ctx)
	if err != nil {
		var none Out
		return none, err
	}
	return readResult[Out](ctx, h.client, "run "+h.ID, []byte(run.Output))
}

// Wait is [RunHandle.Result] without the output. It does not need the permission payloads:read.
func (h *RunHandle[Out]) Wait(ctx context.Context) error {
	_, err := h.awaitSuccess(ctx)
	return err
}

func (h *RunHandle[Out]) awaitSuccess(ctx context.Context) (*batonpb.Run, error) {
	open := func(ctx context.Context, conn *transport.Conn) (grpc.ServerStreamingClient[batonpb.Run], error) {
		return batonpb.NewRunServiceClient(conn).Watch(ctx, &batonpb.WatchRunRequest{RunId: h.ID, IsEndOnly: proto.Bool(true), StepLimit: proto.Int32(0)})
	}
	run, err := watchToEnd(ctx, h.client, open, func(run *batonpb.Run) bool { return State(run.State).IsFinal() })
	if err != nil {
		return nil, explainWait(err, "run "+h.ID, "")
	}
	if State(run.State) == StateSucceeded {
		return run, nil
	}
	message := fmt.Sprintf("run %s of the workflow %s has ended as %s", run.Id, run.Workflow, run.State)
	if run.Error != nil {
		message += ": " + run.Error.Message
	}
	return nil, &FailedError{run.Id, State(run.State), toJobError(run.Error), fault.New(ErrRunFailed, "%s", message)}
}

// RunStatus is a run as the server has it.
type RunStatus struct {
	ID       string
	Workflow string
	State    State
	// Activity is "active", "waiting", "paused" or "stopping" while the run is running.
	Activity      string
	CorrelationID string
	Tags          []string
	// Error is nil unless the run has failed or was cancelled.
	Error     *JobError
	StartedAt time.Time
	// FinishedAt is zero while the run is running.
	FinishedAt time.Time
}

// Status returns the run as it is now.
func (h *RunHandle[Out]) Status(ctx context.Context) (*RunStatus, error) {
	run, err := batonpb.NewRunServiceClient(h.client.repeating).Get(ctx, &batonpb.GetRunRequest{RunId: h.ID, StepLimit: proto.Int32(0)})
	if err != nil {
		return nil, err
	}
	return &RunStatus{
		ID: run.Id, Workflow: run.Workflow, State: State(run.State), Activity: run.GetActivity(), CorrelationID: run.CorrelationId,
		Tags: run.Tags, Error: toJobError(run.Error), StartedAt: toTime(run.StartedAt), FinishedAt: toTime(run.FinishedAt),
	}, nil
}

// Cancel stops the steps of the run, which then runs its compensations. Cancelling twice is no error, but for a run that has ended in
// another way, Cancel fails with [ErrRunFinished].
func (h *RunHandle[Out]) Cancel(ctx context.Context, reason string) error {
	runs := batonpb.NewRunServiceClient(h.client.channel.Repeating(transport.Idempotent))
	_, err := runs.Cancel(ctx, &batonpb.CancelRunRequest{RunId: h.ID, Reason: reason})
	return unlessCancelled(err)
}

// Signal is a message to a run.
type Signal struct {
	// Name is the one that the run waits for, now or later.
	Name string
	// Payload is encoded as JSON.
	Payload any
	// ID is optional. A run ignores a second signal with the same id, which makes your own retries safe.
	ID string
}

// Signal sends a signal to the run, and returns after its commit. It never delivers the signal twice.
func (h *RunHandle[Out]) Signal(ctx context.Context, signal Signal) (err error) {
	text, err := encodePayload("payload", signal.Payload)
	if err != nil {
		return err
	}
	followUps := newFollowUpCall(ctx, h.client)
	defer followUps.end(&err)
	signal.ID, err = followUps.signalID(&batonpb.RunAddress{RunId: h.ID}, signal, text)
	if err != nil {
		return err
	}
	ctx, cancel := transport.Bounded(ctx)
	defer cancel()
	_, err = withSealing(ctx, h.client, "payload", func(sealing values.Sealing) (*batonpb.StartRunResponse, error) {
		if strings.HasPrefix(signal.Name, "approval:") {
			// The decision of an approval is never uploaded as a stored value, because the server must read it.
			sealing.ValueBytesMax = 0
		}
		sealed, err := values.Seal(ctx, text, sealing)
		if err != nil {
			return nil, err
		}
		request := &batonpb.SignalRunRequest{RunId: h.ID, Name: signal.Name, Payload: string(sealed), SignalId: signal.ID, StartedBy: startedBy(ctx)}
		// The server stores the receipt of a signal in the same form as that of a run's start, so recoverRun can read it.
		send := func(ctx context.Context) (*batonpb.StartRunResponse, error) {
			_, err := batonpb.NewRunServiceClient(h.client.channel).Signal(ctx, request)
			return nil, err
		}
		return submitOnce(ctx, send, h.client.recoverRun)
	})
	return err
}
