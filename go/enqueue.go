package baton

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/testjob"
	"baton.invalid/baton.git/go/internal/transport"
	"baton.invalid/baton.git/go/internal/values"
)

// JobRequest is a job that has not been sent, for [Client.EnqueueMany]. Make one with [Task.Request].
type JobRequest struct {
	task *taskSettings
	// spec has the user's JSON or bytes as its input, and is never changed.
	spec *batonpb.JobSpec
	err  error
}

// Request encodes a job of the task. The call that sends the request reports a mistake in its input or options.
func (t *Task[In, Out]) Request(input In, options ...JobOption) JobRequest {
	spec, err := newJobSpec(options)
	if err = cmp.Or(t.settings.err, err); err != nil {
		return JobRequest{err: err}
	}
	spec.Task = t.Name()
	spec.Queue = cmp.Or(spec.Queue, t.settings.definition.Queue)
	if spec.UniqueKey != "" && spec.UniqueScope == nil {
		spec.UniqueScope = proto.String("task")
	}
	spec.Input, err = encodeJobInput(input, spec.InputContentType)
	return JobRequest{&t.settings, spec, err}
}

func encodeJobInput(input any, contentType string) ([]byte, error) {
	if !values.IsJSON(contentType) {
		data, isBytes := input.([]byte)
		if !isBytes {
			return nil, fault.New(ErrInvalidArgument, "an input with the content type %s must be a []byte, got %T", contentType, input)
		}
		// The bytes are copied, because a caller whose context has ended may reuse its buffer while the job is still being sent.
		return bytes.Clone(data), values.RefuseSecrets("input", data)
	}
	text, err := values.Marshal("input", input)
	if err != nil {
		return nil, fault.New(ErrInvalidArgument, "cannot encode %w", err)
	}
	return values.WithReferences(text)
}

func (r JobRequest) check() error {
	if r.spec == nil && r.err == nil {
		return fault.New(ErrInvalidArgument, "the JobRequest is empty; make it with Task.Request")
	}
	return r.err
}

// sealed returns the job as it is sent to a server: its input is escaped, and uploaded as stored values if it is too large.
func (r JobRequest) sealed(ctx context.Context, sealing values.Sealing) (*batonpb.JobSpec, error) {
	seal := values.SealBytes
	if values.IsJSON(r.spec.InputContentType) {
		seal, sealing.NamesSecrets = values.Seal, true
	}
	input, err := seal(ctx, r.spec.Input, sealing)
	if err != nil {
		return nil, err
	}
	if bytes.Equal(input, r.spec.Input) {
		return r.spec, nil
	}
	spec := proto.CloneOf(r.spec)
	spec.Input = input
	return spec, nil
}

// Enqueue submits a job, and returns after its commit.
//
// If the response is lost, Enqueue asks the server what has happened, and so never creates the job twice. If it cannot find out before
// the context ends, its [Error] has MayHaveHappened. Concurrent calls share their round trips and commits.
//
// In a handler, pass the handler's context or one derived from it. The new job then stores references in place of the handler's secrets,
// and a retry of the handler gets the job of the earlier attempt instead of a second one.
func (t *Task[In, Out]) Enqueue(ctx context.Context, client *Client, input In, options ...JobOption) (_ *JobHandle[Out], err error) {
	followUps := newFollowUpCall(ctx, client)
	defer followUps.end(&err)
	request := followUps.keyedJob(t.Request(input, options...).withoutGivenSecrets(ctx, client))
	if request.err != nil {
		return nil, request.err
	}
	if recorder := testjob.Of(ctx); recorder != nil {
		return t.Job(client, recordSubmit(recorder, request.outboxEntry())), nil
	}
	requests := []JobRequest{request}
	defer client.startSubmit(ctx, requests)(&err)
	ctx, cancel := transport.Bounded(ctx)
	defer cancel()
	response, err := withSealing(ctx, client, "input", func(sealing values.Sealing) (*batonpb.SubmitResponse, error) {
		spec, err := requests[0].sealed(ctx, sealing)
		if err != nil {
			return nil, err
		}
		return withDefinitions(ctx, client, requests, func() (*batonpb.SubmitResponse, error) { return client.submit(ctx, spec) })
	})
	if err != nil {
		return nil, err
	}
	return newJobHandle[Out](client, response), nil
}

// EnqueueMany submits a job for each of up to 10,000 inputs, all or none. All get the same options, so for jobs with keys use
// [Client.EnqueueMany]. If any of several jobs is refused, the error is a [BulkError].
func (t *Task[In, Out]) EnqueueMany(ctx context.Context, client *Client, inputs []In, options ...JobOption) ([]*JobHandle[Out], error) {
	requests := make([]JobRequest, len(inputs))
	for index, input := range inputs {
		requests[index] = t.Request(input, options...)
		if spec := requests[index].spec; spec.GetUniqueKey() != "" || spec.GetIdempotencyKey() != "" || spec.GetDebounce() != nil {
			return nil, fault.New(ErrInvalidArgument, "Task.EnqueueMany would give all jobs one key, and only one of them would run; "+
				"pass the results of Task.Request to Client.EnqueueMany")
		}
	}
	return enqueueMany[Out](ctx, client, requests)
}

