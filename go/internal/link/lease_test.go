package link

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"baton.invalid/baton.git/go/batonpb"
)

func TestIdleWorkerRestsAndConfirmsItsLeaseBeforeAJobStarts(t *testing.T) {
	play(t, func(s *stage, _ *Config) { s.welcome.IdleHeartbeatIntervalMs = 16_000 }, func(s *stage) {
		s.pass(37 * time.Second)
		s.equal("heartbeats", len(sent(s, (*batonpb.WorkerMessage).GetHeartbeat)), 2)
		s.change(func() { s.isSilent = true })

		// Three of the lease's eight seconds are left.
		s.equal("started", s.deliver(job("a")) != nil, false)

		s.equal("heartbeats", len(sent(s, (*batonpb.WorkerMessage).GetHeartbeat)), 3)
		s.send(&batonpb.ServerMessage{Message: &batonpb.ServerMessage_HeartbeatAck{HeartbeatAck: &batonpb.HeartbeatAck{Sequence: 3, LeaseMs: 8_000}}})
		s.equal("started", s.started["a"] != nil, true)
		s.pass(2 * time.Second)
		s.equal("heartbeats", len(sent(s, (*batonpb.WorkerMessage).GetHeartbeat)), 4)
	})
}

func TestJobThatTimesOutWithoutALeaseIsReturned(t *testing.T) {
	play(t, func(s *stage, _ *Config) { s.welcome.LeaseMs, s.grantedLease = 0, 0 }, func(s *stage) {
		s.deliver(job("a"), job("b"))

		s.stop(&batonpb.StopAttempt{JobId: "a", Reason: "timed_out"})
		s.stop(&batonpb.StopAttempt{JobId: "b", Reason: "deadline_exceeded"})

		s.wantOutcomes("a snoozed", "b timed_out deadline_exceeded")
	})
}

func TestHandlerThatEndsRightAfterASuspensionSeesTheExpiry(t *testing.T) {
	play(t, nil, func(s *stage) {
		aborting, outlasting := s.deliver(&batonpb.LeasedJob{JobId: "a", Attempt: 1, Task: "aborting"}), s.deliver(job("b"))

		s.change(func() { s.suspended = testLease })
		s.succeed(aborting, nil)
		s.succeed(outlasting, nil)

		s.wantOutcomes("a lost lease_lost", "b succeeded")
	})
}

func TestHandlersAreAbortedAfterFiveMinutesWithoutAnyAnswer(t *testing.T) {
	play(t, nil, func(s *stage) {
		attempt := s.deliver(job("a"))
		s.change(func() { s.isDown, s.isSilent = true, true })

		s.pass(orphanedAfter - time.Second)
		s.equal("error", attempt.Context().Err(), nil)
		s.pass(2 * time.Second)

		s.equal("lease lost", errors.Is(context.Cause(attempt.Context()), &Stop{Reason: ReasonLeaseLost}), true)
		s.succeed(attempt, nil)
		s.change(func() { s.isDown, s.isSilent = false, false })
		s.pass(reconnectMax)
		s.wantOutcomes("a lost lease_lost")
	})
}

func TestHandlersOutlastAnyOutageOfTheDatabase(t *testing.T) {
	play(t, nil, func(s *stage) {
		attempt := s.deliver(job("a"))
		s.change(func() { s.grantedLease = 0 })

		s.pass(2 * orphanedAfter)

		s.equal("error", attempt.Context().Err(), nil)
		s.succeed(attempt, nil)
		s.wantOutcomes("a succeeded")
	})
}

func withRenewals(renew func(context.Context) *batonpb.RenewLeaseResponse) func(*stage, *Config) {
	return func(s *stage, _ *Config) { s.renew, s.grantedLease = renew, 0 }
}

func TestRenewalsFindTheServerThatAnswersAndKeepItsConnection(t *testing.T) {
	var callCount atomic.Int32
	play(t, withRenewals(func(ctx context.Context) *batonpb.RenewLeaseResponse {
		if callCount.Add(1) <= 5 {
			<-ctx.Done()
			return nil
		}
		return &batonpb.RenewLeaseResponse{LeaseMs: 8_000, HasOtherServers: true}
	}), func(s *stage) {
		attempt := s.deliver(&batonpb.LeasedJob{JobId: "a", Attempt: 1, Task: "aborting"})

		s.pass(time.Minute)

		s.equal("error", attempt.Context().Err(), nil)
		s.equal("dialled and open connections", s.connections(), [2]int{1 + 6, 2})
		s.change(func() { s.grantedLease = testLease })
		s.pass(testLease / 2)
		s.equal("open connections", s.connections()[1], 1)
	})
}

func TestRenewalsDoNotFloodTheOnlyServerDuringAnOutage(t *testing.T) {
	var callCount atomic.Int32
	play(t, withRenewals(func(context.Context) *batonpb.RenewLeaseResponse {
		callCount.Add(1)
		return &batonpb.RenewLeaseResponse{}
	}), func(s *stage) {
		s.deliver(job("a"))
		s.pass(time.Minute)
		callCount.Store(0)

		s.pass(time.Minute)

		// The worker should call RenewLease every 3 to 4 seconds, which is half a lease with jitter.
		if count := callCount.Load(); count < 14 || count > 21 {
			s.Fatalf("%d calls in a minute", count)
		}
		s.equal("dials", s.connections()[0], 2)
	})
}

type blockedLog struct {
	slog.Handler
	unblocked chan struct{}
}

func (blockedLog) Enabled(context.Context, slog.Level) bool { return true }

func (b blockedLog) Handle(context.Context, slog.Record) error {
	<-b.unblocked
	return nil
}

func TestBlockedLoggerCostsNoLease(t *testing.T) {
	var unblocked chan struct{}
	play(t, func(_ *stage, config *Config) {
		unblocked = make(chan struct{})
		config.Logger = slog.New(blockedLog{unblocked: unblocked})
	}, func(s *stage) {
		defer close(unblocked)
		attempt := s.deliver(&batonpb.LeasedJob{JobId: "a", Attempt: 1, Task: "aborting"})
		for range 2 * workerLogLinesMax {
			attempt.Warn("a line")
		}

		s.pass(3 * testLease)
		s.succeed(attempt, nil)

		s.wantOutcomes("a succeeded")
	})
}
