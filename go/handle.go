package baton

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/timestamppb"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/transport"
	"baton.invalid/baton.git/go/internal/values"
)

// State is the state of a job or run. docs/concepts.md explains each.
type State string

// The states of jobs and runs.
const (
	StateWaiting   State = "waiting"   // Only jobs.
	StateScheduled State = "scheduled" // Only jobs.
	StateQueued    State = "queued"    // Only jobs.
	StateRunning   State = "running"
	StateSucceeded State = "succeeded"
	StateDead      State = "dead"   // Only jobs.
	StateFailed    State = "failed" // Only runs.
	StateCancelled State = "cancelled"
)

// IsFinal reports whether a job or run in this state has ended.
func (s State) IsFinal() bool {
	return s == StateSucceeded || s == StateDead || s == StateFailed || s == StateCancelled
}

// JobError is the stored error of a job or run.
type JobError struct {
	// Code is one of the errors of jobs in docs/errors.md, or a code that the handler has chosen.
	Code    string
	Message string
	Stack   string
}

// JobStatus is a job as the server has it. A time that does not apply yet is zero.
type JobStatus struct {
	ID    string
	Task  string
	Queue string
	State State
	// Attempt is the number of the latest attempt, or 0 before the first.
	Attempt     int
	MaxAttempts int
	Priority    int
	Tags        []string
	// Error is that of the latest failed attempt, or nil.
	Error *JobError
	// Progress is what the handler has reported last. It is nil without a report, or without the permission payloads:read.
	Progress json.RawMessage
	// WaitReasons says why an unfinished job does not run, and what helps.
	WaitReasons []string
	CreatedAt   time.Time
	// RunAt is the earliest start of a scheduled job.
	RunAt      time.Time
	StartedAt  time.Time
	FinishedAt time.Time
}

// JobHandle refers to a job whose task returns Out.
type JobHandle[Out any] struct {
	// ID identifies the job in any process; see [Task.Job].
	ID string
	// IsDuplicate is true if an idempotency, unique or debounce key has led to an earlier job.
	IsDuplicate bool
	// Warning is set if the server expects the new job to wait, for example because no worker runs its task.
	Warning string

	client *Client
}

func newJobHandle[Out any](client *Client, response *batonpb.SubmitResponse) *JobHandle[Out] {
	return &JobHandle[Out]{ID: response.JobId, IsDuplicate: response.IsDuplicate, Warning: response.GetWarning(), client: client}
}

// Job returns the handle of an existing job of this task. It makes no call.
func (t *Task[In, Out]) Job(client *Client, id string) *JobHandle[Out] {
	return &JobHandle[Out]{ID: id, client: client}
}

// Result waits for the end of the job, through any number of reconnects, and returns what its handler has returned. If the job is dead or
// was cancelled, the error is a [FailedError]. If the context ends first, the job goes on.
func (h *JobHandle[Out]) Result(ctx context.Context) (Out, error) {
	job, err := h.awaitSuccess(ctx)
	if err != nil {
		var none Out
		return none, err
	}
	return readResult[Out](ctx, h.client, "job "+h.ID, job.Result)
}

// Wait is [JobHandle.Result] without the result. It does not need the permission payloads:read.
func (h *JobHandle[Out]) Wait(ctx context.Context) error {
	_, err := h.awaitSuccess(ctx)
	return err
}

func (h *JobHandle[Out]) awaitSuccess(ctx context.Context) (*batonpb.Job, error) {
	open := func(ctx context.Context, conn *transport.Conn) (grpc.ServerStreamingClient[batonpb.WatchResponse], error) {
		return batonpb.NewJobServiceClient(conn).Watch(ctx, &batonpb.WatchRequest{JobId: h.ID})
	}
	latest, err := watchToEnd(ctx, h.client, open, func(r *batonpb.WatchResponse) bool { return State(r.GetJob().GetState()).IsFinal() })
	job := latest.GetJob()
	if err != nil {
		reason := ""
		if holds := job.GetHolds(); len(holds) > 0 {
			reason = holds[0].Message
		}
		return nil, explainWait(err, "job "+h.ID, reason)
	}
	if State(job.State) == StateSucceeded {
		return job, nil
	}
	message := fmt.Sprintf("job %s of the task %s is %s", job.Id, job.Task, job.State)
	if job.CancelReason != "" && State(job.State) == StateCancelled {
		message += ": " + job.CancelReason
	} else if job.Error != nil {
		message += fmt.Sprintf(" after attempt %d: %s: %s", job.Attempt, job.Error.Code, job.Error.Message)
	}
	return nil, &FailedError{job.Id, State(job.State), toJobError(job.Error), fault.New(ErrJobFailed, "%s", message)}
}

// Status returns the job as it is now.
func (h *JobHandle[Out]) Status(ctx context.Context) (*JobStatus, error) {
	job, err := batonpb.NewJobServiceClient(h.client.repeating).Get(ctx, &batonpb.GetJobRequest{JobId: h.ID})
	if err != nil {
		return nil, err
	}
	progress, err := values.Open(ctx, job.Progress, h.client.valueStore())
	if err != nil {
		return nil, err
	}
	status := &JobStatus{
		ID: job.Id, Task: job.Task, Queue: job.Queue, State: State(job.State),
		Attempt: int(job.Attempt), MaxAttempts: int(job.MaxAttempts), Priority: int(job.Priority), Tags: job.Tags,
		Error: toJobError(job.Error), Progress: progress,
		CreatedAt: toTime(job.CreatedAt), RunAt: toTime(job.RunAt), StartedAt: toTime(job.StartedAt), FinishedAt: toTime(job.FinishedAt),
	}
	for _, hold := range job.Holds {
		status.WaitReasons = append(status.WaitReasons, hold.Message)
	}
	return status, nil
}

// Cancel ends a job that waits, or tells the handler of a running job to stop. That handler can still succeed, so call [JobHandle.Wait] to
// learn the outcome. Cancelling twice is no error, but for a job that has ended in another way, Cancel fails with [ErrJobFinished].
func (h *JobHandle[Out]) Cancel(ctx context.Context, reason string) error {
	if h.ID == "" {
		return fault.New(ErrInvalidArgument, "cannot cancel a job without an id")
	}
	jobs := batonpb.NewJobServiceClient(h.client.channel.Repeating(transport.Idempotent))
	_, err := jobs.Cancel(ctx, &batonpb.CancelRequest{JobId: h.ID, Reason: reason})
	return unlessCancelled(err)
}

// unlessCancelled drops the error for a job or run that is already cancelled. A repeat after a lost response gets that error.
func unlessCancelled(err error) error {
	if (errors.Is(err, ErrJobFinished) || errors.Is(err, ErrRunFinished)) && fault.Of(err).Details["state"] == string(StateCancelled) {
		return nil
	}
	return err
}

func toJobError(wire *batonpb.JobError) *JobError {
	if wire == nil {
		return nil
	}
	return &JobError{wire.Code, wire.Message, wire.Stack}
}

func toTime(timestamp *timestamppb.Timestamp) time.Time {
	if timestamp == nil {
		return time.Time{}
	}
	return timestamp.AsTime()
}
