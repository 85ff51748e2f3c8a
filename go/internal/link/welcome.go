package link

import (
	"cmp"
	"log/slog"
	"time"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
)

// registrationRetry is the pause before the worker connects again to repeat its declarations.
const registrationRetry = time.Second

func (l *Link) receiveWelcome(s *session, welcome *batonpb.Welcome) {
	l.welcome, l.outage = welcome, nil
	s.isWelcomed, s.endsAt = true, never
	l.log.add(slog.LevelInfo, "connected", "server", welcome.Server)
	if l.lease.length == 0 {
		l.lease.length = cmp.Or(milliseconds(welcome.GetDefaultLeaseMs()), defaultLease)
		l.hello.LeaseMs = l.lease.length.Milliseconds()
	}

	l.outcomes.discard(welcome.Stale)
	for _, stale := range welcome.Stale {
		if attempt := l.find(stale.JobId, stale.Attempt); attempt != nil {
			l.disown(attempt, "the server has reassigned the job")
		}
	}
	if failed := l.outcomes.failUndeliverable(); failed != nil {
		l.log.add(slog.LevelError, failed.Error.Message, "jobId", failed.JobId, "attempt", failed.Attempt)
	}

	// The lease counts from the Hello, and so do the heartbeats: a slow Welcome has used up part of it.
	l.confirmLease(s.helloAt + milliseconds(welcome.LeaseMs))
	s.beats = heartbeats{
		interval:       cmp.Or(milliseconds(welcome.HeartbeatIntervalMs), l.lease.length/4),
		idleInterval:   milliseconds(welcome.IdleHeartbeatIntervalMs),
		lastAt:         s.helloAt,
		answeredSentAt: s.helloAt,
		unanswered:     map[int64]instant{},
		isResting:      l.isIdle(),
	}
	l.register(s, welcome)
	if l.phase != linkRunning {
		l.sendDrain()
	}
	l.wakeWriter()
	l.wakeTicker()
}

// register acts on what the server says of the worker's declarations.
func (l *Link) register(s *session, welcome *batonpb.Welcome) {
	for _, warning := range welcome.Registration.GetWarnings() {
		l.log.warn(warning)
	}
	isAccepted := true
	for _, refusal := range welcome.Registration.GetRefusals() {
		err := fault.New(fault.Code(refusal.Code), "the server has refused the %s %q: %s", refusal.Kind, refusal.Name, refusal.Message)
		l.log.add(slog.LevelError, err.Message, "code", refusal.Code)
		switch {
		case refusal.Code == "unavailable":
			s.endsAt, s.endCause, isAccepted = l.now()+registrationRetry, err, false
		case !l.isReady:
			// The worker shuts down. Otherwise it would look healthy, although its subscriptions or
			// schedules start no jobs.
			l.refuse(err)
			isAccepted = false
		}
	}
	if isAccepted && !l.isReady {
		l.isReady = true
		close(l.ready)
	}
}
