package batontest_test

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/batontest"
	"baton.invalid/baton.git/go/internal/testserver"
)

var mail = baton.NewTask[string, string]("mail")

// exportPage exports one table in each attempt.
func exportPage(ctx context.Context, job *baton.Job[[]string]) error {
	next := 0
	_, loadErr := job.LoadCheckpoint(ctx, &next)
	table := job.Input[next]
	job.Logger().Info("exporting", "table", table)
	_, enqueueErr := mail.Enqueue(ctx, nil, table, baton.WithDelay(time.Second))
	_, bulkErr := mail.EnqueueMany(ctx, nil, []string{"all"})
	_, startErr := baton.WorkflowNamed[int, any]("audit").Start(ctx, nil, next)
	return errors.Join(loadErr, enqueueErr, bulkErr, startErr, job.Progress(next), job.WriteChunk(ctx, "out", table), job.SaveCheckpoint(ctx, next+1))
}

func TestARetryContinuesFromTheCheckpointAndRecordsItsCalls(t *testing.T) {
	first := batontest.NewJob(t, []string{"a", "b", "c"}).WithCheckpoint(1)
	firstErr := exportPage(first.Context(), first.Job)

	job := first.Retry()
	err := errors.Join(firstErr, exportPage(job.Context(), job.Job))

	want := batontest.Calls{
		Logs:     []batontest.Log{{Level: "info", Message: "exporting", Fields: `{"table":"c"}`}},
		Progress: []string{"2"}, Checkpoints: []string{"3"}, Chunks: map[string][]string{"out": {`"c"`}},
		Submits: []batontest.Submit{
			{Kind: "job", Name: "mail", Input: `"c"`, Options: map[string]any{"delayMs": int64(1000)}},
			{Kind: "job", Name: "mail", Input: `"all"`, Options: map[string]any{}},
			{Kind: "run", Name: "audit", Input: "2", Options: map[string]any{}},
		},
	}
	if err != nil || !reflect.DeepEqual(job.Calls(), want) || job.ID != first.ID || job.Attempt != 2 {
		t.Fatalf("got %+v and %v", job.Calls(), err)
	}
}

func TestALiteralJobDoesNotPretendToSave(t *testing.T) {
	if err := new(baton.Job[int]).SaveCheckpoint(t.Context(), 1); !errors.Is(err, baton.ErrInvalidArgument) {
		t.Fatalf("got %v", err)
	}
}

func TestATemporaryServerRunsADelayedJobAfterSkippedTime(t *testing.T) {
	testserver.Setting(t, "COMMAND")
	server := batontest.StartServer(t)
	client := server.Client(t)
	batontest.StartWorker(t, client, baton.Handle(mail, func(_ context.Context, job *baton.Job[string]) (string, error) { return "sent to " + job.Input, nil }))
	job, err := mail.Enqueue(t.Context(), client, "ada", baton.WithDelay(24*time.Hour))
	if err != nil {
		t.Fatal(err)
	}

	server.SkipTime(t, 25*time.Hour)

	if result, err := job.Result(t.Context()); result != "sent to ada" {
		t.Fatalf("got %q and %v", result, err)
	}
}
