package link

// These tests run on the simulated clock of testing/synctest, so they cover the rules that take minutes or hours. There, time.Sleep only
// moves that clock. test/conformance/wire-scenarios.yaml has the other rules, over real gRPC.

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/transport"
)

const (
	testLease           = 8 * time.Second
	testMessageBytesMax = 4 << 20
)

// A stage is a link with a scripted server. Its handlers ignore their contexts, and run until the test finishes them.
type stage struct {
	*testing.T
	link  *Link
	ended chan struct{}
	err   error

	mutex sync.Mutex
	// welcome answers each Hello, unless it is nil.
	welcome *batonpb.Welcome
	// isDown refuses new connections, isSilent answers no heartbeat, and holdsAcks acknowledges no outcome.
	isDown, isSilent, holdsAcks bool
	grantedLease                time.Duration
	// reading is nil, or each message of the worker waits for a value from it.
	reading              chan struct{}
	renew                func(context.Context) *batonpb.RenewLeaseResponse
	suspended            time.Duration
	stream               *scriptedStream
	received             []*batonpb.WorkerMessage
	started              map[string]*Attempt
	openCount, dialCount int
}

func play(t *testing.T, prepare func(*stage, *Config), test func(*stage)) {
	synctest.Test(t, func(t *testing.T) {
		s := &stage{T: t, ended: make(chan struct{}), grantedLease: testLease, started: map[string]*Attempt{}}
		s.welcome = &batonpb.Welcome{LeaseMs: 8_000, HeartbeatIntervalMs: 2_000, MessageBytesMax: testMessageBytesMax}
		s.renew = func(context.Context) *batonpb.RenewLeaseResponse { return nil }
		config := Config{
			Hello:               &batonpb.Hello{Slots: 2, LeaseMs: 8_000},
			Dial:                s.dial,
			Logger:              slog.New(slog.DiscardHandler),
			Run:                 func(a *Attempt) { s.change(func() { s.started[a.Job.JobId] = a }) },
			AbortsOnLeaseExpiry: func(task string) bool { return task == "aborting" },
		}
		if prepare != nil {
			prepare(s, &config)
		}
		s.link = New(config)
		start := time.Now()
		s.link.now = func() instant {
			s.mutex.Lock()
			defer s.mutex.Unlock()
			return time.Hour + time.Since(start) + s.suspended
		}
		go func() {
			s.err = s.link.Run(context.Background())
			close(s.ended)
		}()
		defer func() {
			s.link.Force()
			<-s.ended
			s.equal("open connections", s.connections()[1], 0)
		}()
		synctest.Wait()
		test(s)
	})
}

func (s *stage) change(apply func()) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	apply()
}

// connections returns how many were dialled, and how many of them are open.
func (s *stage) connections() (counts [2]int) {
	s.change(func() { counts = [2]int{s.dialCount, s.openCount} })
	return counts
}

func (s *stage) pass(duration time.Duration) {
	time.Sleep(duration)
	synctest.Wait()
}

func (s *stage) equal(what string, got, want any) {
	s.Helper()
	if !reflect.DeepEqual(got, want) {
		s.Fatalf("%s: want %v, got %v", what, want, got)
	}
}

func (s *stage) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

func (s *stage) send(message *batonpb.ServerMessage) {
	s.stream.toWorker <- message
	synctest.Wait()
}

// deliver returns the started attempt of the first job, or nil.
func (s *stage) deliver(jobs ...*batonpb.LeasedJob) *Attempt {
	delete(s.started, jobs[0].JobId)
	s.send(&batonpb.ServerMessage{Message: &batonpb.ServerMessage_Jobs{Jobs: &batonpb.LeasedJobs{Jobs: jobs}}})
	return s.started[jobs[0].JobId]
}

func (s *stage) stop(order *batonpb.StopAttempt) {
	order.Attempt = 1
	s.send(&batonpb.ServerMessage{Message: &batonpb.ServerMessage_Stop{Stop: &batonpb.StopAttempts{Attempts: []*batonpb.StopAttempt{order}}}})
}

func (s *stage) succeed(attempt *Attempt, result []byte) {
	attempt.Returned()
	attempt.Finish(&batonpb.Outcome{Kind: "succeeded", Result: result}, false)
	synctest.Wait()
}

