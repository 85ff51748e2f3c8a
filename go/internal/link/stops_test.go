package link

import (
	"strings"
	"testing"
	"time"

	"baton.invalid/baton.git/go/batonpb"
)

func TestOverdueHandlerKeepsItsPermitsForAnHour(t *testing.T) {
	play(t, nil, func(s *stage) {
		s.deliver(job("a"))
		order := &batonpb.StopAttempt{JobId: "a", Reason: "timed_out", GraceMs: 1_000, HoldsPermits: new(true)}

		s.stop(order)
		s.pass(2 * time.Second)
		s.equal("overdue reports", s.countReports((*batonpb.ProgressReport).GetIsOverdue), 1)
		s.cut()
		s.stop(order)
		s.equal("overdue reports", s.countReports((*batonpb.ProgressReport).GetIsOverdue), 2)

		s.pass(overdueTimeMax - time.Minute)
		s.wantOutcomes()
		s.pass(time.Minute)
		s.wantOutcomes("a timed_out timed_out")
	})
}

func TestStaleJobThatRunsAtMostOnceIsReportedAsLost(t *testing.T) {
	play(t, nil, func(s *stage) {
		s.deliver(&batonpb.LeasedJob{JobId: "a", Attempt: 1, IsAtMostOnce: new(true)}, job("b"))

		s.stop(&batonpb.StopAttempt{JobId: "a", Reason: "stale_lease"})
		s.stop(&batonpb.StopAttempt{JobId: "b", Reason: "stale_lease"})

		s.wantOutcomes("a lost lease_lost")
	})
}

func TestHandlerThatHasLostItsAttemptHoldsItsJobBackUntilItEndsOrForAnHour(t *testing.T) {
	play(t, nil, func(s *stage) {
		first := s.deliver(job("a"), job("b"))
		s.stop(&batonpb.StopAttempt{JobId: "a", Reason: "stale_lease"})
		s.stop(&batonpb.StopAttempt{JobId: "b", Reason: "stale_lease"})
		starts := func(id string, attempt int32) bool {
			return s.deliver(&batonpb.LeasedJob{JobId: id, Attempt: attempt}) != nil
		}
		s.equal("stats", s.link.Stats(), Stats{IsConnected: true, AbandonedCount: 2})

		s.equal("starts beside its handler", starts("a", 2), false)
		s.succeed(first, nil)
		s.equal("starts after its handler", starts("a", 3), true)
		s.pass(overdueTimeMax)
		s.equal("starts after an hour", starts("b", 2), true)

		s.wantOutcomes("a snoozed")
		s.equal("stats", s.link.Stats(), Stats{IsConnected: true, RunningCount: 2, AbandonedCount: 1})
	})
}

func TestUploadOfAResultOutlastsTheGracePeriod(t *testing.T) {
	play(t, nil, func(s *stage) {
		attempt := s.deliver(job("a"))
		s.stop(&batonpb.StopAttempt{JobId: "a", Reason: "cancelled", GraceMs: 1_000})
		isTransferring := (*batonpb.ProgressReport).GetIsTransferring

		attempt.Returned()
		attempt.Transfer(func() {
			s.pass(time.Minute)
			s.cut()
			s.equal("error", attempt.Lifetime().Err(), nil)
		})
		s.succeed(attempt, nil)

		s.wantOutcomes("a succeeded")
		s.equal("reports of the transfer, one for each stream", s.countReports(isTransferring), 2)
	})
}

func TestDrainWaitsForAServerThatRestarts(t *testing.T) {
	play(t, nil, func(s *stage) {
		attempt := s.deliver(job("a"))
		s.change(func() { s.isDown = true })
		s.cut()
		s.link.Drain()
		s.succeed(attempt, nil)

		s.pass(orphanedAfter - time.Minute)
		s.change(func() { s.isDown = false })
		s.pass(reconnectMax)

		s.wantOutcomes("a succeeded")
		s.equal("ended", s.hasEnded(), true)
		s.equal("error", s.err, nil)
	})
}

func TestDrainWithoutAServerEndsAndNamesTheLostResults(t *testing.T) {
	play(t, nil, func(s *stage) {
		attempt := s.deliver(job("a"))
		s.change(func() { s.isDown = true })
		s.cut()
		s.succeed(attempt, nil)

		s.link.Drain()
		s.pass(orphanedAfter)

		s.equal("ended", s.hasEnded(), true)
		s.equal("names them", strings.Contains(s.err.Error(), "no server has acknowledged"), true)
	})
}

func TestDrainBeforeTheWelcomeReturnsTheJobsThatFollowIt(t *testing.T) {
	var welcome *batonpb.Welcome
	play(t, func(s *stage, _ *Config) { welcome, s.welcome, s.isSilent = s.welcome, nil, true }, func(s *stage) {
		s.link.Drain()
		s.pass(time.Second)

		s.send(&batonpb.ServerMessage{Message: &batonpb.ServerMessage_Welcome{Welcome: welcome}})
		s.deliver(job("a"))

		s.wantOutcomes("a snoozed")
	})
}

func TestShutdownIsForcedAfterItsTimeout(t *testing.T) {
	play(t, func(_ *stage, config *Config) { config.ShutdownTimeout = time.Minute }, func(s *stage) {
		quick := s.deliver(job("a"), job("b"))
		s.link.Drain()
		s.pass(time.Minute - time.Second)
		s.equal("error", quick.Context().Err(), nil)

		<-quick.Context().Done()
		s.succeed(quick, nil)
		<-s.ended

		s.wantOutcomes("a succeeded", "b lost worker_stopped")
		s.equal("error", s.err, nil)
	})
}

func TestWorkerWithARefusedSubscriptionReturnsItsJobsAndStops(t *testing.T) {
	play(t, func(s *stage, _ *Config) {
		refusal := &batonpb.DeclarationRefusal{Kind: "subscription", Code: "invalid_argument", Message: "bad filter"}
		s.welcome.Registration, s.isSilent = &batonpb.Registration{Refusals: []*batonpb.DeclarationRefusal{refusal}}, true
	}, func(s *stage) {
		s.deliver(job("a"))
		<-s.ended

		s.wantOutcomes("a snoozed")
		s.equal("names the cause", strings.Contains(s.err.Error(), "bad filter"), true)
	})
}

func TestDeclarationsAreSentAgainAfterAnOutage(t *testing.T) {
	play(t, func(s *stage, _ *Config) {
		s.welcome.Registration = &batonpb.Registration{Refusals: []*batonpb.DeclarationRefusal{{Kind: "subscription", Code: "unavailable"}}}
	}, func(s *stage) {
		s.change(func() { s.welcome = &batonpb.Welcome{LeaseMs: 8_000, MessageBytesMax: testMessageBytesMax} })

		<-s.link.Ready()

		s.equal("hellos", len(sent(s, (*batonpb.WorkerMessage).GetHello)), 2)
	})
}
