package link

import (
	"errors"
	"maps"
	"time"

	"baton.invalid/baton.git/go/batonpb"
)

// silentHeartbeatsMax unanswered heartbeats make the worker reconnect when the next one is due.
const silentHeartbeatsMax = 2

// heartbeats is the state of the heartbeats on one stream.
type heartbeats struct {
	interval, idleInterval time.Duration
	sequence               int64
	// lastAt is when the latest heartbeat, or else the Hello, was sent.
	lastAt instant
	// answeredSentAt is when the latest answered heartbeat, or else the Hello, was sent. The
	// deadlines of jobs count from that time.
	answeredSentAt instant
	// unanswered has the send time of each unanswered heartbeat, by its sequence number.
	unanswered map[int64]instant
	// isResting is set while the worker holds nothing, and so may let its lease expire.
	isResting bool
}

func (h *heartbeats) dueAt() instant {
	if h.isResting {
		return h.lastAt + max(h.interval, h.idleInterval)
	}
	return h.lastAt + h.interval
}

func (l *Link) tickHeartbeats(now instant) instant {
	s := l.session
	if now < s.beats.dueAt() {
		return s.beats.dueAt()
	}
	if len(s.beats.unanswered) >= silentHeartbeatsMax {
		s.end(errors.New("the server does not answer heartbeats"))
		return never
	}
	s.beats.isResting, s.beats.lastAt = false, now
	s.beats.unanswered[l.sendHeartbeat()] = now
	return s.beats.dueAt()
}

func (l *Link) sendHeartbeat() (sequence int64) {
	s := l.session
	s.beats.sequence++
	heartbeat := &batonpb.Heartbeat{Sequence: s.beats.sequence}
	s.urgent = append(s.urgent, &batonpb.WorkerMessage{Message: &batonpb.WorkerMessage_Heartbeat{Heartbeat: heartbeat}})
	l.wakeWriter()
	return s.beats.sequence
}

// sendDrain sends a Drain, and then an extra heartbeat. Once that heartbeat is answered, all jobs
// that the server sent before the Drain have arrived. A missing answer to it does not count towards
// silentHeartbeatsMax.
func (l *Link) sendDrain() {
	if !l.isOpen() || l.session.drainSequence != 0 {
		return
	}
	s := l.session
	s.urgent = append(s.urgent, &batonpb.WorkerMessage{Message: &batonpb.WorkerMessage_Drain{Drain: &batonpb.Drain{}}})
	s.drainSequence, s.drainedAt = l.sendHeartbeat(), l.now()+drainTimeout
}

func (l *Link) receiveHeartbeatAck(ack *batonpb.HeartbeatAck, now instant) {
	s := l.session
	if ack.Sequence == s.drainSequence {
		s.drainedAt = now
	}
	sentAt, isKnown := s.beats.unanswered[ack.Sequence]
	if !isKnown {
		return
	}
	maps.DeleteFunc(s.beats.unanswered, func(sequence int64, _ instant) bool { return sequence <= ack.Sequence })
	s.beats.answeredSentAt = sentAt
	l.confirmLease(sentAt + milliseconds(ack.LeaseMs))
	s.beats.isResting = len(s.beats.unanswered) == 0 && l.isIdle()
}

// stopResting returns to the normal heartbeat interval. Call it before accepting new jobs.
func (l *Link) stopResting(now instant) {
	beats := &l.session.beats
	if !beats.isResting {
		return
	}
	beats.isResting = false
	if now < beats.dueAt() {
		return
	}
	// Little of the lease is left after the idle time, and it could expire under a new job. So it
	// counts as expired, and jobs wait until the next heartbeat is answered.
	if l.lease.endsAt-now < 2*beats.interval {
		l.lease.endsAt, l.lease.isExpiryHandled = min(l.lease.endsAt, now), true
	}
	l.renewer.dueAt = now + beats.interval
	l.tickHeartbeats(now)
}
