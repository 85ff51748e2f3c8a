package baton_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	baton "baton.invalid/baton.git/go"
)

const lookalike = `{"$baton":"stored:00000000-0000-0000-0000-000000000000:1:0000000000000000000000000000000000000000000000000000000000000000:::"}`

func TestDataThatLooksLikeAMarkerComesBackUnchanged(t *testing.T) {
	ctx, client := testContext(t), newClientWith(t, baton.Config{})
	marked := `[` + lookalike + `,{"$baton":"~encoded:k::AA=="},{"$batonq":{"like":""},"$batonq~":1},{"\u0024batonq":{}},"${secret.a}","$${secret.a}"]`
	large := `"` + strings.Repeat("x", 1_500_000) + `"`

	for _, input := range []string{marked, `{"small":` + marked + `,"large":` + large + `}`, `{"all":[` + marked + `,` + large + `]}`, large} {
		job, err := echoTask.Enqueue(ctx, client, json.RawMessage(input))
		noError(t, err)
		result, err := job.Result(ctx)

		noError(t, err)
		wantJSON(t, result, input)
	}
}

func TestLargeValuesReachRunsAndSignals(t *testing.T) {
	ctx, client, large := testContext(t), newClientWith(t, baton.Config{}), strings.Repeat("é", 600_000)
	run, err := collectWorkflow.Start(ctx, client, large)
	noError(t, err)

	for _, payload := range []any{large + "!", json.RawMessage(lookalike), "end"} {
		noError(t, run.Signal(ctx, baton.Signal{Name: "item", Payload: payload}))
	}

	output, err := run.Result(ctx)
	noError(t, err)
	wantJSON(t, output, fmt.Sprintf(`["%s","%s!",%s]`, large, large, lookalike))
}

func TestBytesArriveExactly(t *testing.T) {
	ctx, client, task := testContext(t), newClientWith(t, baton.Config{}), baton.TaskNamed[[]byte, string]("bytes")
	for _, data := range [][]byte{{0, 0xff, 0xfe}, []byte(lookalike), []byte("${secret.a}"), bytes.Repeat([]byte{0xff, 1}, 500_000)} {
		job, err := task.Enqueue(ctx, client, data, baton.WithContentType("application/octet-stream"))
		noError(t, err)
		result, err := job.Result(ctx)

		noError(t, err)
		wantJSON(t, result, `"`+base64.StdEncoding.EncodeToString(data)+`"`)
	}
}

func TestIntegersOf64BitsAreStoredExactly(t *testing.T) {
	ctx, namespace := testContext(t), uniqueName()

	_, err := baton.NewTask[[]any, any]("exact").Enqueue(ctx, newClientWith(t, baton.Config{Namespace: namespace}), []any{int64(math.MinInt64), uint64(math.MaxUint64)})

	noError(t, err)
	wantJSON(t, onlyJob(t, namespace)["input"], `[-9223372036854775808,18446744073709551615]`)
}

func TestOnlySecretRefersToASecret(t *testing.T) {
	ctx, client, name := testContext(t), newClientWith(t, baton.Config{}), uniqueName()
	rest(t, "default", "PUT", "/secrets/"+name, `{"value":"0123456789","tasks":[]}`)
	length := baton.TaskNamed[map[string]string, int]("length")

	for text, want := range map[string]int{"Bearer " + baton.Secret(name): 17, "${secret." + name + "}": 10 + len(name)} {
		job, err := length.Enqueue(ctx, client, map[string]string{"text": text, "large": strings.Repeat("x", 1_100_000)})
		noError(t, err)
		got, err := job.Result(ctx)

		noError(t, err)
		wantJSON(t, got, fmt.Sprint(want))
	}
	_, err := echoTask.Enqueue(ctx, client, baton.Secret(name)+strings.Repeat("x", 1_100_000))
	wantError(t, err, baton.Code("opaque_value"), "stored by reference")
	_, err = collectWorkflow.Start(ctx, client, baton.Secret(name))
	wantError(t, err, baton.ErrInvalidArgument, "only the JSON input of a job")
}

func TestAnEncryptedResultIsRefusedByName(t *testing.T) {
	ctx, client := testContext(t), newClientWith(t, baton.Config{})
	job, err := baton.TaskNamed[any, any]("encrypt").Enqueue(ctx, client, nil)
	noError(t, err)

	_, err = job.Result(ctx)

	wantError(t, err, baton.ErrValueUnreadable, "does not support encrypted payloads")
}

