package link

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"time"

	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/gen"
)

// registrationRetry is the pause before the worker connects again to repeat its declarations.
const registrationRetry = time.Second

func (l *Link) receiveWelcome(s *session, welcome *gen.Welcome) {
	l.welcome, l.outage = welcome, nil
	s.isWelcomed, s.endsAt = true, never
	l.log.add(slog.LevelInfo, "connected", "server", welcome.Server)
	if l.lease.length == 0 {
		l.lease.length = cmp.Or(milliseconds(welcome.GetDefaultLeaseMs()), defaultLease)
		l.hello.LeaseMs = l.lease.length.Milliseconds()
	}
	l.renewer.isOffered = l.renewer.isOffered || hasFeature(welcome, "renewals")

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
		interval:     cmp.Or(milliseconds(welcome.HeartbeatIntervalMs), l.lease.length/4),
		idleInterval: milliseconds(welcome.IdleHeartbeatIntervalMs),
		lastAt:       s.helloAt,
		unanswered:   map[int64]instant{},
		isResting:    l.isIdle(),
	}
	l.register(s, welcome)
	if l.phase != linkRunning {
		l.sendDrain()
	}
	l.wakeWriter()
	l.wakeTicker()
}

// register acts on what the server says of the worker's declarations.
func (l *Link) register(s *session, welcome *gen.Welcome) {
	if err := unenforced(l.hello, welcome); err != nil {
		l.log.add(slog.LevelError, err.Error())
		l.refuse(err)
		return
	}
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
		case refusal.Kind == "subscription" && !l.isReady:
			// Events would be accepted, and start no job.
			l.refuse(err)
			isAccepted = false
		}
	}
	if isAccepted && !l.isReady {
		l.isReady = true
		close(l.ready)
	}
}

// unenforced names a declaration that an older server would silently ignore.
func unenforced(hello *gen.Hello, welcome *gen.Welcome) error {
	manifest := hello.Manifest
	if welcome.Registration == nil && len(manifest.GetSchedules())+len(manifest.GetSubscriptions()) > 0 {
		return fault.New(fault.InvalidArgument, "the worker declares schedules or subscriptions, but server %q is too old for manifests; upgrade it", welcome.Server)
	}
	for _, task := range hello.Tasks {
		for _, need := range []struct {
			feature    string
			isDeclared bool
		}{
			{"at-most-once", task.Idempotent != nil && !*task.Idempotent},
			{"failure-hooks", task.GetHasFailureHook()},
			{"retention", task.RetentionMs != nil || task.DeadRetentionMs != nil},
			{"ordered", slices.ContainsFunc(task.Limits, (*gen.JobLimit).GetOrdered)},
			{"shared-orders", slices.ContainsFunc(task.Limits, func(limit *gen.JobLimit) bool { return limit.GetSharedAs() != "" })},
		} {
			if need.isDeclared && !hasFeature(welcome, need.feature) {
				return fault.New(fault.InvalidArgument, "task %q needs the feature %s, but server %q is too old for it; upgrade it", task.Name, need.feature, welcome.Server)
			}
		}
	}
	return nil
}

func hasFeature(welcome *gen.Welcome, feature string) bool {
	for offered := range strings.FieldsSeq(welcome.GetFeatures()) {
		if offered == feature {
			return true
		}
	}
	return false
}
