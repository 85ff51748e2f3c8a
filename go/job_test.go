package baton_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"strings"
	"testing"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/internal/testserver"
)

func echoInput[Value any](_ context.Context, job *baton.Job[Value]) (Value, error) {
	return job.Input, nil
}

func TestInputsAndResultsArriveExactly(t *testing.T) {
	s := newWorkerSite(t)
	type typed struct {
		Signed   int64
		Unsigned uint64
		Untyped  any
		Text     string
	}
	structs, blobs := baton.NewTask[typed, typed]("structs"), baton.NewTask[[]byte, []byte]("blobs")
	s.start(baton.WorkerOptions{}, baton.Handle(structs, echoInput), baton.Handle(blobs, echoInput))

	for _, text := range []string{"é😀\x00<&>${secret.key}", strings.Repeat("é", 1_500_000)} {
		result := resultOf(s, submit(s, structs, typed{math.MinInt64, math.MaxUint64, int64(math.MaxInt64), text}))

		wantJSON(t, []any{result.Signed, result.Unsigned, result.Untyped, result.Text == text},
			"[-9223372036854775808, 18446744073709551615, 9223372036854775807, true]")
	}
	large := make([]byte, 2_500_000)
	rand.Read(large)
	for _, data := range [][]byte{{0xff, 0}, []byte(`{"$baton":"encoded:k::AAAA"}`), large} {
		wantJSON(t, bytes.Equal(resultOf(s, submit(s, blobs, data, baton.WithContentType("image/png"))), data), "true")
	}
}

type checkedOrder struct{ Cents int64 }

func (o *checkedOrder) Validate() error {
	if o.Cents <= 0 {
		return errors.New("cents must be positive")
	}
	return nil
}

// anyInput lets a bad input reach the worker, as that of a run's step does.
var anyInput = baton.WithInputSchema(struct{}{})

func TestInvalidInputNeverReachesTheHandler(t *testing.T) {
	s := newWorkerSite(t)
	s.start(baton.WorkerOptions{},
		baton.Handle(baton.NewTask[checkedOrder, checkedOrder]("value", anyInput), echoInput),
		baton.Handle(baton.NewTask[*checkedOrder, *checkedOrder]("pointer", anyInput), echoInput))

	for _, name := range []string{"value", "pointer"} {
		task := baton.TaskNamed[any, any](name)
		for _, job := range []*baton.JobHandle[any]{
			submit(s, task, nil),
			submit(s, task, any(checkedOrder{-1})),
			submit(s, task, any(map[string]any{"Cents": 1.5})),
			submit(s, task, any(map[string]any{"Cents": uint64(math.MaxUint64)})),
			submit(s, baton.TaskNamed[[]byte, any](name), []byte(`{"Cents":1}`), baton.WithContentType("text/plain")),
		} {
			wantJSON(t, failureOf(s, job).Code, `"invalid_input"`)
		}
		wantJSON(t, resultOf(s, submit(s, task, any(checkedOrder{1}))), `{"Cents":1}`)
	}
}

func TestAReplacedSecretIsRedactedAfterAReconnect(t *testing.T) {
	s := newWorkerSite(t)
	direct, sockets := s.client, make(chan net.Conn, 100)
	relay := listen(t, func(near net.Conn) {
		sockets <- near
		if far, err := net.Dial("tcp", testserver.Setting(t, "ADDRESS")); err == nil {
			defer far.Close()
			go io.Copy(near, far)
			io.Copy(far, near)
		}
	})
	started, mayEnd := make(chan struct{}), make(chan struct{})
	task := baton.NewTask[string, string]("tell")
	s.client = newClientWith(t, baton.Config{Address: relay, Namespace: s.namespace})
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(_ context.Context, job *baton.Job[string]) (string, error) {
		close(started)
		<-mayEnd
		return job.Input, nil
	}))
	s.client = direct
	rest(t, s.namespace, "PUT", "/secrets/key", `{"value":"the earlier value","tasks":[]}`)
	job := submit(s, task, baton.Secret("key"))
	<-started

	rest(t, s.namespace, "PUT", "/secrets/key", `{"value":"the later value"}`)
	for len(sockets) > 0 {
		(<-sockets).Close()
	}
	close(mayEnd)

	wantJSON(t, resultOf(s, job), `"${secret.key}"`)
}

func TestSecretReachesTheHandlerAndNothingElse(t *testing.T) {
	s := newWorkerSite(t)
	const key = "sk-live-hunter2-4821"
	type output struct {
		Checkpoint, Text string
		HadKey           bool
	}
	task := baton.NewTask[string, output]("leak", quickRetry)
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(ctx context.Context, job *baton.Job[string]) (output, error) {
		job.Logger().Info("calling with "+job.Input, "key", job.Input)
		switch job.Attempt {
		case 1:
			panic("refused " + job.Input)
		case 2:
			_ = job.WriteChunk(ctx, "out", job.Input[:5])
			return output{}, nil
		}
		large := job.Input + " " + strings.Repeat("x", 2_000_000)
		return output{Checkpoint: fmt.Sprint(job.SaveCheckpoint(ctx, job.Input)), Text: large, HadKey: job.Input == key}, nil
	}))
	rest(t, s.namespace, "PUT", "/secrets/key", `{"value":"`+key+`","tasks":["leak"]}`)

	job := submit(s, task, baton.Secret("key"))

	result := resultOf(s, job)
	wantJSON(t, []any{result.HadKey, result.Text[:15], strings.Contains(result.Checkpoint, "must not contain a secret")}, `[true, "${secret.key} x", true]`)
	s.wantAttempts(job.ID, "retry panic", "retry invalid_argument", "succeeded")
	for _, text := range []string{s.wholeLog(), fmt.Sprint(s.get("/jobs/" + job.ID + "/logs")), fmt.Sprint(s.get("/jobs/" + job.ID + "/attempts"))} {
		wantJSON(t, []bool{strings.Contains(text, "hunter2"), strings.Contains(text, "${secret.key}")}, "[false, true]")
	}
}

