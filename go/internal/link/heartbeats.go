package link

import (
	"errors"
	"maps"
	"time"

	"baton.invalid/baton.git/go/batonpb"
)

// silentHeartbeatsMax may be unanswered when the next one is due. Then the worker reconnects.
const silentHeartbeatsMax = 2

// heartbeats are those of one stream.
type heartbeats struct {
	interval, idleInterval time.Duration
	sequence               int64
	// lastAt is when the latest one, or the Hello, was sent.
	lastAt instant
	// answeredSentAt is when the latest answered one, or the Hello, was sent. The deadlines of jobs count from it.
	answeredSentAt instant
	// unanswered has the instant at which each was sent, by its sequence.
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

// sendDrain adds a heartbeat, whose answer follows all jobs that were sent before the Drain. That
// heartbeat is out of turn, so a missing answer to it does not count as silence.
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

// stopResting precedes the arrival of jobs.
func (l *Link) stopResting(now instant) {
	beats := &l.session.beats
	if !beats.isResting {
		return
	}
	beats.isResting = false
	if now < beats.dueAt() {
		return
	}
	// A job that started on the rest of the lease could see it expire, so it waits for the answer.
	if l.lease.endsAt-now < 2*beats.interval {
		l.lease.endsAt, l.lease.isExpiryHandled = min(l.lease.endsAt, now), true
	}
	l.renewer.dueAt = now + beats.interval
	l.tickHeartbeats(now)
}
