package baton_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
)

// workerSite is a namespace of its own on the real server, with one worker.
type workerSite struct {
	*testing.T
	ctx       context.Context
	namespace string
	client    *baton.Client
	worker    *baton.Worker
	// drain cancels the context of Run, and ended waits for Run's result.
	drain context.CancelFunc
	ended func() error

	mutex sync.Mutex
	log   bytes.Buffer
}

type runContextKey struct{}

func newWorkerSite(t *testing.T) *workerSite {
	t.Parallel()
	namespace := uniqueName()
	return &workerSite{T: t, ctx: testContext(t), namespace: namespace, client: newClientWith(t, baton.Config{Namespace: namespace})}
}

func (s *workerSite) Write(line []byte) (int, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.log.Write(line)
}

// wholeLog shuts the worker down, which flushes its log.
func (s *workerSite) wholeLog() string {
	s.drain()
	noError(s.T, s.ended())
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.log.String()
}

// start returns when the worker is ready, or has ended.
func (s *workerSite) start(options baton.WorkerOptions, declarations ...baton.Declaration) {
	options.Logger = slog.New(slog.NewTextHandler(s, nil))
	worker, err := baton.NewWorker(s.client, options, declarations...)
	noError(s.T, err)
	ctx, drain := context.WithCancel(context.WithValue(s.ctx, runContextKey{}, "kept"))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = worker.Run(ctx)
	}()
	s.worker, s.drain, s.ended = worker, drain, func() error { <-ended; return err }
	s.Cleanup(func() {
		worker.Stop()
		<-ended
	})
	select {
	case <-worker.Ready():
	case <-ended:
	}
}

func (s *workerSite) get(path string) map[string]any { return rest(s.T, s.namespace, "GET", path, "") }

// wantAttempts compares the outcomes that the server has stored, each with the code of its error.
func (s *workerSite) wantAttempts(jobID string, want ...string) {
	s.Helper()
	var got []string
	for _, item := range storedItems(s.T, s.namespace, "/jobs/"+jobID+"/attempts") {
		attempt := item.(map[string]any)
		text := fmt.Sprint(attempt["outcome"])
		if failure, hasFailed := attempt["error"].(map[string]any); hasFailed {
			text += fmt.Sprint(" ", failure["code"])
		}
		got = append(got, text)
	}
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		s.Fatalf("want the attempts %q, got %q", want, got)
	}
}

func submit[In, Out any](s *workerSite, task *baton.Task[In, Out], input In, options ...baton.JobOption) *baton.JobHandle[Out] {
	s.Helper()
	job, err := task.Enqueue(s.ctx, s.client, input, options...)
	noError(s.T, err)
	return job
}

func resultOf[Out any](s *workerSite, job *baton.JobHandle[Out]) Out {
	s.Helper()
	result, err := job.Result(s.ctx)
	noError(s.T, err)
	return result
}

func failureOf[Out any](s *workerSite, job *baton.JobHandle[Out]) *baton.JobError {
	s.Helper()
	if err := job.Wait(s.ctx); !errors.Is(err, baton.ErrJobFailed) {
		s.Fatalf("want a failed job, got %v", err)
	}
	status, err := job.Status(s.ctx)
	noError(s.T, err)
	return status.Error
}

var quickRetry = baton.WithRetry(baton.RetryPolicy{Strategy: baton.RetryFixed, Base: time.Millisecond})

// After riverqueue/river#400, where the end of that context also ended the reporting of results.
func TestCancelledRunContextLetsHandlersFinishEvenIfTheClientIsClosed(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[int, string]("finish")
	started, released := make(chan context.Context), make(chan struct{})
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(ctx context.Context, job *baton.Job[int]) (string, error) {
		started <- ctx
		<-released
		return ctx.Value(runContextKey{}).(string) + strings.Repeat("x", job.Input), ctx.Err()
	}))
	job := submit(s, task, 2_000_000)
	handlerContext := <-started

	s.drain()
	noError(t, s.client.Close())
	close(released)

	noError(t, s.ended())
	result := resultOf(s, task.Job(newClientWith(t, baton.Config{Namespace: s.namespace}), job.ID))
	wantJSON(t, []any{result[:5], len(result)}, `["keptx", 2000004]`)
	// After pachyderm/pachyderm#1755: goroutines that a handler has left behind must learn of its end.
	wantError(t, handlerContext.Err(), context.Canceled, "")
}

