package link

import "time"

const (
	// defaultLease is what an absent Welcome.default_lease_ms means.
	defaultLease = 7 * time.Second
	// orphanedAfter is how long handlers run without any answer from a server. No cancel or
	// timeout could reach them in that time.
	orphanedAfter = 5 * time.Minute
)

// A lease says until when the worker can be sure that it owns its jobs. After its expiry, the jobs
// may or may not have been reassigned. No new attempt starts then, but running attempts continue
// until a server reports them as stale.
type lease struct {
	// length is zero until a server has named the default. It never changes after that, because a
	// shorter lease would end before what was already granted.
	length time.Duration
	endsAt instant
	// streamEndsAt is the end of what the stream alone has granted, without RenewLease.
	streamEndsAt instant
	// answeredAt is when any server last answered, with or without a lease.
	answeredAt      instant
	isExpiryHandled bool
}

func (l *lease) isValid(now instant) bool { return now < l.endsAt }

// isInContact reports whether the lease is valid, or a server has answered recently. Servers that
// have lost their database grant no lease, but still answer at least once in half a lease, and can
// store the outcomes later.
func (l *lease) isInContact(now instant) bool {
	return l.isValid(now) || now < l.answeredAt+l.length*3/4
}

func (l *lease) isOrphaned(now instant) bool {
	return !l.isValid(now) && now >= l.answeredAt+orphanedAfter
}

func (l *lease) needsRenewals(now instant) bool { return l.streamEndsAt-now < l.length/2 }

// confirmLease applies an answer on the stream. The stream also names the stale attempts, so only
// its answers can restore a lease that has expired.
func (l *Link) confirmLease(endsAt instant) {
	now := l.checkLease()
	l.lease.answeredAt = now
	l.lease.streamEndsAt = max(l.lease.streamEndsAt, endsAt)
	l.lease.endsAt = max(l.lease.endsAt, endsAt)
	if l.lease.isValid(now) {
		l.lease.isExpiryHandled = false
	}
}

// extendLease applies an answer of RenewLease, which cannot tell whether jobs were reassigned
// while the lease was expired.
func (l *Link) extendLease(endsAt instant) {
	now := l.checkLease()
	l.lease.answeredAt = now
	if l.lease.isValid(now) {
		l.lease.endsAt = max(l.lease.endsAt, endsAt)
	}
}

// checkLease acts on an expiry, and returns the present instant. Call it before anything that
// depends on the lease: after a suspension of the process, a message or the end of a handler can
// come before the next tick.
func (l *Link) checkLease() instant {
	now := l.now()
	if l.lease.isValid(now) || l.lease.isExpiryHandled {
		return now
	}
	l.lease.isExpiryHandled = true
	if len(l.running) == 0 {
		return now
	}
	l.log.warn("the lease expired: no job starts until a server confirms it, and running jobs are kept",
		"runningCount", len(l.running), "lease", l.lease.length)
	// The waiting jobs are returned. They cannot start without a lease, and the server would count
	// their timeouts meanwhile.
	l.returnWaiting()
	for attempt := range l.running {
		if l.config.AbortsOnLeaseExpiry(attempt.Job.Task) {
			attempt.void("no server has confirmed the worker's lease in time")
		}
	}
	return now
}

func (l *Link) abortIfOrphaned(now instant) {
	if !l.lease.isOrphaned(now) {
		return
	}
	for attempt := range l.running {
		if attempt.void("no server has answered for minutes") {
			l.log.aboutAttempt(attempt, "no server has answered for minutes: the handler was aborted")
		}
	}
}
