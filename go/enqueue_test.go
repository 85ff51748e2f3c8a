package baton_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
)

func TestResultReturnsWhatATypeScriptWorkerReturned(t *testing.T) {
	type order struct {
		ID    int      `json:"id"`
		Items []string `json:"items"`
	}
	ctx, client, echo := testContext(t), newClientWith(t, baton.Config{}), baton.TaskNamed[order, order]("echo")

	job, err := echo.Enqueue(ctx, client, order{7, []string{"<tea>", "Łódź"}})
	noError(t, err)
	result, err := echo.Job(client, job.ID).Result(ctx)

	noError(t, err)
	wantJSON(t, result, `{"id":7,"items":["<tea>","Łódź"]}`)
	_, err = baton.TaskNamed[order, int]("echo").Job(client, job.ID).Result(ctx)
	wantError(t, err, baton.ErrInvalidResult, "does not fit the type int")
}

func TestResultOfADeadJobHasItsError(t *testing.T) {
	ctx, client := testContext(t), newClientWith(t, baton.Config{})
	job, err := baton.TaskNamed[any, any]("fail").Enqueue(ctx, client, nil)
	noError(t, err)

	_, err = job.Result(ctx)

	wantError(t, err, baton.ErrJobFailed, "the card was declined")
	if failed, _ := errors.AsType[*baton.FailedError](err); failed.ID != job.ID || failed.State != baton.StateDead || failed.Reason.Message != "the card was declined" {
		t.Fatalf("got %+v", failed)
	}
	wantError(t, job.Cancel(ctx, ""), baton.ErrJobFinished, "")
}

func TestCancelEndsAJobAndCanBeRepeated(t *testing.T) {
	ctx, client := testContext(t), newClientWith(t, baton.Config{})
	job, err := baton.TaskNamed[any, any]("hold").Enqueue(ctx, client, nil)
	noError(t, err)

	noError(t, job.Cancel(ctx, "ordered twice"))

	wantError(t, job.Wait(ctx), baton.ErrJobFailed, "cancelled: ordered twice")
	noError(t, job.Cancel(ctx, "again"))
}

func TestAJobWithoutAWorkerSaysWhyItWaits(t *testing.T) {
	ctx, client := testContext(t), newClient(t)
	job, err := baton.NewTask[any, any]("lonely").Enqueue(ctx, client, nil)
	noError(t, err)
	brief, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()

	_, err = job.Result(brief)

	wantError(t, err, context.DeadlineExceeded, "goes on")
	status, err := job.Status(ctx)
	noError(t, err)
	if job.Warning == "" || status.State != baton.StateQueued || len(status.WaitReasons) == 0 || !status.StartedAt.IsZero() {
		t.Fatalf("got %q and %+v", job.Warning, status)
	}
}

func TestATaskLeavesItsRetriesAndTimeoutToTheConfigurationOfTheServer(t *testing.T) {
	ctx, namespace := testContext(t), uniqueName()
	client := newClientWith(t, baton.Config{Namespace: namespace})

	_, err := baton.NewTask[int, int]("charge").Enqueue(ctx, client, 1)

	noError(t, err)
	stored := rest(t, namespace, "GET", "/tasks/charge", "")
	wantJSON(t, []any{stored["maxAttempts"], stored["retry"], stored["attemptTimeoutMs"]}, `[null,null,null]`)
}

func TestAClientDefinesItsOwnTasksButNoOthers(t *testing.T) {
	ctx, namespace := testContext(t), uniqueName()
	client := newClientWith(t, baton.Config{Namespace: namespace})
	task := baton.NewTask[int, int]("charge", baton.WithQueue("payments"), baton.WithAtMostOnce(), baton.WithAttemptTimeout(time.Microsecond),
		baton.WithLimit(baton.Limit{Key: "${input}", Count: 2, Rate: baton.Rate{Count: 5, Per: time.Second}}),
		baton.WithInputSchema(map[string]any{"maximum": 100}))

	job, err := task.Enqueue(ctx, client, 1)

	noError(t, err)
	status, err := job.Status(ctx)
	noError(t, err)
	stored := rest(t, namespace, "GET", "/tasks/charge", "")
	limit := stored["limits"].([]any)[0].(map[string]any)
	wantJSON(t, []any{status.Queue, status.MaxAttempts, stored["idempotent"], stored["attemptTimeoutMs"], limit["count"]}, `["payments",10,false,1,2]`)
	_, err = task.Enqueue(ctx, client, 101)
	wantError(t, err, baton.ErrInvalidInput, "100")
	_, err = baton.TaskNamed[int, int]("chrage").Enqueue(ctx, client, 1)
	wantError(t, err, baton.ErrTaskNotFound, "chrage")
}