// EnqueueMany submits up to 10,000 jobs of any tasks, all or none. Like [Task.Enqueue], it never creates the jobs twice. For a handle
// with the type of a result, pass its ID to [Task.Job].
//
// If any of several jobs is refused, the error is a [BulkError]. The server refuses a bulk of one job with that job's own error.
func (c *Client) EnqueueMany(ctx context.Context, requests []JobRequest) ([]*JobHandle[json.RawMessage], error) {
	return enqueueMany[json.RawMessage](ctx, c, requests)
}

func enqueueMany[Out any](ctx context.Context, client *Client, requests []JobRequest) (_ []*JobHandle[Out], err error) {
	followUps := newFollowUpCall(ctx, client)
	defer followUps.end(&err)
	requests = allWithoutGivenSecrets(ctx, client, requests)
	for index, request := range requests {
		requests[index] = followUps.keyedJob(request)
	}
	if err := checkRequests(requests); err != nil || len(requests) == 0 {
		return nil, err
	}
	handles := make([]*JobHandle[Out], len(requests))
	if recorder := testjob.Of(ctx); recorder != nil {
		for index, request := range requests {
			handles[index] = &JobHandle[Out]{ID: recordSubmit(recorder, request.outboxEntry()), client: client}
		}
		return handles, nil
	}
	defer client.startSubmit(ctx, requests)(&err)
	ctx, cancel := transport.Bounded(ctx)
	defer cancel()
	responses, err := withSealing(ctx, client, "input", func(sealing values.Sealing) ([]*batonpb.SubmitResponse, error) {
		bulk := &batonpb.SubmitManyRequest{ReportRefused: proto.Bool(true)}
		for index, request := range requests {
			spec, err := request.sealed(ctx, sealing)
			if errors.Is(err, ErrPayloadTooLarge) || errors.Is(err, fault.OpaqueValue) {
				return nil, refusedItem(index, err)
			} else if err != nil {
				return nil, err
			}
			bulk.Jobs = append(bulk.Jobs, spec)
		}
		return withDefinitions(ctx, client, requests, func() ([]*batonpb.SubmitResponse, error) { return client.submitBulk(ctx, bulk) })
	})
	if err != nil {
		return nil, err
	}
	for index, response := range responses {
		handles[index] = newJobHandle[Out](client, response)
	}
	return handles, nil
}

func checkRequests(requests []JobRequest) error {
	for index, request := range requests {
		if err := request.check(); err != nil {
			return refusedItem(index, err)
		}
	}
	return nil
}

func (c *Client) submitBulk(ctx context.Context, bulk *batonpb.SubmitManyRequest) ([]*batonpb.SubmitResponse, error) {
	send := func(ctx context.Context) (*batonpb.SubmitManyResponse, error) {
		return batonpb.NewJobServiceClient(c.channel).SubmitMany(ctx, bulk)
	}
	response, err := submitOnce(ctx, send, c.recoverJobs)
	if err != nil {
		return nil, err
	}
	if response.Refused == nil {
		return response.Jobs, nil
	}
	refusal := &BulkError{cause: fault.New(ErrBulkRejected, "%s", response.Refused.Message)}
	for _, job := range response.Refused.Jobs {
		refusal.Items = append(refusal.Items, BulkItem{int(job.Index), Code(job.Code), job.Message})
	}
	return nil, refusal
}

// withDefinitions calls submit. If the server lacks tasks that this program defines, it sends their definitions and calls submit once more.
// A task that the server already knows is never sent, because this client's definition could replace a newer one from a worker.
func withDefinitions[Response any](ctx context.Context, c *Client, requests []JobRequest, submit func() (Response, error)) (Response, error) {
	response, err := submit()
	if !hasCode(err, ErrTaskNotFound) && !errors.Is(err, ErrNamespaceNotFound) {
		return response, err
	}
	missing := requests
	if bulk, ok := errors.AsType[*BulkError](err); ok {
		missing = nil
		for _, item := range bulk.Items {
			if item.Code == ErrTaskNotFound && item.Index < len(requests) {
				missing = append(missing, requests[item.Index])
			}
		}
	}
	isDefined := map[string]bool{}
	for _, request := range missing {
		if task := request.task; !task.isReference && !isDefined[task.definition.Name] {
			if err := c.putTask(ctx, task.definition); err != nil {
				return response, err
			}
			isDefined[task.definition.Name] = true
		}
	}
	if len(isDefined) == 0 {
		return response, err
	}
	return submit()
}

func (c *Client) putTask(ctx context.Context, definition *batonpb.TaskDefinition) error {
	if _, err := batonpb.NewTaskServiceClient(c.repeating).Put(ctx, definition); err != nil {
		reason := *fault.Of(err)
		reason.Message = "the server does not know the task " + definition.Name + ", and this client cannot define it: " + reason.Message
		return &reason
	}
	return nil
}
