package link

import (
	"cmp"
	"context"
	"sync/atomic"

	"baton.invalid/baton.git/go/batonpb"
)

type attemptPhase int

const (
	// An attempt in attemptWaiting has not started. It waits for free slots, or for a valid lease.
	attemptWaiting attemptPhase = iota
	attemptRunning
	// An attempt in attemptReported has an outcome that no server has acknowledged yet.
	attemptReported
	// An attempt in attemptOver is no longer held by the worker.
	attemptOver
)

// An Attempt is one delivery of a job. Its methods are safe for concurrent use, and have no effect
// once the attempt has ended.
type Attempt struct {
	// Job must not be changed.
	Job *batonpb.LeasedJob
	// KeySuffix is a string that ends the keys of follow-up jobs, once the handler has loaded the checkpoint of an earlier attempt.
	KeySuffix atomic.Value
	// Position is the JSON of the checkpoint that the handler has loaded, or has saved since then. It is nil before the first load.
	Position atomic.Pointer[string]
	// OpenTransactions counts the handler's calls of Transaction that are under way.
	OpenTransactions atomic.Int32

	link    *Link
	arrival int64
	// deadlineAt is the job's deadline. The attempt must not start at or after it.
	deadlineAt instant
	ctx        context.Context
	cancel     context.CancelCauseFunc
	// checkpointCount numbers the saves of the job's checkpoint.
	checkpointCount atomic.Int32

	// The link's mutex guards the other fields.
	phase     attemptPhase
	usage     map[string]float64
	startedAt instant
	// stop is the first reason to stop. Later ones change nothing.
	stop *Stop
	// stopBeforeReturn is the stop that had arrived when the handler returned, or nil.
	stopBeforeReturn *Stop
	graceEndsAt      instant
	holdsPermits     bool
	// isOverdue is set when the handler has outlived its grace period, and keeps its permits.
	isOverdue bool
	// voided is set when the handler was aborted for an expired lease. It may return with half of
	// its work done, so its result is dropped.
	voided      *Stop
	hasReturned bool
	isAbandoned bool
	// transferEndedAt is when the latest transfer ended. During a transfer it is the constant
	// never.
	transferEndedAt    instant
	isTransferReported bool
	logShare           logShare
	writer             *chunkWriter
	lifetime           context.Context
	endLifetime        context.CancelCauseFunc
}

// Context is for the handler. It is cancelled when the handler should stop, with a *Stop as the
// cause, and when the attempt has ended.
func (a *Attempt) Context() context.Context { return a.ctx }

// Lifetime is cancelled only when the attempt has ended. It is for work that a stop must not
// interrupt, such as the upload of a result.
func (a *Attempt) Lifetime() context.Context {
	a.link.mutex.Lock()
	defer a.link.mutex.Unlock()
	if a.lifetime == nil {
		a.lifetime, a.endLifetime = context.WithCancelCause(a.link.handlerContext)
		if a.phase != attemptRunning {
			a.endLifetime(errAttemptOver)
		}
	}
	return a.lifetime
}

// NextCheckpoint returns the sequence for a save of the job's checkpoint.
func (a *Attempt) NextCheckpoint() int32 { return a.checkpointCount.Add(1) }

// Returned says that the handler has ended. It reports whether the handler's result still counts.
// A second call of Returned changes nothing, so the code that recovers from a panic can call it too.
func (a *Attempt) Returned() bool {
	l := a.link
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if !a.hasReturned {
		l.checkLease()
		a.hasReturned, a.stopBeforeReturn = true, a.stop
		l.forgetAbandoned(a)
	}
	return a.phase == attemptRunning && a.voided == nil
}

// Finish reports the outcome, and returns how the attempt has really ended. Call it after Returned.
// isHandlerError says that the outcome comes from an error of the handler. If the handler had been
// told to stop, that stop is then reported instead.
func (a *Attempt) Finish(outcome *batonpb.Outcome, isHandlerError bool) *batonpb.Outcome {
	l := a.link
	l.mutex.Lock()
	defer l.mutex.Unlock()
	switch {
	case a.phase != attemptRunning:
		stop := cmp.Or(a.stop, &Stop{ReasonLeaseLost, "the attempt has ended before its handler"})
		return stop.outcome(stop.Message)
	case a.voided != nil:
		outcome = a.voided.outcome(a.voided.Message)
	case isHandlerError && a.stopBeforeReturn != nil:
		outcome = a.stopBeforeReturn.outcome(a.stopBeforeReturn.Message + " (" + outcome.Error.GetMessage() + ")")
	}
	if outcome.Error != nil && outcome.Kind != "cancelled" {
		l.log.aboutAttempt(a, "an attempt did not succeed", "outcome", outcome.Kind,
			"code", outcome.Error.Code, "error", outcome.Error.Message)
	}
	l.report(a, outcome)
	l.startWaiting()
	return outcome
}

// AddUsage adds units to those that the attempt's outcome reports for a limit.
func (a *Attempt) AddUsage(limit string, units float64) {
	a.link.mutex.Lock()
	defer a.link.mutex.Unlock()
	if a.usage == nil {
		a.usage = map[string]float64{}
	}
	a.usage[limit] += units
}

// slots is how many slots the job takes.
func (a *Attempt) slots() int { return max(1, int(a.Job.Slots)) }

// askToStop cancels the handler's context, with the stop as the cause. Only the first stop counts.
func (a *Attempt) askToStop(stop *Stop) {
	if a.stop == nil {
		a.stop = stop
		a.cancel(stop)
	}
}

// void aborts the handler because the lease has expired. The attempt keeps its slots until the
// handler ends. void reports whether it has changed anything.
func (a *Attempt) void(message string) bool {
	if a.voided != nil || a.hasReturned {
		return false
	}
	a.voided = &Stop{ReasonLeaseLost, message}
	a.askToStop(a.voided)
	return true
}