func TestABulkDefinesOnlyTheTasksThatTheServerLacks(t *testing.T) {
	ctx, namespace := testContext(t), uniqueName()
	client := newClientWith(t, baton.Config{Namespace: namespace})
	rest(t, namespace, "PUT", "/tasks/known", `{"maxAttempts":2}`)

	jobs, err := client.EnqueueMany(ctx, []baton.JobRequest{baton.NewTask[int, int]("known").Request(1), baton.NewTask[string, int]("new").Request("a")})

	noError(t, err)
	wantJSON(t, []any{len(jobs), rest(t, namespace, "GET", "/tasks/known", "")["maxAttempts"]}, `[2,2]`)
}

func TestABulkIsAcceptedWholeOrNotAtAll(t *testing.T) {
	ctx, namespace, task := testContext(t), uniqueName(), baton.NewTask[float64, any]("work")
	client := newClientWith(t, baton.Config{Namespace: namespace})
	jobs, err := task.EnqueueMany(ctx, client, []float64{1, 2, 3})
	noError(t, err)
	bad := task.Request(5, baton.WithPriority(101))

	for want, requests := range map[string][]baton.JobRequest{
		`[1,"invalid_argument"]`: {task.Request(4), bad},
		`[2,"invalid_argument"]`: {task.Request(4), task.Request(5), task.Request(math.NaN())},
	} {
		_, err = client.EnqueueMany(ctx, requests)

		wantError(t, err, baton.ErrBulkRejected, "")
		bulk, _ := errors.AsType[*baton.BulkError](err)
		wantJSON(t, []any{bulk.Items[0].Index, bulk.Items[0].Code}, want)
	}
	_, err = client.EnqueueMany(ctx, []baton.JobRequest{bad})
	wantError(t, err, baton.ErrInvalidArgument, "priority")
	_, err = task.EnqueueMany(ctx, client, []float64{1, 2}, baton.WithUniqueKey("shared"))
	wantError(t, err, baton.ErrInvalidArgument, "one key")
	wantJSON(t, []int{len(jobs), len(storedItems(t, namespace, "/jobs"))}, `[3,3]`)
}

func TestKeysFindEarlierJobs(t *testing.T) {
	ctx, client := testContext(t), newClient(t)
	first, second := baton.NewTask[int, any]("first"), baton.NewTask[int, any]("second")
	isDuplicate := func(task *baton.Task[int, any], options ...baton.JobOption) bool {
		job, err := task.Enqueue(ctx, client, 1, options...)
		noError(t, err)
		return job.IsDuplicate
	}
	unique, shared, once := baton.WithUniqueKey("a"), baton.WithUniqueKey("b"), baton.WithIdempotencyKey("c")
	debounce := baton.WithDebounce(baton.Debounce{Key: "d", Delay: time.Hour})

	wantJSON(t, []bool{isDuplicate(first, unique), isDuplicate(first, unique), isDuplicate(second, unique)}, `[false,true,false]`)
	wantJSON(t, []bool{isDuplicate(first, shared, baton.WithNamespaceScope()), isDuplicate(second, shared, baton.WithNamespaceScope())}, `[false,true]`)
	wantJSON(t, []bool{isDuplicate(first, once), isDuplicate(first, once), isDuplicate(first, debounce), isDuplicate(first, debounce)}, `[false,true,false,true]`)
	_, err := first.Enqueue(ctx, client, 2, once)
	wantError(t, err, baton.ErrIdempotencyConflict, "")
	_, err = first.Enqueue(ctx, client, 2, unique, baton.WithRejectOnConflict())
	wantError(t, err, baton.ErrUniqueConflict, "")
}

