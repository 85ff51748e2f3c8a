package baton_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
)

func TestSchedulesAndSubscriptionsStartJobsUntilTheyArePruned(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[string, any]("note")
	inputs := make(chan string, 1_000)
	handled := baton.Handle(task, func(_ context.Context, job *baton.Job[string]) (any, error) {
		inputs <- job.Queue + " " + job.Input
		return nil, nil
	})
	s.start(baton.WorkerOptions{Source: "shop", Version: "1"}, handled,
		baton.Schedule(task, baton.ScheduleRule{Every: time.Second}, "${tick.nominalTime}", baton.WithQueue("ticks")),
		baton.Subscribe(task, baton.Subscription{Event: "paid", Filter: "payload.cents > 0", Input: "${payload.order}"}))

	for cents, order := range []string{"free", "paid"} {
		event, err := s.client.Emit(s.ctx, baton.Event{Name: "paid", Payload: map[string]any{"order": order, "cents": cents}})
		noError(t, err)
		wantJSON(t, event.SubscriberCount, fmt.Sprint(cents))
	}

	for hasTick, hasEvent := false, false; !hasTick || !hasEvent; {
		input := <-inputs
		_, err := time.Parse("ticks "+time.RFC3339, input)
		hasTick, hasEvent = hasTick || err == nil, hasEvent || input == "default paid"
	}
	s.wholeLog()
	s.start(baton.WorkerOptions{Source: "shop", Version: "2", Prune: true}, handled)
	event, err := s.client.Emit(s.ctx, baton.Event{Name: "paid", Payload: map[string]any{"order": "late", "cents": 1}})
	noError(t, err)
	wantJSON(t, event.SubscriberCount, "0")
}

func TestRefusedScheduleOrSubscriptionStopsTheWorker(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[any, int]("one")
	handled := baton.Handle(task, func(context.Context, *baton.Job[any]) (int, error) { return 1, nil })

	s.start(baton.WorkerOptions{}, handled, baton.Schedule(task, baton.ScheduleRule{Cron: "61 * * * *"}, nil))

	wantError(t, s.ended(), baton.ErrInvalidArgument, "refused the schedule")
	s.start(baton.WorkerOptions{}, handled, baton.Subscribe(task, baton.Subscription{Event: "paid", Filter: "payload.cents >"}))
	wantError(t, s.ended(), baton.ErrInvalidArgument, "refused the subscription")
}

func TestFailureHookGetsTheDeadJobEvenWithAnInvalidInput(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[int64, any]("charge", anyInput)
	failures := make(chan baton.Failure[int64])
	s.start(baton.WorkerOptions{},
		baton.HandleFailure(task, func(_ context.Context, job *baton.Job[baton.Failure[int64]]) error {
			failures <- job.Input
			return nil
		}),
		baton.Handle(task, func(context.Context, *baton.Job[int64]) (any, error) { return nil, baton.Fatal(errors.New("declined")) }))

	job := submit(s, task, 1<<53+1)
	failure := <-failures
	wantJSON(t, []any{failure.JobID == job.ID, failure.Code, failure.Message, failure.Input}, `[true, "Fatal", "declined", 9007199254740993]`)

	submit(s, baton.TaskNamed[string, any]("charge"), "many")
	failure = <-failures
	wantJSON(t, []any{failure.Code, failure.InputErr != nil, failure.RawInput}, `["invalid_input", true, "many"]`)
}

func TestFailureHookRunsIfCheckingTheInputPanics(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[*checkedOrder, *checkedOrder]("charge")
	failures := make(chan baton.Failure[*checkedOrder], 1)
	s.start(baton.WorkerOptions{}, baton.Handle(task, echoInput),
		baton.HandleFailure(task, func(_ context.Context, job *baton.Job[baton.Failure[*checkedOrder]]) error {
			failures <- job.Input
			return nil
		}))

	submit(s, task, nil)

	select {
	case failure := <-failures:
		wantJSON(t, []any{failure.Code, strings.HasPrefix(fmt.Sprint(failure.InputErr), "panic: "), failure.Input}, `["invalid_input", true, null]`)
	case <-s.ctx.Done():
		t.Fatal("the hook has not run")
	}
}

func TestOverdueHandlerStillCountsForItsLimit(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[bool, bool]("exclusive", baton.WithLimit(baton.Limit{Count: 1}))
	var isRunning atomic.Bool
	started := make(chan struct{})
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(ctx context.Context, job *baton.Job[bool]) (bool, error) {
		overlaps := isRunning.Swap(true)
		defer isRunning.Store(false)
		if job.Input {
			close(started)
			<-ctx.Done()
			// Without the worker's report, the server would end the attempt 2 seconds after the grace period.
			time.Sleep(3 * time.Second)
		}
		return overlaps, nil
	}))
	slow := submit(s, task, true, baton.WithCancelGrace(100*time.Millisecond))
	<-started
	next := submit(s, task, false)

	noError(t, slow.Cancel(s.ctx, "test"))

	wantJSON(t, resultOf(s, next), "false")
	s.wantAttempts(slow.ID, "succeeded")
}

func TestManyShortJobsRunOnceEachWithinTheSlots(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[int, int]("count")
	var runningCount, startCount atomic.Int32
	s.start(baton.WorkerOptions{Slots: 3}, baton.Handle(task, func(_ context.Context, job *baton.Job[int]) (int, error) {
		startCount.Add(1)
		defer runningCount.Add(-1)
		if runningCount.Add(1) > 3 {
			return 0, baton.Fatal(errors.New("too many handlers"))
		}
		return job.Input, nil
	}))
	inputs := make([]int, 500)
	for index := range inputs {
		inputs[index] = index
	}

	jobs, err := task.EnqueueMany(s.ctx, s.client, inputs)

	noError(t, err)
	for index, job := range jobs {
		wantJSON(t, resultOf(s, job), fmt.Sprint(index))
	}
	wantJSON(t, startCount.Load(), "500")
}

func TestAShareDecidesWhichVersionGetsNewJobs(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[string, any]("probe")
	versions := make(chan string, 100)
	for _, version := range []string{"1", "2"} {
		s.start(baton.WorkerOptions{Source: "shop", Version: version},
			baton.Handle(task, func(context.Context, *baton.Job[string]) (any, error) {
				versions <- version
				return nil, nil
			}))
	}

	for percent, want := range map[int]string{0: "1", 100: "2"} {
		rest(t, s.namespace, "PUT", "/shares/shop/2", fmt.Sprintf(`{"percent": %d}`, percent))
		for range 20 {
			rest(t, s.namespace, "POST", "/jobs", `{"task": "probe", "input": ""}`)
			wantJSON(t, <-versions, `"`+want+`"`)
		}
	}
}