// After riverqueue/river#78 and #549, where a forced stop waited for such a handler, or panicked after a cancelled context.
func TestStopAbandonsAHandlerThatIgnoresItsContext(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[any, int]("hang")
	started := make(chan context.Context)
	hang := baton.Handle(task, func(ctx context.Context, job *baton.Job[any]) (int, error) {
		if job.Attempt == 1 {
			started <- ctx
			<-t.Context().Done()
		}
		return job.FailureCount, nil
	})
	s.start(baton.WorkerOptions{}, hang)
	job := submit(s, task, nil)
	handlerContext := <-started

	s.drain()
	s.worker.Stop()
	s.worker.Stop()

	noError(t, s.ended())
	wantError(t, context.Cause(handlerContext), baton.ErrStopShutdown, "")
	wantJSON(t, s.worker.Stats().AbandonedCount, "1")
	wantError(t, s.worker.Run(s.ctx), baton.ErrInvalidArgument, "only once")
	s.start(baton.WorkerOptions{}, hang)
	wantJSON(t, resultOf(s, job), "0")
	s.wantAttempts(job.ID, "lost worker_stopped", "succeeded")
}

// After hibiken/asynq#775.
func TestHandlerCanShutItsWorkerDown(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[any, string]("last")
	isStarted := make(chan struct{})
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(context.Context, *baton.Job[any]) (string, error) {
		<-isStarted
		s.worker.Stop()
		return "done", nil
	}))
	close(isStarted)

	job := submit(s, task, nil)

	noError(t, s.ended())
	wantJSON(t, resultOf(s, job), `"done"`)
}

func TestRunNamesWhyItWasNeverConnected(t *testing.T) {
	s := newWorkerSite(t)
	idle := baton.Handle(baton.NewTask[any, any]("idle"), func(context.Context, *baton.Job[any]) (any, error) { return nil, nil })

	s.start(baton.WorkerOptions{Slots: 20_000}, idle)
	wantError(t, s.ended(), baton.ErrInvalidArgument, "slots")

	s.client = newClientWith(t, baton.Config{APIKey: "a-wrong-key"})
	s.start(baton.WorkerOptions{}, idle)
	wantError(t, s.ended(), baton.ErrUnauthenticated, "")

	var cancel context.CancelFunc
	s.ctx, cancel = context.WithCancel(s.ctx)
	cancel()
	s.client = newClientWith(t, baton.Config{Token: func(ctx context.Context) (string, error) { return "", errors.New("no token yet") }})
	s.start(baton.WorkerOptions{}, idle)
	wantError(t, s.ended(), context.Canceled, "before it was connected")
}

func TestNewWorkerRefusesBadDeclarations(t *testing.T) {
	client, err := baton.NewClient(baton.Config{})
	noError(t, err)
	defer client.Close()
	run := func(context.Context, *baton.Job[any]) (any, error) { return nil, nil }
	hook := func(context.Context, *baton.Job[baton.Failure[any]]) error { return nil }
	task := baton.NewTask[any, any]("task")
	handled, hourly := baton.Handle(task, run), baton.ScheduleRule{Every: time.Hour}

	for words, declarations := range map[string][]baton.Declaration{
		"at least one":         nil,
		"is empty":             {{}},
		"got nil":              {baton.Handle(task, nil)},
		"two handlers":         {handled, handled},
		"with NewTask":         {baton.Handle(baton.TaskNamed[any, any]("theirs"), run)},
		"durable functions":    {baton.Handle(baton.NewTask[any, any]("function:order"), run)},
		"with HandleFailure":   {baton.Handle(baton.NewTask[any, any]("on-failure:task"), run)},
		"must also handle":     {baton.HandleFailure(task, hook)},
		"valid UTF-8":          {baton.Handle(baton.NewTask[any, any]("\xff"), run)},
		"WithSlots":            {baton.Handle(baton.NewTask[any, any]("task", baton.WithSlots(0)), run)},
		"either Cron or Every": {handled, baton.Schedule(task, baton.ScheduleRule{}, nil)},
		"two schedules":        {handled, baton.Schedule(task, hourly, nil), baton.Schedule(task, hourly, nil)},
		"is a template":        {handled, baton.Schedule(task, hourly, any(baton.Secret("key")))},
	} {
		_, err := baton.NewWorker(client, baton.WorkerOptions{}, declarations...)

		wantError(t, err, baton.ErrInvalidArgument, words)
	}
	_, err = baton.NewWorker(client, baton.WorkerOptions{Prune: true}, handled)
	wantError(t, err, baton.ErrInvalidArgument, "needs a Source")
}
