// Package batontest tests handlers, either in memory with [NewJob], or on a temporary server from [StartServer].
package batontest

import (
	"context"
	"testing"
	"time"
	"uuid"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/internal/testjob"
	"baton.invalid/baton.git/go/internal/values"
)

// Job is one attempt of a job that needs no server. Call the handler with it:
//
//	result, err := export(job.Context(), job.Job)
//
// You can change its fields, such as FailureCount, before that call.
type Job[In any] struct {
	*baton.Job[In]

	t        testing.TB
	input    []byte
	recorder *testjob.Recorder
}

// NewJob returns the first attempt of a new job. The input passes through JSON, and the test fails if the SDK refuses it.
func NewJob[In any](t testing.TB, input In) *Job[In] {
	t.Helper()
	id := uuid.NewV4().String()
	info := baton.JobInfo{ID: id, Attempt: 1, IdempotencyKey: id, MaxAttempts: 10, Namespace: "default", Task: "test", Queue: "default", CreatedAt: time.Now()}
	return newAttempt[In](t, info, encode(t, "input", input), nil)
}

// WithCheckpoint returns the same attempt, as if an earlier one had saved this checkpoint.
func (j *Job[In]) WithCheckpoint(checkpoint any) *Job[In] {
	j.t.Helper()
	return newAttempt[In](j.t, j.JobInfo, j.input, encode(j.t, "checkpoint", checkpoint))
}

// Retry returns the attempt that follows a failure of this one. It has the latest checkpoint, and no calls yet.
func (j *Job[In]) Retry() *Job[In] {
	j.t.Helper()
	info := j.JobInfo
	info.Attempt++
	info.FailureCount++
	return newAttempt[In](j.t, info, j.input, j.recorder.Checkpoint())
}

func newAttempt[In any](t testing.TB, info baton.JobInfo, input, checkpoint []byte) *Job[In] {
	t.Helper()
	job := &Job[In]{&baton.Job[In]{JobInfo: info}, t, input, testjob.New(checkpoint)}
	testjob.Attach(&job.JobInfo, job.recorder)
	if err := values.Unmarshal("input", input, &job.Input); err != nil {
		t.Fatal(err)
	}
	return job
}

func encode(t testing.TB, field string, value any) []byte {
	t.Helper()
	text, err := values.Marshal(field, value)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// Context is for the handler. With it, Enqueue, EnqueueMany and Start are recorded instead of sent, so their client can be nil. Their
// handles have an ID, but refer to nothing that can be waited for. All other calls of a client need a server or a database.
func (j *Job[In]) Context() context.Context { return j.recorder.Context(j.t.Context()) }

// Calls returns what the handler has done in this attempt so far.
func (j *Job[In]) Calls() Calls { return j.recorder.Calls() }

// Calls lists the calls of a handler in their order, with each value as JSON:
//
//	Logs        []Log
//	Progress    []string
//	Checkpoints []string
//	Chunks      map[string][]string // by the name of the stream
//	Submits     []Submit
//	Usage       map[string]int // the sums by the name of the limit, or by ""
type Calls = testjob.Calls

// Log is a line of the job's log:
//
//	Level   string // "debug", "info", "warn" or "error"
//	Message string
//	Fields  string // a JSON object, or ""
type Log = testjob.Log

// Submit is a follow-up job or run:
//
//	Kind    string         // "job" or "run"
//	Name    string         // of the task or the workflow
//	Input   string         // JSON
//	Options map[string]any // those that the call has set, with their names in REST, such as "delayMs"
type Submit = testjob.Submit
