package link

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"baton.invalid/baton.git/go/internal/transport"
)

const (
	reconnectBase = 200 * time.Millisecond
	reconnectMax  = 2 * time.Second
	// After an outage of patientAfter, an idle worker backs off up to patientReconnectMax.
	patientAfter        = time.Minute
	patientReconnectMax = 10 * time.Second
	// A stream must last for healthySession to reset the reconnect backoff.
	healthySession = time.Second
	// During an outage the worker reconnects every few seconds, and a warning for each failure would flood its log. So only every
	// tenth failure is a warning, and each of the first ten whose cause differs from that of the failure before.
	outageWarningEvery = 10
)

var errStreamClosed = errors.New("the server has ended the stream")

// stayConnected opens one stream after the other, until ctx ends. It takes the mutex.
func (l *Link) stayConnected(ctx context.Context) {
	for failureCount := 0; ; {
		l.mutex.Lock()
		if l.phase != linkRunning && l.isIdle() || l.phase == linkEnded {
			l.mutex.Unlock()
			return
		}
		s := l.beginSession(ctx, failureCount)
		l.mutex.Unlock()

		s.end(l.converse(s))
		if ctx.Err() != nil {
			return
		}

		l.mutex.Lock()
		if s.isWelcomed && l.now()-s.helloAt >= healthySession {
			failureCount = 0
		}
		failureCount++
		delay := l.reconnectDelay(failureCount)
		l.endSession(context.Cause(s.ctx), failureCount)
		l.mutex.Unlock()

		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return
		}
	}
}

// converse runs one stream, and returns why it has ended. It takes the mutex.
func (l *Link) converse(s *session) error {
	// streamPeer can be read without the mutex, because only this goroutine changes it.
	connection, err := l.config.Dial(s.ctx, l.streamPeer)
	if err != nil {
		return err
	}
	// Close runs in a goroutine, because it can block on a write to a server that is gone.
	defer l.network.Go(connection.Close)
	l.mutex.Lock()
	l.streamPeer = connection.Peer()
	l.mutex.Unlock()
	stream, err := connection.Connect(s.ctx)
	if err != nil {
		return err
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		l.write(s, stream)
	}()
	err = l.read(s, stream)
	if errors.Is(err, io.EOF) {
		err = errStreamClosed
	}
	s.end(err)
	<-written
	return err
}

func (l *Link) endSession(cause error, failureCount int) {
	l.session = nil
	l.outcomes.restart()
	l.appends.restart()
	l.wakeTicker()
	if l.phase == linkEnded {
		return
	}
	if l.welcome == nil && isRefusal(cause) {
		l.refuse(cause)
		return
	}
	// A new cause gets a warning, because the first failure is often only a broken stream, and the
	// next one shows why.
	isNew := failureCount <= outageWarningEvery && (l.outage == nil || l.outage.Error() != cause.Error())
	level := slog.LevelDebug
	if isNew || failureCount%outageWarningEvery == 0 {
		level = slog.LevelWarn
	}
	l.outage = cause
	l.log.add(level, "reconnecting", "error", cause.Error(), "failureCount", failureCount)
}

func (l *Link) reconnectDelay(failureCount int) time.Duration {
	limit := reconnectMax
	// Only an idle worker may back off further. A server that comes back waits only seconds for a
	// worker before it reassigns the worker's jobs.
	if l.isIdle() && l.now()-l.lease.answeredAt >= patientAfter {
		limit = patientReconnectMax
	}
	return transport.Backoff(failureCount, reconnectBase, limit)
}

// isRefusal reports whether the server has refused the worker for a reason that a retry would not
// fix.
func isRefusal(err error) bool {
	switch status.Code(err) {
	case codes.InvalidArgument, codes.FailedPrecondition, codes.Unimplemented, codes.Unauthenticated, codes.PermissionDenied:
		return true
	default:
		return transport.IsLasting(err)
	}
}
