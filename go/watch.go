package baton

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/transport"
)

const (
	// A watch gives up after it has reached no working server for this long.
	watchOutageMax = 5 * time.Minute
	// A silent watch that stayed open for this long was working: a server without its database refuses within 20 seconds.
	watchHealthyAfter = 25 * time.Second
	// The server gets this long to end a stream after its last message.
	watchEndMax = time.Second
	// A client opens this many watches at a time. Opening a watch makes the server read its database, so thousands of new watches would
	// time out or be refused, and then be repeated all at once.
	watchOpeningsMax = 64
	// A watch that stays silent counts as open after this time, so that it cannot hold up the others.
	watchOpeningTimeMax = 2 * time.Second
)

type openWatch[Message any] func(context.Context, *transport.Conn) (grpc.ServerStreamingClient[Message], error)

// watchToEnd reads a stream up to its last message, and opens it again whenever it breaks. It returns the latest message, also with an error.
func watchToEnd[Message any](ctx context.Context, client *Client, open openWatch[Message], isLast func(*Message) bool) (*Message, error) {
	var latest *Message
	var outage error
	// A watch that fails to open keeps its place among the watchOpeningsMax during its backoff. That limits the rate of retries at a server
	// that refuses watches.
	endTurn := func() {}
	defer func() { endTurn() }()
	for failures, lostAt := 0, time.Now(); ; {
		endTurn()
		endTurn = client.awaitWatchTurn(ctx)
		openedAt := time.Now()
		err := client.channel.Use(ctx, func(conn *transport.Conn) error {
			return readWatch(ctx, conn, open, func(message *Message) bool {
				endTurn()
				latest, outage, failures, lostAt = message, nil, 0, time.Now()
				return isLast(message)
			})
		})
		if err == nil {
			return latest, nil
		}
		if ctx.Err() != nil {
			return latest, transport.WithReason(transport.ContextError(ctx), outage)
		}
		if !transport.WasNeverSent(err) && time.Since(openedAt) > watchHealthyAfter {
			failures, lostAt = 0, time.Now()
		}
		// A proxy can put its own deadline on a stream, and a server ends one whose reader is too slow.
		mayResume := transport.IsTransient(err) || errors.Is(err, ErrDeadlineExceeded) || errors.Is(err, ErrResourceExhausted)
		if !mayResume || time.Since(lostAt) > watchOutageMax {
			return latest, err
		}
		if !errors.Is(err, ErrDeadlineExceeded) {
			outage = err
		}
		failures++
		transport.Pause(ctx, failures)
	}
}

// awaitWatchTurn returns when the caller may open a watch, or ctx has ended. The result ends the turn, and can be called more than once.
func (c *Client) awaitWatchTurn(ctx context.Context) (endTurn func()) {
	select {
	case <-ctx.Done():
		return func() {}
	case c.watchOpenings <- struct{}{}:
	}
	release := sync.OnceFunc(func() { <-c.watchOpenings })
	timer := time.AfterFunc(watchOpeningTimeMax, release)
	return func() {
		timer.Stop()
		release()
	}
}

// readWatch passes each message to receive, until that returns true.
func readWatch[Message any](ctx context.Context, conn *transport.Conn, open openWatch[Message], receive func(*Message) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := open(ctx, conn)
	for err == nil {
		var message *Message
		if message, err = stream.Recv(); err == nil && receive(message) {
			// The stream is read to its end instead of cancelled, because servers and proxies close a connection with many cancelled
			// streams.
			defer time.AfterFunc(watchEndMax, cancel).Stop()
			_, _ = stream.Recv()
			return nil
		}
	}
	if err == io.EOF {
		return fault.New(ErrConnectionFailed, "the server has ended the watch")
	}
	return err
}

// explainWait says what a caller was waiting for when its deadline passed.
func explainWait(err error, subject, reason string) error {
	if fault.Of(err).Code != ErrDeadlineExceeded {
		return err
	}
	message := strings.TrimSpace(subject + " has not ended in time, and goes on. " + reason)
	return &Error{Code: ErrDeadlineExceeded, Message: message, Cause: context.DeadlineExceeded}
}
