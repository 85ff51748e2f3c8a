package baton

import (
	"errors"
	"slices"

	"baton.invalid/baton.git/go/internal/fault"
)

// Error is a failed call. Get it with [errors.As], or test its code with [errors.Is]. It has these fields:
//
//	Code            Code           // what has happened; it never changes between releases
//	Message         string         // what failed, why, and what to do
//	Details         map[string]any // ids, indexes and limits from the server
//	MayHaveHappened bool           // a call that changes something got no answer, and its outcome could not be recovered
//	Cause           error          // the underlying error, or nil
//
// If a call fails because its context has ended, the error also matches [context.Canceled] or [context.DeadlineExceeded].
type Error = fault.Error

// Code names a kind of [Error]. It is a string, and an error for use with [errors.Is]:
//
//	if errors.Is(err, baton.ErrUniqueConflict) { … }
//
// docs/errors.md explains all codes. For one without a constant, write baton.Code("order_required").
type Code = fault.Code

// The codes that a client meets most often.
const (
	ErrInvalidArgument     Code = fault.InvalidArgument   // An option or a value cannot be sent.
	ErrInvalidInput        Code = "invalid_input"         // The input violates the schema of its task or workflow.
	ErrInvalidResult       Code = "invalid_result"        // A result does not fit the Go type that it is read into.
	ErrPayloadTooLarge     Code = fault.PayloadTooLarge   // A value is above the server's limit.
	ErrValueUnreadable     Code = fault.ValueUnreadable   // A value is encrypted or damaged.
	ErrBulkRejected        Code = "bulk_rejected"         // No job of a bulk was accepted; see [BulkError].
	ErrUnauthenticated     Code = fault.Unauthenticated   // The API key or token is missing or wrong.
	ErrPermissionDenied    Code = fault.PermissionDenied  // The caller's role does not allow the call.
	ErrNamespaceNotFound   Code = "namespace_not_found"   // Nothing is defined in the namespace yet.
	ErrTaskNotFound        Code = "task_not_found"        // No worker or client has defined the task.
	ErrWorkflowNotFound    Code = "workflow_not_found"    // No worker or client has defined the workflow.
	ErrJobNotFound         Code = "job_not_found"         // The job does not exist, or its retention has ended.
	ErrRunNotFound         Code = "run_not_found"         // The run does not exist, or its retention has ended.
	ErrJobFinished         Code = "job_finished"          // The job has already ended.
	ErrRunFinished         Code = "run_finished"          // The run has already ended.
	ErrJobFailed           Code = "job_failed"            // The job is dead or was cancelled; see [FailedError].
	ErrRunFailed           Code = "run_failed"            // The run has ended without success; see [FailedError].
	ErrIdempotencyConflict Code = "idempotency_conflict"  // The idempotency key belongs to a different request.
	ErrUniqueConflict      Code = "unique_conflict"       // An unfinished job or run holds the unique key.
	ErrJobLimitReached     Code = "job_limit_reached"     // A limit refuses further jobs.
	ErrRunLimitReached     Code = "run_limit_reached"     // A limit refuses further runs.
	ErrResourceExhausted   Code = fault.ResourceExhausted // A quota or rate limit refuses the call.
	ErrUnavailable         Code = fault.Unavailable       // The server is stopping, or has no database.
	ErrConnectionFailed    Code = fault.ConnectionFailed  // No server can be reached.
	ErrDeadlineExceeded    Code = fault.DeadlineExceeded  // The call has timed out.
	ErrCancelled           Code = fault.Cancelled         // The call's context was cancelled, or the client was closed.
)

// FailedError is the error of waiting for a job or run that has ended without success. It matches [ErrJobFailed] or [ErrRunFailed].
type FailedError struct {
	// ID is that of the job or run.
	ID string
	// State is [StateDead] for a job, [StateFailed] for a run, or [StateCancelled].
	State State
	// Reason is the last error of the job or run. It is nil if a job was cancelled before any attempt failed.
	Reason *JobError

	cause *Error
}

// Error names the job or run and its reason.
func (e *FailedError) Error() string { return e.cause.Error() }

// Unwrap returns an [Error] with the code job_failed or run_failed.
func (e *FailedError) Unwrap() error { return e.cause }

// BulkError lists the jobs for which a whole bulk was refused. It matches [ErrBulkRejected].
type BulkError struct {
	// Items are in the order of the bulk.
	Items []BulkItem

	cause *Error
}

// BulkItem is a job that was refused.
type BulkItem struct {
	// Index is the position in the bulk, from 0.
	Index   int
	Code    Code
	Message string
}

// Error describes the refusal.
func (e *BulkError) Error() string { return e.cause.Error() }

// Unwrap returns an [Error] with the code bulk_rejected.
func (e *BulkError) Unwrap() error { return e.cause }

// refusedItem returns a [BulkError] for a job that the client cannot send, so that it looks like a job that the server has refused.
func refusedItem(index int, err error) error {
	reason := fault.Of(err)
	return &BulkError{
		Items: []BulkItem{{index, reason.Code, reason.Message}},
		cause: fault.New(ErrBulkRejected, "Nothing was accepted. Item %d: %s", index, reason.Message),
	}
}

// hasCode reports whether a call, or any job of a bulk, was refused with this code.
func hasCode(err error, code Code) bool {
	if bulk, ok := errors.AsType[*BulkError](err); ok {
		return slices.ContainsFunc(bulk.Items, func(item BulkItem) bool { return item.Code == code })
	}
	return errors.Is(err, code)
}
