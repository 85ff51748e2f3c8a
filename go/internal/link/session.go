package link

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
)

const (
	// welcomeTimeout bounds the wait for a server's first response on a new stream.
	welcomeTimeout = 10 * time.Second
	// quickWelcomeTimeout gives up on a frozen server sooner. Behind a load balancer, the next try
	// may reach a healthy one.
	quickWelcomeTimeout = 3 * time.Second
	// queuedWelcomeTimeout applies once the server has sent its headers, and so has queued the
	// Hello. Reconnecting would only put a new Hello at the end of that queue.
	queuedWelcomeTimeout = time.Minute
)

// A session is one stream, from its connection to its end.
type session struct {
	ctx context.Context
	// end can be called without the mutex. The first cause counts.
	end      context.CancelCauseFunc
	writeNow chan struct{}

	// helloAt is zero until the Hello is sent.
	helloAt    instant
	isWelcomed bool
	// endsAt is when the worker will close the stream, with endCause as the error.
	endsAt   instant
	endCause error
	// urgent messages go before all others.
	urgent []*batonpb.WorkerMessage
	beats  heartbeats
	// drainedAt is the time, after a Drain, from which no further job is expected on this stream.
	drainedAt     instant
	drainSequence int64
}

func (l *Link) beginSession(ctx context.Context, failureCount int) *session {
	s := &session{writeNow: make(chan struct{}, 1), drainedAt: never}
	s.ctx, s.end = context.WithCancelCause(ctx)
	// Only every second try uses the short timeout, or a worker on a slow network would never
	// reconnect.
	if l.welcome != nil && failureCount%2 == 1 {
		s.awaitWelcome(l.now(), quickWelcomeTimeout)
	} else {
		s.awaitWelcome(l.now(), welcomeTimeout)
	}
	l.session = s
	l.wakeTicker()
	return s
}

func (s *session) awaitWelcome(now instant, timeout time.Duration) {
	s.endsAt, s.endCause = now+timeout, fmt.Errorf("no server has welcomed the worker within %v", timeout)
}

// isOpen is true while messages can be sent.
func (l *Link) isOpen() bool {
	return l.session != nil && l.session.isWelcomed && l.session.ctx.Err() == nil
}

// tickSession acts on the stream's timeouts and heartbeats, and returns when to call it again.
func (l *Link) tickSession(now instant) instant {
	s := l.session
	if s == nil || s.ctx.Err() != nil {
		return never
	}
	if now >= s.endsAt {
		s.end(s.endCause)
		return never
	}
	if !s.isWelcomed {
		return s.endsAt
	}
	return min(s.endsAt, l.tickHeartbeats(now))
}

// read handles the server's messages until the stream ends. It takes the mutex.
func (l *Link) read(s *session, stream Stream) error {
	if stream.AwaitHeaders() {
		l.mutex.Lock()
		s.awaitWelcome(l.now(), queuedWelcomeTimeout)
		l.mutex.Unlock()
	}
	for {
		message, err := stream.Recv()
		if err != nil {
			return err
		}
		l.mutex.Lock()
		// Once the worker has ended, it only waits for the server to close the stream.
		if l.phase != linkEnded && s.ctx.Err() == nil {
			l.receive(s, message)
		}
		l.mutex.Unlock()
	}
}