func TestAFollowUpJobStoresTheReferenceAndGetsTheValue(t *testing.T) {
	s := newWorkerSite(t)
	const key = "sk-live-hunter2-4821"
	child := baton.NewTask[string, bool]("child")
	parent := baton.NewTask[string, string]("parent")
	s.start(baton.WorkerOptions{}, baton.Handle(parent, func(ctx context.Context, job *baton.Job[string]) (string, error) {
		if _, err := child.Enqueue(ctx, s.client, "$"+job.Input); !errors.Is(err, baton.ErrInvalidArgument) {
			return "", baton.Fatal(errors.New("a secret behind a dollar sign was accepted"))
		}
		next, err := child.Enqueue(ctx, s.client, "Bearer "+job.Input+" ${secret.key}")
		if err != nil {
			return "", baton.Fatal(err)
		}
		return next.ID, nil
	}), baton.Handle(child, func(_ context.Context, job *baton.Job[string]) (bool, error) {
		return job.Input == "Bearer "+key+" ${secret.key}", nil
	}))
	rest(t, s.namespace, "PUT", "/secrets/key", `{"value":"`+key+`","tasks":["parent","child"]}`)

	id := resultOf(s, submit(s, parent, baton.Secret("key")))

	hadKey := resultOf(s, child.Job(s.client, id))
	wantJSON(t, []bool{hadKey, strings.Contains(fmt.Sprint(s.get("/jobs/"+id)), "hunter2")}, "[true, false]")
}

func TestLogsAndProgressAreStoredWithTheJob(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[any, any]("report")
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(ctx context.Context, job *baton.Job[any]) (any, error) {
		job.Logger().Debug("plain \xff")
		job.Logger().With("level", 3).WithGroup("card").Log(ctx, slog.LevelError+4, "grouped", "msg", errors.New("declined"), "id", int64(1<<53+1))
		job.Logger().Warn("large", "text", strings.Repeat("x", 20_000))
		isRefused := errors.Is(job.Progress(strings.Repeat("x", 20_000)), baton.ErrPayloadTooLarge) && job.Progress(math.Inf(1)) != nil
		err := job.Progress(map[string]any{"$baton": "encoded:k::AAAA"})
		// The server may drop a report that the outcome follows at once.
		for err == nil {
			var status *baton.JobStatus
			if status, err = task.Job(s.client, job.ID).Status(ctx); err == nil && status.Progress != nil {
				return []any{isRefused, status.Progress}, nil
			}
		}
		return nil, baton.Fatal(err)
	}))

	job := submit(s, task, nil)

	wantJSON(t, resultOf(s, job), `[true, {"$baton": "encoded:k::AAAA"}]`)
	var lines [][]any
	for _, item := range storedItems(t, s.namespace, "/jobs/"+job.ID+"/logs") {
		line := item.(map[string]any)
		lines = append(lines, []any{line["level"], line["message"], line["fields"]})
	}
	wantJSON(t, lines, `[["debug", "plain \ufffd", null],
		["error", "grouped", {"level": 3, "card": {"msg": "declined", "id": 9007199254740993}}],
		["warn", "large", {"note": "fields of 20011 bytes were left out, at most 16384 fit"}]]`)
}

func TestRetryContinuesFromTheCheckpointAndOldAttemptCannotChangeIt(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[any, []any]("resume", quickRetry)
	earlier := make(chan *baton.Job[any], 1)
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(ctx context.Context, job *baton.Job[any]) ([]any, error) {
		if job.Attempt == 1 {
			earlier <- job
			if isFound, err := job.LoadCheckpoint(ctx, new(any)); isFound || err != nil {
				return nil, baton.Fatal(err)
			}
			return nil, errors.Join(job.SaveCheckpoint(ctx, 1), job.SaveCheckpoint(ctx, int64(1<<53+1)), errors.New("boom"))
		}
		isStale := errors.Is((<-earlier).SaveCheckpoint(ctx, 0), baton.ErrStopLeaseLost)
		var position int64
		_, err := job.LoadCheckpoint(ctx, &position)
		return []any{position, isStale}, err
	}))

	wantJSON(t, resultOf(s, submit(s, task, nil)), "[9007199254740993, true]")
}

// After PikoCI/pikoci#382, where the result was stored with the cancelled context.
func TestLargeResultOfACancelledHandlerIsStored(t *testing.T) {
	s := newWorkerSite(t)
	task := baton.NewTask[any, string]("finish")
	started := make(chan struct{})
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(ctx context.Context, _ *baton.Job[any]) (string, error) {
		close(started)
		<-ctx.Done()
		return strings.Repeat("x", 3_000_000), nil
	}))
	job := submit(s, task, nil)
	<-started

	noError(t, job.Cancel(s.ctx, "test"))

	wantJSON(t, len(resultOf(s, job)), "3000000")
}
