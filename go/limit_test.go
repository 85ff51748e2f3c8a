package baton_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/batontest"
)

func TestBreakerKeepsTheAttemptsOfAJobThroughAnOutage(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[int, int]("call", baton.WithLimit(baton.Limit{Breaker: &baton.Breaker{Failures: 1, Probe: time.Millisecond, ProbeMax: time.Millisecond}}))
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(_ context.Context, job *baton.Job[int]) (int, error) {
		if job.Attempt <= job.MaxAttempts {
			return 0, errors.New("503")
		}
		return job.FailureCount, nil
	}))

	wantJSON(t, resultOf(s, submit(s, task, 0, quickRetry)), "0")
}

func TestReportedUsageRefundsAnEstimate(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[int, int]("ask", baton.WithLimit(baton.Limit{Rate: baton.Rate{Count: 10_000_000, Per: time.Hour}, Permits: "9000000"}))
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(_ context.Context, job *baton.Job[int]) (int, error) {
		return job.Input, job.ReportUsage(1)
	}))
	resultOf(s, submit(s, task, 1))

	wantJSON(t, resultOf(s, submit(s, task, 2)), "2")
}

func TestRateLimitedByStopsOnlyTheNamedLimit(t *testing.T) {
	s, rate := newWorkerSite(t), baton.Rate{Count: 1000, Per: time.Second}
	task := baton.NewTask[string, string]("ask",
		baton.WithLimit(baton.Limit{Name: "call", Key: "${input}", Count: 1}),
		baton.WithLimit(baton.Limit{Name: "shared", Key: "${input == null}", Rate: rate}))
	refused := make(chan struct{})
	s.start(baton.WorkerOptions{Slots: 1}, baton.Handle(task, func(_ context.Context, job *baton.Job[string]) (string, error) {
		if job.Input == "a" {
			close(refused)
			return "", baton.RateLimitedBy("call", time.Hour)
		}
		return job.Input, nil
	}))
	submit(s, task, "a")
	<-refused

	// Without the name, the rate that both jobs share would be stopped, and with it the second job or the third.
	wantJSON(t, []string{resultOf(s, submit(s, task, "b")), resultOf(s, submit(s, task, "c"))}, `["b","c"]`)
}

func TestJobOfATestAddsUpItsUsage(t *testing.T) {
	job := batontest.NewJob(t, 0)

	noError(t, errors.Join(job.ReportUsage(2), job.ReportUsage(3), job.ReportUsageOf("output", 7)))

	wantJSON(t, job.Calls().Usage, `{"":5,"output":7}`)
	if err := job.ReportUsage(-1); err == nil || !strings.Contains(err.Error(), "0 or more") {
		t.Errorf("a negative usage gave %v", err)
	}
}