// cut ends the stream, and gives the worker time to connect again.
func (s *stage) cut() {
	close(s.stream.toWorker)
	s.pass(reconnectMax)
}

func job(id string) *batonpb.LeasedJob { return &batonpb.LeasedJob{JobId: id, Attempt: 1} }

// sent returns the messages of one kind that the worker has sent so far.
func sent[Message any](s *stage, get func(*batonpb.WorkerMessage) *Message) (messages []*Message) {
	synctest.Wait()
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for _, message := range s.received {
		if one := get(message); one != nil {
			messages = append(messages, one)
		}
	}
	return messages
}

// wantOutcomes compares all outcomes so far, each as "job kind" and the code of its error.
func (s *stage) wantOutcomes(want ...string) {
	s.Helper()
	var got []string
	for _, message := range sent(s, (*batonpb.WorkerMessage).GetOutcomes) {
		for _, outcome := range message.Outcomes {
			text := outcome.JobId + " " + outcome.Kind
			if outcome.Error != nil {
				text += " " + outcome.Error.Code
			}
			got = append(got, text)
		}
	}
	s.equal("outcomes", got, want)
}

func (s *stage) countReports(matches func(*batonpb.ProgressReport) bool) (count int) {
	for _, message := range sent(s, (*batonpb.WorkerMessage).GetProgress) {
		if slices.ContainsFunc(message.Reports, matches) {
			count++
		}
	}
	return count
}

type scriptedConnection struct{ *stage }

func (s *stage) dial(context.Context, transport.Peer) (Connection, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.dialCount++; s.isDown {
		return nil, errors.New("connection refused")
	}
	s.openCount++
	return scriptedConnection{s}, nil
}

func (c scriptedConnection) Peer() transport.Peer { return transport.Peer{} }

func (c scriptedConnection) Close() { c.change(func() { c.openCount-- }) }

func (c scriptedConnection) Connect(ctx context.Context) (Stream, error) {
	stream := &scriptedStream{c.stage, ctx, make(chan *batonpb.ServerMessage, 1_000)}
	c.change(func() { c.stream = stream })
	return stream, nil
}

func (c scriptedConnection) RenewLease(ctx context.Context, _ *batonpb.RenewLeaseRequest) (*batonpb.RenewLeaseResponse, error) {
	if response := c.renew(ctx); response != nil {
		return response, nil
	}
	return nil, errors.New("no answer")
}

type scriptedStream struct {
	stage    *stage
	ctx      context.Context
	toWorker chan *batonpb.ServerMessage
}

func (c *scriptedStream) AwaitHeaders() bool { return false }

func (c *scriptedStream) CloseSend() error {
	close(c.toWorker)
	return nil
}

func (c *scriptedStream) Recv() (*batonpb.ServerMessage, error) {
	select {
	case message, isOpen := <-c.toWorker:
		if !isOpen {
			return nil, io.EOF
		}
		return message, nil
	case <-c.ctx.Done():
		return nil, c.ctx.Err()
	}
}

func (c *scriptedStream) Send(message *batonpb.WorkerMessage) error {
	s := c.stage
	var reading chan struct{}
	if s.change(func() { reading = s.reading }); reading != nil {
		select {
		case <-reading:
		case <-c.ctx.Done():
			return io.EOF
		}
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.received = append(s.received, message)
	switch {
	case message.GetHello() != nil && s.welcome != nil:
		c.toWorker <- &batonpb.ServerMessage{Message: &batonpb.ServerMessage_Welcome{Welcome: s.welcome}}
	case message.GetHeartbeat() != nil && !s.isSilent:
		ack := &batonpb.HeartbeatAck{Sequence: message.GetHeartbeat().Sequence, LeaseMs: s.grantedLease.Milliseconds()}
		c.toWorker <- &batonpb.ServerMessage{Message: &batonpb.ServerMessage_HeartbeatAck{HeartbeatAck: ack}}
	case message.GetOutcomes() != nil && !s.holdsAcks:
		ack := &batonpb.OutcomesAck{Sequence: message.GetOutcomes().Sequence}
		c.toWorker <- &batonpb.ServerMessage{Message: &batonpb.ServerMessage_OutcomesAck{OutcomesAck: ack}}
	}
	return nil
}
