package baton

import (
	"bytes"
	"context"
	"errors"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/redact"
	"baton.invalid/baton.git/go/internal/testjob"
	"baton.invalid/baton.git/go/internal/transport"
	"baton.invalid/baton.git/go/internal/values"
)

const checkpointBytesMax = 64 << 10

// SaveCheckpoint stores a value of up to 64 KiB of JSON, from which a later attempt of the job can continue. It returns after the commit,
// and counts as a [JobInfo.Heartbeat]. During an outage it waits until ctx or the attempt ends. See docs/reliable-handlers.md.
//
// A handler that was told to stop can still save its position, with [context.WithoutCancel]. Once the worker has lost the attempt, the
// error matches [ErrStopLeaseLost].
func (j *JobInfo) SaveCheckpoint(ctx context.Context, value any) error {
	text, err := encodeBounded("checkpoint", value, checkpointBytesMax)
	switch {
	case err != nil:
		return err
	case j.recorder != nil:
		j.recorder.Record(func(calls *testjob.Calls) { calls.Checkpoints = append(calls.Checkpoints, string(text)) })
		return nil
	case j.attempt == nil:
		return fault.New(ErrInvalidArgument, "a literal Job cannot save a checkpoint; make the job with batontest.NewJob")
	}
	job := j.attempt.Job
	// A checkpoint with a secret is refused. If it were redacted, the next attempt would continue from a different value than was saved.
	if !bytes.Equal(redact.New(job.Secrets).JSON(text), text) {
		return fault.New(ErrInvalidArgument, "a checkpoint must not contain a secret of the job's input; read it from the input in each attempt")
	}
	j.Heartbeat()
	// The server ignores a save that arrives after one with a higher number.
	request := &batonpb.SaveJobCheckpointRequest{JobId: job.JobId, Attempt: job.Attempt, Sequence: j.attempt.NextCheckpoint(), Checkpoint: values.Escape(text)}
	err = j.callForCheckpoint(ctx, func(ctx context.Context, workers batonpb.WorkerServiceClient) error {
		_, err := workers.SaveJobCheckpoint(ctx, request)
		return err
	})
	if err == nil && j.attempt.Position.Load() != nil {
		j.attempt.Position.Store(new(string(text)))
	}
	return err
}

// LoadCheckpoint decodes the job's latest checkpoint into target, which is a pointer. If no attempt has saved one, it returns false and
// leaves the target as it is. It waits during an outage like [JobInfo.SaveCheckpoint].
func (j *JobInfo) LoadCheckpoint(ctx context.Context, target any) (bool, error) {
	if j.recorder != nil && j.recorder.Checkpoint() != nil {
		err := decodeCheckpoint(j.recorder.Checkpoint(), target)
		return err == nil, err
	}
	if j.attempt == nil {
		return false, nil
	}
	job := j.attempt.Job
	var response *batonpb.LoadJobCheckpointResponse
	err := j.callForCheckpoint(ctx, func(ctx context.Context, workers batonpb.WorkerServiceClient) (err error) {
		response, err = workers.LoadJobCheckpoint(ctx, &batonpb.LoadJobCheckpointRequest{JobId: job.JobId, Attempt: job.Attempt})
		return err
	})
	if err != nil {
		return false, err
	}
	if response.Checkpoint == nil {
		j.attempt.Position.Store(new(""))
		return false, nil
	}
	text, err := values.Open(ctx, response.Checkpoint, j.worker.valueStore(""))
	if err != nil {
		return false, err
	}
	if err := decodeCheckpoint(text, target); err != nil {
		return false, err
	}
	j.attempt.Position.Store(new(string(text)))
	if response.KeySuffix != nil {
		j.attempt.KeySuffix.Store(*response.KeySuffix)
	}
	return true, nil
}

func decodeCheckpoint(text []byte, target any) error {
	if err := values.Unmarshal("checkpoint", text, target); err != nil {
		return fault.New(ErrInvalidArgument, "the checkpoint does not fit the type %T: %w", target, err)
	}
	return nil
}

func (j *JobInfo) callForCheckpoint(ctx context.Context, call func(context.Context, batonpb.WorkerServiceClient) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(j.attempt.Lifetime(), func() { cancel(ErrStopLeaseLost) })()
	workers := batonpb.NewWorkerServiceClient(j.worker.channel.Repeating(transport.Safe))
	isFinal := func(err error) bool { return !transport.IsTransient(err) && !errors.Is(err, ErrDeadlineExceeded) }
	err := whileAttemptLasts(ctx, isFinal, func(ctx context.Context) error { return call(ctx, workers) })
	if errors.Is(err, Code("stale_lease")) {
		return ErrStopLeaseLost
	}
	return err
}
