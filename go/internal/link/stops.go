package link

import (
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
)

const (
	// forcedGrace is the grace period of a forced shutdown.
	forcedGrace = 500 * time.Millisecond
	// transferTimeMax is how much longer than its grace period an attempt may take to store its result.
	transferTimeMax = 5 * time.Minute
	// overdueTimeMax is how long a handler that does not end keeps its permits, or holds its job back.
	overdueTimeMax = time.Hour
)

// The reasons of a Stop. Each is also the code of the attempt's error.
const (
	ReasonCancelled         = "cancelled"
	ReasonTimedOut          = "timed_out"
	ReasonHeartbeatTimedOut = "heartbeat_timed_out"
	ReasonDeadlineExceeded  = "deadline_exceeded"
	ReasonLeaseLost         = "lease_lost"
	ReasonWorkerStopped     = "worker_stopped"
)

// A Stop says why a handler should end early.
type Stop struct{ Reason, Message string }

var errAttemptOver = &Stop{ReasonLeaseLost, "the attempt is over"}

func (s *Stop) Error() string { return s.Message }

// Is matches a Stop that has the same kind of reason. All timeouts are of one kind.
func (s *Stop) Is(target error) bool {
	other, isStop := target.(*Stop)
	if !isStop {
		return false
	}
	return other.Reason == s.Reason || other.Reason == ReasonTimedOut && s.outcomeKind() == "timed_out"
}

func (s *Stop) outcomeKind() string {
	switch s.Reason {
	case ReasonCancelled:
		return "cancelled"
	case ReasonTimedOut, ReasonHeartbeatTimedOut, ReasonDeadlineExceeded:
		return "timed_out"
	default:
		return "lost"
	}
}

func (s *Stop) outcome(message string) *batonpb.Outcome {
	return &batonpb.Outcome{Kind: s.outcomeKind(), Error: NewJobError(s.Reason, message, "")}
}

// stopAttempt handles a server's request to stop an attempt.
func (l *Link) stopAttempt(order *batonpb.StopAttempt, now instant) {
	attempt := l.find(order.JobId, order.Attempt)
	if attempt == nil || attempt.phase == attemptReported {
		return
	}
	stop := &Stop{order.Reason, order.Message}
	// An attempt is stale if the reason is stale_lease, or is unknown to this SDK. In both cases
	// the server ends the attempt itself.
	isStale := stop.outcomeKind() == "lost"
	isTimeout := order.Reason == ReasonTimedOut || order.Reason == ReasonHeartbeatTimedOut
	switch {
	case isStale && attempt.phase == attemptRunning && attempt.Job.GetIsAtMostOnce():
		// An at-most-once attempt is reported instead of forgotten. If the server died before it
		// had stored the end, the next server would send the attempt again, and it would run twice.
		attempt.askToStop(&Stop{ReasonLeaseLost, order.Message})
		l.giveUp(attempt, attempt.stop.outcome(order.Message))
	case isStale:
		l.disown(attempt, order.Message)
	case attempt.phase == attemptWaiting && isTimeout && !l.lease.isValid(now):
		// The job has timed out only because the worker had no lease to start it, so it is returned
		// instead of failed.
		l.returnJob(attempt)
	case attempt.phase == attemptWaiting && attempt.Job.GetIsAtMostOnce():
		// An at-most-once job that never started is returned, because any other outcome would leave
		// its effect in doubt. The server ends a returned job that is cancelled or past its
		// deadline.
		l.returnJob(attempt)
	case attempt.phase == attemptWaiting:
		l.report(attempt, stop.outcome(order.Message))
	case attempt.isOverdue:
		// A stop is repeated only on a new connection. That connection's server must be told that
		// the attempt is overdue.
		attempt.pendingReport().IsOverdue = proto.Bool(true)
	case attempt.graceEndsAt == never:
		attempt.graceEndsAt, attempt.holdsPermits = now+milliseconds(order.GraceMs), order.GetHoldsPermits()
		attempt.askToStop(stop)
	}
}

// endGracePeriods acts on the handlers that have not ended in time.
func (l *Link) endGracePeriods(now instant) {
	for attempt := range l.running {
		if now < attempt.graceEndsAt {
			continue
		}
		isStoring := attempt.hasReturned || attempt.transferEndedAt == never
		switch {
		case isStoring && now < attempt.graceEndsAt+transferTimeMax:
		case attempt.holdsPermits && !attempt.isOverdue:
			// The attempt stays open. Ending it would free its permits, and the next job would
			// start while this handler still runs.
			attempt.isOverdue, attempt.graceEndsAt = true, now+overdueTimeMax
			attempt.pendingReport().IsOverdue = proto.Bool(true)
			l.log.aboutAttempt(attempt, "a handler did not stop in time; it keeps its permits while it runs, for up to an hour")
		default:
			outcome := attempt.stop.outcome(attempt.stop.Message + " (the handler did not end in time)")
			outcome.IsAbandoned = proto.Bool(true)
			l.giveUp(attempt, outcome)
		}
	}
}

// giveUp reports an outcome for a running attempt without waiting for its handler.
func (l *Link) giveUp(attempt *Attempt, outcome *batonpb.Outcome) {
	l.abandon(attempt)
	l.report(attempt, outcome)
}

// disown ends an attempt that is no longer this worker's, without an outcome.
func (l *Link) disown(attempt *Attempt, reason string) {
	l.log.aboutAttempt(attempt, "this worker no longer owns an attempt", "reason", reason)
	if attempt.phase == attemptRunning {
		attempt.askToStop(&Stop{ReasonLeaseLost, reason})
		l.abandon(attempt)
		if !attempt.hasReturned {
			l.disowned[attempt.Job.JobId] = disownedHandler{attempt, l.now()}
		}
	}
	l.release(attempt)
	attempt.phase = attemptOver
	delete(l.held, attempt.Job.JobId)
	delete(l.progress.waiting, attempt)
}

// abandon notes a handler that runs on after its attempt. Nothing can kill a goroutine, so the
// worker can only count it, and ignore what it still does.
func (l *Link) abandon(attempt *Attempt) {
	if attempt.hasReturned {
		return
	}
	attempt.isAbandoned = true
	l.abandonedCount++
	l.log.aboutAttempt(attempt, "a handler was abandoned: its goroutine runs until it returns, and its result is ignored",
		"abandonedCount", l.abandonedCount)
}

func (l *Link) forgetAbandoned(attempt *Attempt) {
	if !attempt.isAbandoned {
		return
	}
	l.abandonedCount--
	if l.disowned[attempt.Job.JobId].attempt == attempt {
		delete(l.disowned, attempt.Job.JobId)
	}
}

// A disownedHandler still runs, although a server has taken its attempt away.
type disownedHandler struct {
	attempt *Attempt
	since   instant
}

// hasDisownedHandler is true if the job's next attempt would run beside an earlier one. A handler
// that never ends must not hold its job back for ever.
func (l *Link) hasDisownedHandler(jobID string, now instant) bool {
	handler, isKnown := l.disowned[jobID]
	return isKnown && now < handler.since+overdueTimeMax
}