func TestMistakesInOptionsAreRefused(t *testing.T) {
	ctx, client := testContext(t), newClientWith(t, baton.Config{})
	for words, option := range map[string]baton.JobOption{
		"WithIdempotencyKey must not be empty": baton.WithIdempotencyKey(""),
		"WithUniqueKey must not be empty":      baton.WithUniqueKey(""),
		"need WithUniqueKey":                   baton.WithRejectOnConflict(),
		"zero time":                            baton.WithRunAt(time.Time{}),
		"priority":                             baton.WithPriority(math.MaxInt),
		"delayMs":                              baton.WithDelay(-time.Nanosecond),
		"UTF-8":                                baton.WithTags("\xff"),
		"must be a []byte":                     baton.WithContentType("image/png"),
	} {
		_, err := echoTask.Enqueue(ctx, client, 1, option)
		wantError(t, err, baton.ErrInvalidArgument, words)
	}
}

func TestARunGetsItsSignalsAndReturnsItsOutput(t *testing.T) {
	ctx, client, key := testContext(t), newClientWith(t, baton.Config{}), baton.WithUniqueKey(uniqueName())
	run, err := collectWorkflow.Start(ctx, client, "first", key, baton.WithCorrelationID("order-1"), baton.WithTags("a"))
	noError(t, err)
	again, err := collectWorkflow.Start(ctx, client, "other", key)
	noError(t, err)

	for _, signal := range []baton.Signal{{Name: "item", Payload: 1, ID: "x"}, {Name: "item", Payload: 1, ID: "x"}, {Name: "item", Payload: "end"}} {
		noError(t, run.Signal(ctx, signal))
	}

	output, err := collectWorkflow.Run(client, run.ID).Result(ctx)
	noError(t, err)
	status, err := run.Status(ctx)
	noError(t, err)
	wantJSON(t, []any{output, again.ID == run.ID, again.IsDuplicate, status.State, status.CorrelationID, status.Tags}, `[["first",1],true,true,"succeeded","order-1",["a"]]`)
	wantError(t, run.Cancel(ctx, ""), baton.ErrRunFinished, "")
	_, err = baton.WorkflowNamed[any, any]("missing").Start(ctx, client, nil, key)
	wantError(t, err, baton.ErrWorkflowNotFound, "missing")
}

func TestACancelledRunFailsItsWaiters(t *testing.T) {
	ctx, client := testContext(t), newClientWith(t, baton.Config{})
	run, err := collectWorkflow.Start(ctx, client, nil)
	noError(t, err)

	noError(t, run.Cancel(ctx, "no longer needed"))

	wantError(t, run.Wait(ctx), baton.ErrRunFailed, "cancelled")
	noError(t, run.Cancel(ctx, "again"))
}

// subscribe returns a namespace in which each event "paid" creates a job.
func subscribe(t *testing.T) string {
	namespace := uniqueName()
	rest(t, namespace, "PUT", "/tasks/mail", `{}`)
	rest(t, namespace, "PUT", "/app-subscriptions", `{"event":"paid","task":"mail"}`)
	return namespace
}

func TestAnEventStartsItsSubscribersOnce(t *testing.T) {
	ctx, namespace := testContext(t), subscribe(t)
	client, event := newClientWith(t, baton.Config{Namespace: namespace}), baton.Event{Name: "paid", ID: "4711", Payload: 800, Tags: []string{"shop"}}

	first, err := client.Emit(ctx, event)
	noError(t, err)
	second, err := client.Emit(ctx, event)
	noError(t, err)

	wantJSON(t, []any{first.ID, first.IsDuplicate, first.SubscriberCount, second.IsDuplicate}, `["4711",false,1,true]`)
	job := onlyJob(t, namespace)
	wantJSON(t, []any{job["input"], job["tags"]}, `[800,["shop"]]`)
}

// onlyJob waits for the job that an event or an outbox entry creates.
func onlyJob(t *testing.T, namespace string) map[string]any {
	t.Helper()
	for ctx := testContext(t); ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if jobs := storedItems(t, namespace, "/jobs"); len(jobs) == 1 {
			return rest(t, namespace, "GET", fmt.Sprint("/jobs/", jobs[0].(map[string]any)["id"]), "")
		} else if len(jobs) > 1 {
			t.Fatalf("want one job, got %v", jobs)
		}
	}
	t.Fatal("no job was created")
	return nil
}