func (l *Link) receive(s *session, message *batonpb.ServerMessage) {
	now := l.checkLease()
	if s.isWelcomed == (message.GetWelcome() != nil) {
		s.end(errors.New("the server's first message, and no other, must be a Welcome"))
		return
	}
	switch message := message.Message.(type) {
	case *batonpb.ServerMessage_Welcome:
		l.receiveWelcome(s, message.Welcome)
	case *batonpb.ServerMessage_Jobs:
		l.stopResting(now)
		l.accept(message.Jobs.Jobs, now)
	case *batonpb.ServerMessage_OutcomesAck:
		l.acknowledge(message.OutcomesAck)
		if len(l.outcomes.waiting) > 0 {
			l.wakeWriter()
		}
	case *batonpb.ServerMessage_Stop:
		for _, order := range message.Stop.Attempts {
			l.stopAttempt(order, now)
		}
	case *batonpb.ServerMessage_HeartbeatAck:
		l.receiveHeartbeatAck(message.HeartbeatAck, now)
	case *batonpb.ServerMessage_StreamAcks:
		for _, ack := range message.StreamAcks.Acks {
			l.appends.acknowledge(ack)
		}
		l.wakeWriter()
	case *batonpb.ServerMessage_Drain:
		l.log.warn("an operator has asked the worker to drain")
		l.drain()
	case *batonpb.ServerMessage_Goodbye:
		s.end(fmt.Errorf("the server said goodbye: %s", message.Goodbye.Reason))
	}
	l.startWaiting()
	l.endIfDone(now)
	if !l.isTicking {
		l.wakeTicker()
	}
}

// write sends messages until the stream ends. It takes the mutex.
func (l *Link) write(s *session, stream Stream) {
	l.mutex.Lock()
	messages, isLast := []*batonpb.WorkerMessage{l.nextHello(s)}, false
	l.mutex.Unlock()
	for {
		for _, message := range messages {
			// The error of Send says nothing useful. The reading goroutine gets the stream's real
			// status.
			if stream.Send(message) != nil {
				return
			}
		}
		if len(messages) == 0 {
			if isLast {
				_ = stream.CloseSend()
				return
			}
			select {
			case <-s.writeNow:
			case <-s.ctx.Done():
				return
			}
		}
		l.mutex.Lock()
		clear(messages)
		messages, isLast = l.takeMessages(s, messages[:0]), l.phase == linkEnded
		l.mutex.Unlock()
	}
}

func (l *Link) wakeWriter() {
	if l.session == nil {
		return
	}
	select {
	case l.session.writeNow <- struct{}{}:
	default:
	}
}

func (l *Link) nextHello(s *session) *batonpb.WorkerMessage {
	s.helloAt = l.now()
	l.hello.Connection++
	hello := proto.CloneOf(l.hello)
	hello.Held = l.claims(s.helloAt)
	hello.HeldSecrets = l.heldSecrets()
	return &batonpb.WorkerMessage{Message: &batonpb.WorkerMessage_Hello{Hello: hello}}
}

// takeMessages appends one round of messages. Each kind gets its turn, so that a flood of one kind
// delays neither heartbeats nor outcomes. What was written during the previous round goes out
// together, so batches form without a timer.
func (l *Link) takeMessages(s *session, messages []*batonpb.WorkerMessage) []*batonpb.WorkerMessage {
	if !l.isOpen() {
		return messages
	}
	messages, s.urgent = append(messages, s.urgent...), nil
	logsTaken := l.logs.added
	if !l.outcomes.isResending() {
		if logs := l.logs.take(); logs != nil {
			messages = append(messages, &batonpb.WorkerMessage{Message: &batonpb.WorkerMessage_Logs{Logs: logs}})
		}
		logsTaken = l.logs.taken
	}
	if len(l.progress.waiting) > 0 {
		for _, reports := range l.progress.take(l.now()) {
			messages = append(messages, &batonpb.WorkerMessage{Message: &batonpb.WorkerMessage_Progress{Progress: reports}})
		}
	}
	if outcomes := l.outcomes.take(logsTaken, int(l.welcome.MessageBytesMax)); outcomes != nil {
		messages = append(messages, &batonpb.WorkerMessage{Message: &batonpb.WorkerMessage_Outcomes{Outcomes: outcomes}})
	}
	if len(l.appends.unsent) > 0 {
		messages = append(messages, &batonpb.WorkerMessage{Message: &batonpb.WorkerMessage_StreamAppends{StreamAppends: l.appends.take()}})
	}
	return messages
}
