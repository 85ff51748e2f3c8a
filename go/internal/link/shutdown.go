package link

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// drainTimeout bounds the wait for the jobs that a server sent before it read the Drain.
	drainTimeout = 5 * time.Second
	// closeTimeout bounds the wait for the server's end of the stream.
	closeTimeout = 2 * time.Second
)

type shutdown struct {
	drainedAt, forcedAt instant
	// refusal is why the worker has shut down, if that is a failure.
	refusal error
}

// Drain takes no more jobs, and lets Run return when the running ones have been reported.
func (l *Link) Drain() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.drain()
}

// Force also tells the running handlers to stop, and abandons those that do not.
func (l *Link) Force() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.force()
}

func (l *Link) drain() {
	if l.phase != linkRunning {
		return
	}
	l.phase, l.shutdown.drainedAt = linkDraining, l.now()
	l.sendDrain()
	l.returnWaiting()
	l.wakeTicker()
}

func (l *Link) force() {
	if l.shutdown.forcedAt != never {
		return
	}
	l.drain()
	now := l.now()
	l.shutdown.forcedAt = now
	for attempt := range l.running {
		attempt.graceEndsAt, attempt.holdsPermits = min(attempt.graceEndsAt, now+forcedGrace), false
		attempt.askToStop(&Stop{ReasonWorkerStopped, "the worker was stopped"})
	}
}

// refuse shuts the worker down with an error. It drains, because jobs may be on their way, and
// would count as lost if the stream just ended.
func (l *Link) refuse(refusal error) {
	if l.shutdown.refusal == nil {
		l.shutdown.refusal = refusal
	}
	l.drain()
}

func (l *Link) tickShutdown(now instant) {
	if limit := l.config.ShutdownTimeout; l.phase == linkDraining && limit > 0 && now-l.shutdown.drainedAt >= limit {
		l.force()
	}
}

func (l *Link) endIfDone(now instant) {
	if l.phase != linkDraining || !l.isDrained(now) && !l.isDrainHopeless(now) {
		return
	}
	for attempt := range l.running {
		attempt.askToStop(&Stop{ReasonLeaseLost, "the worker is shutting down, and no server answers"})
		l.giveUp(attempt, attempt.stop.outcome(attempt.stop.Message))
	}
	l.phase = linkEnded
	l.wakeTicker()
}

// isDrained is true if the worker holds nothing, and no job is on its way to it.
func (l *Link) isDrained(now instant) bool {
	switch s := l.session; {
	case !l.isIdle():
		return false
	case l.isOpen():
		return now >= s.drainedAt
	default:
		// A server sends jobs right after its Welcome. So if a Hello is still unanswered, the
		// server may already have leased jobs to this worker.
		return s == nil || s.helloAt == 0 || now >= l.shutdown.drainedAt+drainTimeout
	}
}

// isDrainHopeless reports whether the shutdown should stop waiting for a server.
func (l *Link) isDrainHopeless(now instant) bool {
	if forcedFor := now - l.shutdown.forcedAt; forcedFor >= 2*forcedGrace {
		isStoring := l.isOpen() && l.lease.isValid(now) && (len(l.running) > 0 || l.outcomes.hasResults())
		return !isStoring || forcedFor >= transferTimeMax
	}
	if l.isOpen() || l.lease.isInContact(now) || l.isIdle() {
		return false
	}
	if l.lease.isOrphaned(now) {
		return true
	}
	// A deployment can restart the only server together with its workers. A worker that exited
	// before the server was back would lose the results that it has not reported yet.
	for attempt := range l.running {
		if attempt.voided == nil {
			return false
		}
	}
	return !l.outcomes.hasResults()
}

// closeStream half-closes the stream, and waits until the server has read everything. It takes the mutex.
func (l *Link) closeStream() {
	l.mutex.Lock()
	s, isOpen := l.session, l.isOpen()
	l.restRenewer()
	l.wakeWriter()
	l.mutex.Unlock()
	if isOpen {
		select {
		case <-s.ctx.Done():
		case <-time.After(closeTimeout):
		}
	}
}

// awaitNetwork gives the connections a moment to close. A dead one must not delay the exit.
func (l *Link) awaitNetwork() {
	closed := make(chan struct{})
	go func() {
		l.network.Wait()
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(closeTimeout):
	}
}

// result is what Run returns. It takes the mutex.
func (l *Link) result(ctx context.Context) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	switch {
	case l.shutdown.refusal != nil:
		return l.shutdown.refusal
	case l.welcome == nil:
		cause := l.outage
		if cause == nil {
			cause = errors.New("no server has answered")
		}
		if ctx.Err() != nil {
			cause = fmt.Errorf("%w (%w)", cause, context.Cause(ctx))
		}
		return fmt.Errorf("the worker was stopped before it was connected: %w", cause)
	case l.outcomes.hasResults():
		return fmt.Errorf("the worker has stopped with %d outcomes that no server has acknowledged; their attempts may count as lost", l.outcomes.count)
	}
	return nil
}
