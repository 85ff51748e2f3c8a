package baton_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
)

type brokenError struct{ text string }

func (e *brokenError) Error() string { return e.text }

// endlessPanic panics with itself whenever it is printed.
type endlessPanic struct{}

func (p endlessPanic) Error() string { panic(p) }

type panickingResult struct{}

func (panickingResult) MarshalJSON() ([]byte, error) { panic("cannot encode") }

func TestEachEndOfAHandlerHasItsOutcome(t *testing.T) {
	s := newWorkerSite(t)
	returning := func(result any, err error) func() (any, error) { return func() (any, error) { return result, err } }
	cases := map[string]struct {
		first    func() (any, error)
		attempts string
	}{
		"error":           {returning(1, errors.New("boom")), "retry Error,succeeded"},
		"coded error":     {returning(1, fmt.Errorf("%w: later", baton.Code("busy"))), "retry busy,succeeded"},
		"wrapped fatal":   {returning(1, fmt.Errorf("charge: %w", baton.Fatal(errors.New("no")))), "failed Fatal"},
		"fatal nil":       {returning(1, baton.Fatal(nil)), "failed Fatal"},
		"negative delay":  {returning(1, baton.RetryAfter(-time.Hour, nil)), "retry RetryAfter,succeeded"},
		"snooze":          {returning(1, baton.Snooze(time.Millisecond)), "snoozed,succeeded"},
		"cancel":          {returning(1, baton.CancelJob(nil)), "cancelled cancelled"},
		"own context":     {returning(1, context.Canceled), "retry Error,succeeded"},
		"nil pointer":     {returning(1, (*brokenError)(nil)), "retry panic,succeeded"},
		"panic":           {func() (any, error) { panic("boom") }, "retry panic,succeeded"},
		"panic with nil":  {func() (any, error) { panic(nil) }, "retry panic,succeeded"},
		"endless panic":   {func() (any, error) { panic(endlessPanic{}) }, "retry panic,succeeded"},
		"Goexit":          {func() (any, error) { runtime.Goexit(); return 1, nil }, "retry panic,succeeded"},
		"NaN":             {returning(math.NaN(), nil), "failed invalid_result"},
		"binary string":   {returning("\xff", nil), "failed invalid_result"},
		"panic in result": {returning(panickingResult{}, nil), "failed invalid_result"},
		// After apache/beam#37110, where such a text could not be sent.
		"binary error": {returning(1, errors.New("\x00\xff"+strings.Repeat("é", 100_000))), "retry Error,succeeded"},
	}
	task := baton.NewTask[string, any]("end", quickRetry)
	s.start(baton.WorkerOptions{Slots: 1}, baton.Handle(task, func(_ context.Context, job *baton.Job[string]) (any, error) {
		if job.Attempt > 1 {
			return nil, nil
		}
		return cases[job.Input].first()
	}))

	for name, one := range cases {
		job := submit(s, task, name)

		t.Log(name, job.Wait(s.ctx) == nil)
		s.wantAttempts(job.ID, strings.Split(one.attempts, ",")...)
	}
	wantJSON(t, strings.Contains(s.wholeLog(), "reconnecting"), "false")
}

func TestPanicOfAJobThatRunsAtMostOnceLeavesItInDoubt(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[[]int, int]("index", baton.WithAtMostOnce())
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(_ context.Context, job *baton.Job[[]int]) (int, error) { return job.Input[7], nil }))

	job := submit(s, task, nil)

	wantJSON(t, failureOf(s, job).Code, `"in_doubt"`)
	attempts := fmt.Sprint(storedItems(t, s.namespace, "/jobs/"+job.ID+"/attempts"))
	wantJSON(t, []bool{strings.Contains(attempts, "index out of range"), strings.Contains(attempts, "job_errors_test.go")}, "[true, true]")
}

