package link

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
)

// finishJobs delivers and finishes jobs one by one, and returns how many have started.
func (s *stage) finishJobs(count int, result []byte) int {
	for index := range count {
		attempt := s.deliver(job(strconv.Itoa(index)))
		if attempt == nil {
			return index
		}
		s.succeed(attempt, result)
	}
	return count
}

func TestNoJobStartsWhileTooManyOutcomesAreUnacknowledged(t *testing.T) {
	for want, result := range map[int][]byte{outcomesHeldMax: nil, 64: make([]byte, 1<<20)} {
		play(t, func(s *stage, _ *Config) { s.holdsAcks = true }, func(s *stage) {
			s.equal("started jobs", s.finishJobs(2*want, result), want)
			s.equal("messages", len(sent(s, (*batonpb.WorkerMessage).GetOutcomes)), outcomeMessagesMax)

			s.change(func() { s.holdsAcks = false })
			s.send(&batonpb.ServerMessage{Message: &batonpb.ServerMessage_OutcomesAck{OutcomesAck: &batonpb.OutcomesAck{Sequence: 48, EarlierCount: new(int32(47))}}})

			s.equal("started after the acknowledgement", s.started[strconv.Itoa(want)] != nil, true)
			count := 0
			for _, message := range sent(s, (*batonpb.WorkerMessage).GetOutcomes) {
				count += len(message.Outcomes)
				s.equal("within bounds", len(message.Outcomes) <= messageItemsMax && proto.Size(message) <= testMessageBytesMax, true)
			}
			s.equal("outcomes", count, want)
		})
	}
}

func TestEachBrokenStreamHalvesTheUnacknowledgedBytes(t *testing.T) {
	play(t, func(s *stage, _ *Config) { s.holdsAcks = true }, func(s *stage) {
		s.finishJobs(16, make([]byte, 100_000))
		var counts []int

		for range 4 {
			s.change(func() { s.received = nil })
			s.cut()
			counts = append(counts, len(sent(s, (*batonpb.WorkerMessage).GetOutcomes)[0].Outcomes))
		}

		s.equal("outcomes on each stream", counts, []int{8, 4, 2, 1})
	})
}

func TestNoisyHandlerCostsAnotherNeitherLinesNorItsOutcome(t *testing.T) {
	play(t, nil, func(s *stage) {
		noisy, quiet := s.deliver(job("noisy")), s.deliver(job("quiet"))
		reading := make(chan struct{})
		s.change(func() { s.reading = reading })
		noisy.Progress(nil)
		synctest.Wait()
		flood := func() {
			for range 2 * logLinesWaitingMax {
				noisy.Log(time.Now(), "info", "noise", nil)
			}
		}

		flood()
		quiet.Log(time.Now(), "info", "signal", nil)
		s.succeed(quiet, nil)
		for len(sent(s, (*batonpb.WorkerMessage).GetOutcomes)) == 0 {
			reading <- struct{}{}
			noisy.Log(time.Now(), "info", "noise", nil)
		}

		var lines []string
		for _, batch := range sent(s, (*batonpb.WorkerMessage).GetLogs) {
			for _, entry := range batch.Entries {
				lines = append(lines, entry.Message)
			}
		}
		close(reading)
		s.equal("place of the quiet line", slices.Index(lines, "signal"), logLinesWaitingMax/2+1)
		var dropped int
		_, err := fmt.Sscanf(lines[logLinesWaitingMax/2], "log lines are missing here: the worker could not send %d", &dropped)
		s.equal("counts the dropped lines", err == nil && dropped >= 3*logLinesWaitingMax/2, true)
	})
}

func TestOnlyTheLatestProgressIsSentAndPrecedesTheOutcome(t *testing.T) {
	play(t, nil, func(s *stage) {
		attempt := s.deliver(job("a"))

		for step := range 1_000 {
			attempt.Progress([]byte(strconv.Itoa(step)))
			s.pass(time.Millisecond)
		}
		attempt.Progress(nil)
		s.succeed(attempt, nil)

		reports := sent(s, (*batonpb.WorkerMessage).GetProgress)
		s.equal("about ten messages", len(reports) >= 8 && len(reports) <= 12, true)
		s.equal("has the last value", s.countReports(func(report *batonpb.ProgressReport) bool { return string(report.Value) == "999" }), 1)
		s.equal("outcome is last", s.received[len(s.received)-1].GetOutcomes() != nil, true)
	})
}

func TestWriterWaitsForASlowServerAndGivesUpWithItsAttempt(t *testing.T) {
	play(t, nil, func(s *stage) {
		attempt := s.deliver(job("a"))
		count, ended := 0, make(chan error)
		go func() {
			for ; ; count++ {
				if err := attempt.WriteChunk(context.Background(), "out", make([]byte, 200_000)); err != nil {
					ended <- err
					return
				}
			}
		}()

		s.equal("appends", len(sent(s, (*batonpb.WorkerMessage).GetStreamAppends)), 1)
		s.equal("accepted chunks are bounded", count <= 4, true)
		s.stop(&batonpb.StopAttempt{JobId: "a", Reason: "stale_lease"})

		s.equal("error", <-ended, error(errStaleWriter))
	})
}

func TestJobWithSeveralSlotsIsNotOvertaken(t *testing.T) {
	play(t, func(_ *stage, config *Config) { config.Hello.Prefetch = 3 }, func(s *stage) {
		first := s.deliver(job("first"), &batonpb.LeasedJob{JobId: "large", Attempt: 1, Slots: 2}, job("last"))
		s.equal("started", len(s.started), 1)

		s.succeed(first, nil)

		s.equal("the large one has started alone", s.started["large"] != nil && s.started["last"] == nil, true)
	})
}