func TestAHiddenResultIsNotMistakenForNull(t *testing.T) {
	ctx, admin, role := testContext(t), newClientWith(t, baton.Config{}), uniqueName()
	rest(t, "default", "PUT", "/roles/"+role, `{"permissions":["jobs:read","runs:read"]}`)
	key := rest(t, "default", "POST", "/keys", fmt.Sprintf(`{"name":%q,"roles":[%q]}`, role, role))
	viewer := newClientWith(t, baton.Config{APIKey: key["key"].(string)})
	jobs, err := echoTask.EnqueueMany(ctx, admin, []any{800, nil})
	noError(t, err)
	run, err := collectWorkflow.Start(ctx, admin, 800)
	noError(t, err)
	noError(t, run.Signal(ctx, baton.Signal{Name: "item", Payload: "end"}))

	_, err = echoTask.Job(viewer, jobs[0].ID).Result(ctx)
	wantError(t, err, baton.ErrPermissionDenied, "payloads:read")
	_, err = collectWorkflow.Run(viewer, run.ID).Result(ctx)
	wantError(t, err, baton.ErrPermissionDenied, "payloads:read")
	noError(t, echoTask.Job(viewer, jobs[0].ID).Wait(ctx))
	null, err := jobs[1].Result(ctx)
	noError(t, err)
	wantJSON(t, null, "null")
}

func TestAClientLearnsTheLimitsOfItsServer(t *testing.T) {
	ctx, task := testContext(t), baton.NewTask[string, any]("sized")

	_, err := task.Enqueue(ctx, newClientWith(t, tlsConfig(t, "TLS_ADDRESS")), strings.Repeat("x", 10_000))
	noError(t, err)
	_, err = task.EnqueueMany(ctx, newClientWith(t, tlsConfig(t, "TLS_ADDRESS")), []string{"a", strings.Repeat("x", 10_000)})
	noError(t, err)
	_, err = task.Enqueue(ctx, newClientWith(t, tlsConfig(t, "TLS_ADDRESS")), strings.Repeat("x", 200_000))
	wantError(t, err, baton.ErrPayloadTooLarge, "at most 100000 bytes")
}

func TestNilCollectionsArriveEmptyAndLossyValuesAreRefusedEverywhere(t *testing.T) {
	s, client := newWorkerSite(t), newClientWith(t, baton.Config{})
	lossy := struct{ Amount struct{ cents int } }{}
	task := baton.NewTask[map[string]any, []any]("report")
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(_ context.Context, job *baton.Job[map[string]any]) ([]any, error) {
		return []any{job.Input, []string(nil)}, nil
	}))
	wantJSON(t, resultOf(s, submit(s, task, nil)), `[{}, []]`)

	job := &baton.Job[int]{}
	_, enqueueErr := echoTask.Enqueue(s.ctx, client, lossy)
	_, startErr := collectWorkflow.Start(s.ctx, client, lossy)
	_, emitErr := client.Emit(s.ctx, baton.Event{Name: "paid", Payload: lossy})
	_, scheduleErr := baton.NewWorker(client, baton.WorkerOptions{}, baton.Schedule(echoTask, baton.ScheduleRule{Cron: "* * * * *"}, any(lossy)))
	_, handleErr := baton.NewWorker(client, baton.WorkerOptions{}, baton.Handle(baton.NewTask[struct{ cents int }, struct{ cents int }]("lossy"), echoInput))
	signalErr := collectWorkflow.Run(client, "none").Signal(s.ctx, baton.Signal{Name: "item", Payload: lossy})
	for _, err := range []error{enqueueErr, startErr, emitErr, scheduleErr, handleErr, signalErr,
		job.Progress(lossy), job.SaveCheckpoint(s.ctx, lossy), job.WriteChunk(s.ctx, "out", lossy)} {
		wantError(t, err, baton.ErrInvalidArgument, "unexported field cents")
	}
}

func TestAResultWithoutARequiredFieldIsRefused(t *testing.T) {
	ctx, client := testContext(t), newClientWith(t, baton.Config{})
	job, err := baton.TaskNamed[any, checkedOrder]("echo").Enqueue(ctx, client, map[string]int{"cnets": 800})
	noError(t, err)

	_, err = job.Result(ctx)

	wantError(t, err, baton.ErrInvalidResult, "result.Cents is missing")
}
