package baton

import (
	"cmp"
	"context"
	"regexp"
	"strings"
	"sync"
	"time"

	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/link"
	"baton.invalid/baton.git/go/internal/testjob"
	"baton.invalid/baton.git/go/internal/values"
)

const (
	progressBytesMax = 16 << 10
	chunkBytesMax    = 1 << 20
)

// Job is what a handler gets: the input, and through [JobInfo] the facts and methods of the attempt.
//
// To test a handler without a server, get a job from the package batontest. A literal such as &baton.Job[Order]{Input: order} will do for a
// handler without checkpoints and transactions. Such a job drops its progress and chunks, and its logger is [slog.Default].
type Job[In any] struct {
	JobInfo
	// Input has the values of the secrets that the caller has named.
	Input In
}

// JobInfo describes one attempt of a job. Its methods are safe for concurrent use.
type JobInfo struct {
	// ID is the same in all attempts of the job.
	ID string
	// Attempt starts at 1, and grows with each delivery, also after a snooze or a lost worker. With ID, it is a fencing token.
	Attempt int
	// IdempotencyKey identifies the job's effect to other systems, such as a payment provider. It is the same in all attempts.
	IdempotencyKey string
	// FailureCount is the number of earlier attempts that have failed. The job is dead when that number reaches MaxAttempts.
	FailureCount, MaxAttempts int
	// Namespace, Task and Queue say where the job comes from.
	Namespace, Task, Queue string
	// Priority and Tags are the job's options.
	Priority int
	Tags     []string
	// CreatedAt is when the server accepted the job.
	CreatedAt time.Time
	// RunID is the run that owns the job, or "".
	RunID string
	// TraceParent names the span that has submitted the job, in the form of the W3C header traceparent, or is "".
	TraceParent string
	// ContentType is the type of an input that is not JSON, or "".
	ContentType string

	// worker and attempt are nil in a job that a test has made.
	worker  *Worker
	attempt *link.Attempt
	// recorder is set only in a job from the package batontest.
	recorder *testjob.Recorder
	// transactionNames has the transactions that run or have committed in this attempt. It is nil in a literal job.
	transactionNames *sync.Map
}

func newJobInfo(worker *Worker, attempt *link.Attempt) JobInfo {
	job := attempt.Job
	return JobInfo{
		ID: job.JobId, Attempt: int(job.Attempt), IdempotencyKey: cmp.Or(job.GetIdempotencyKey(), job.JobId),
		FailureCount: int(job.FailureCount), MaxAttempts: int(job.MaxAttempts),
		Namespace: worker.namespace, Task: job.Task, Queue: job.Queue, Priority: int(job.Priority), Tags: job.Tags,
		CreatedAt: job.CreatedAt.AsTime(), RunID: job.GetRunId(), TraceParent: job.TraceParent, ContentType: job.InputContentType,
		worker: worker, attempt: attempt, transactionNames: new(sync.Map),
	}
}

// Progress shows a value of up to 16 KiB of JSON with the job, and counts as a [JobInfo.Heartbeat]. It never blocks, and is cheap enough for
// a loop: the worker sends only the latest value, about ten times a second. It fails only if the value cannot be encoded or is too large.
func (j *JobInfo) Progress(value any) error {
	text, err := encodeBounded("progress", value, progressBytesMax)
	if err == nil && j.attempt != nil {
		j.attempt.Progress(values.Escape(text))
	} else if err == nil && j.recorder != nil {
		j.recorder.Record(func(calls *testjob.Calls) { calls.Progress = append(calls.Progress, string(text)) })
	}
	return err
}

// Heartbeat tells the server that the handler is still making progress, which restarts the time of [WithHeartbeatTimeout]. It never blocks.
// A handler without that timeout needs no heartbeats, because the worker keeps its lease by itself.
func (j *JobInfo) Heartbeat() {
	if j.attempt != nil {
		j.attempt.Progress(nil)
	}
}

// ReportUsage reports the units that this attempt has really used, such as a model's tokens. When the attempt ends, each limit with a Rate
// and Permits is charged or refunded the difference from the job's permits. Several reports add up. See docs/limits.md#weighted-rates.
func (j *JobInfo) ReportUsage(units int) error { return j.ReportUsageOf("", units) }

// ReportUsageOf is [JobInfo.ReportUsage] for the limit of this name.
func (j *JobInfo) ReportUsageOf(limit string, units int) error {
	switch {
	case units < 0:
		return fault.New(ErrInvalidArgument, "the usage must be 0 or more, got %d", units)
	case j.recorder != nil:
		j.recorder.Record(func(calls *testjob.Calls) {
			if calls.Usage == nil {
				calls.Usage = map[string]int{}
			}
			calls.Usage[limit] += units
		})
	case j.attempt != nil:
		j.attempt.AddUsage(strings.ToValidUTF8(limit, "?"), float64(units))
	}
	return nil
}

var streamName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.:/-]{0,127}$`)

// WriteChunk appends a value of up to 1 MiB of JSON to the job's stream of this name, which readers follow while the job runs. It blocks
// only while the server is behind. The chunks of earlier attempts become void. See docs/streams.md.
//
// The attempt succeeds only if all its chunks are stored, so it fails after an error of WriteChunk even if the handler ignores that error.
// A job whose input has secrets cannot write chunks, because this SDK does not mask a secret that spans several chunks.
func (j *JobInfo) WriteChunk(ctx context.Context, stream string, value any) error {
	text, err := encodeBounded("chunk", value, chunkBytesMax)
	if !streamName.MatchString(stream) {
		err = fault.New(ErrInvalidArgument, "the name of a stream must be 1 to 128 letters, digits or _ - . : / and begin with a letter or digit, got %q", stream)
	}
	if err == nil && j.recorder != nil {
		j.recorder.Record(func(calls *testjob.Calls) { calls.Chunks[stream] = append(calls.Chunks[stream], string(text)) })
	}
	if j.attempt == nil {
		return err
	}
	if len(j.attempt.Job.Secrets.GetSecrets()) > 0 {
		err = fault.New(ErrInvalidArgument, "the Go SDK does not support streams in a job whose input has secrets; read the secret from the worker's environment")
	}
	if err != nil {
		j.attempt.RefuseChunks(fault.Of(err))
		return err
	}
	return j.attempt.WriteChunk(ctx, stream, values.Escape(text))
}

// encodeBounded returns the user's JSON of a value that is never stored by reference.
func encodeBounded(field string, value any, bytesMax int) ([]byte, error) {
	text, err := encodePayload(field, value)
	if len(text) > bytesMax {
		return nil, fault.New(ErrPayloadTooLarge, "the %s must be at most %d bytes of JSON, got %d", field, bytesMax, len(text))
	}
	return text, err
}