func TestContextSaysWhyAHandlerMustStop(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[any, any]("obey", baton.WithMaxAttempts(1))
	started, causes := make(chan struct{}, 1), make(chan error, 1)
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(ctx context.Context, _ *baton.Job[any]) (any, error) {
		started <- struct{}{}
		<-ctx.Done()
		causes <- context.Cause(ctx)
		return nil, ctx.Err()
	}))

	for attempt, option := range map[string]baton.JobOption{
		"timed_out timed_out":           baton.WithAttemptTimeout(time.Second),
		"timed_out heartbeat_timed_out": baton.WithHeartbeatTimeout(time.Second),
		"cancelled cancelled":           baton.WithPriority(0),
	} {
		job := submit(s, task, nil, option)
		<-started
		want, other := baton.ErrStopTimedOut, baton.ErrStopCancelled
		if strings.HasPrefix(attempt, "cancelled") {
			want, other = other, want
			noError(t, job.Cancel(s.ctx, "test"))
		}

		cause := <-causes

		wantJSON(t, []bool{errors.Is(cause, want), errors.Is(cause, other)}, "[true, false]")
		failureOf(s, job)
		s.wantAttempts(job.ID, attempt)
	}
}

// After riverqueue/river#1097 and Tencent/WeKnora#3462, where such handlers took their slots for ever.
func TestHandlerThatIgnoresItsTimeoutLosesItsSlot(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[any, int]("hang", quickRetry, baton.WithAttemptTimeout(time.Second), baton.WithCancelGrace(time.Millisecond))
	s.start(baton.WorkerOptions{Slots: 1}, baton.Handle(task, func(_ context.Context, job *baton.Job[any]) (int, error) {
		if job.Attempt == 1 {
			<-t.Context().Done()
		}
		return job.Attempt, nil
	}))

	job := submit(s, task, nil)

	wantJSON(t, resultOf(s, job), "2")
	wantJSON(t, s.worker.Stats().AbandonedCount, "1")
}

func TestMiddlewareWrapsHandlersAndCannotInventASuccess(t *testing.T) {
	s := newWorkerSite(t)
	type pathKey struct{}
	layer := func(name string) baton.Middleware {
		return func(ctx context.Context, job *baton.JobInfo, next func(context.Context) error) error {
			path, _ := ctx.Value(pathKey{}).(string)
			if job.Priority == 0 {
				_ = next(context.WithValue(ctx, pathKey{}, path+name))
			}
			return nil
		}
	}
	task := baton.NewTask[bool, any]("wrapped", baton.WithMaxAttempts(1))
	s.start(baton.WorkerOptions{Middleware: []baton.Middleware{layer("outer "), layer("inner")}},
		baton.Handle(task, func(ctx context.Context, job *baton.Job[bool]) (any, error) {
			if job.Input {
				return nil, errors.New("boom")
			}
			return ctx.Value(pathKey{}), nil
		}))

	wantJSON(t, resultOf(s, submit(s, task, false)), `"outer inner"`)
	wantJSON(t, failureOf(s, submit(s, task, true)).Message, `"boom"`)
	wantJSON(t, strings.Contains(failureOf(s, submit(s, task, false, baton.WithPriority(1))).Message, "a middleware has returned nil"), "true")
}

func TestPredicatesTellWhatAnErrorDoesToItsJob(t *testing.T) {
	for err, want := range map[error]string{
		nil:                                    "[false false false false false] 0s",
		errors.New("boom"):                     "[false false false false false] 0s",
		baton.Fatal(baton.Snooze(time.Second)): "[true false false false false] 0s",
		baton.RetryAfter(time.Second, nil):     "[false true false false false] 1s",
		fmt.Errorf("wrapped: %w", baton.Snooze(time.Minute)): "[false false true false false] 1m0s",
		baton.RateLimited(time.Second):                       "[false false true true false] 1s",
		baton.CancelJob(nil):                                 "[false false false false true] 0s",
	} {
		answers := []bool{baton.IsFatal(err), baton.IsRetryAfter(err), baton.IsSnooze(err), baton.IsRateLimited(err), baton.IsCancelJob(err)}
		if got := fmt.Sprint(answers, " ", baton.DelayOf(err)); got != want {
			t.Errorf("%v: want %s, got %s", err, want, got)
		}
	}
}
