package baton

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/values"
)

const (
	failureHookPrefix = "on-failure:"
	functionPrefix    = "function:"
)

// Declaration is a part of a worker's code: a handler from [Handle], a failure hook from [HandleFailure], a [Schedule], or a subscription
// from [Subscribe]. The worker sends its declarations to the server whenever it connects.
type Declaration struct{ addTo func(*declarations) error }

// declarations are those of one worker.
type declarations struct {
	tasks         []*batonpb.TaskDefinition
	handlers      map[string]handler
	schedules     []*batonpb.ScheduleSpec
	subscriptions []*batonpb.AppSubscriptionSpec
}

// handler is the code of one task, without its types.
type handler struct {
	prepare             prepareCall
	abortsOnLeaseExpiry bool
}

// prepareCall decodes the input of a job.
type prepareCall func(info JobInfo, input []byte) (handlerCall, error)

// handlerCall calls the user's function for one job.
type handlerCall struct {
	job *JobInfo
	run func(context.Context) (any, error)
}

// Handle declares the function that runs the jobs of a task. The worker calls it in a new goroutine for each attempt.
//
// A nil error means that the job has succeeded with the result, even if ctx was cancelled. Any other error is retried, unless it comes from
// [Fatal], [RetryAfter], [Snooze], [RateLimited] or [CancelJob]. A panic counts as an error with the code "panic".
//
// The context is cancelled when the job is cancelled or times out, and at a forced shutdown; [context.Cause] says why.
//
// If In has the method Validate() error, the worker calls it first. An input that fails it, or that cannot be decoded, makes the job dead
// with the code invalid_input. An input that is not JSON needs []byte as In.
func Handle[In, Out any](task *Task[In, Out], run func(ctx context.Context, job *Job[In]) (Out, error), options ...HandlerOption) Declaration {
	return Declaration{func(declared *declarations) error {
		if task == nil || run == nil {
			return fault.New(ErrInvalidArgument, "Handle needs a task and a function, got nil")
		}
		if strings.HasPrefix(task.Name(), functionPrefix) {
			return fault.New(ErrInvalidArgument, "the Go SDK does not support durable functions, so it cannot handle the task %q", task.Name())
		}
		if strings.HasPrefix(task.Name(), failureHookPrefix) {
			return fault.New(ErrInvalidArgument, "the task %q has the name of a failure hook; declare it with HandleFailure", task.Name())
		}
		// The types are checked here, or every job would fail later. With a bad result type, it would fail after the handler has had its
		// effect.
		if err := cmp.Or(values.CheckReadable("input", reflect.TypeFor[In]()), values.CheckWritable("result", reflect.TypeFor[Out]())); err != nil {
			return fault.New(ErrInvalidArgument, "cannot handle the task %q: %w", task.Name(), err)
		}
		return declared.addTask(task.settings, options, func(info JobInfo, input []byte) (handlerCall, error) {
			job := &Job[In]{JobInfo: info}
			err := decodeInput(input, info.ContentType, &job.Input)
			return handlerCall{&job.JobInfo, func(ctx context.Context) (any, error) { return run(ctx, job) }}, err
		})
	}}
}

// HandlerOption is an option of [Handle].
type HandlerOption func(*handler)

// AbortOnLeaseExpiry cancels the handler's context as soon as no server confirms the worker's lease, which is before another worker can
// start the job. The handler's result is then ignored. Use it if two attempts must never overlap. The price is that an outage of the
// database repeats the job.
func AbortOnLeaseExpiry() HandlerOption { return func(h *handler) { h.abortsOnLeaseExpiry = true } }

// Failure is the input of a failure hook. It describes a dead job.
type Failure[In any] struct {
	// JobID is the id of the dead job. The hook's own job has another one.
	JobID string
	// Attempt is the number of the dead job's last attempt, or 0 if the job never started.
	Attempt int
	// RunID is the run that owns the dead job, or "".
	RunID string
	// Code and Message are those of the dead job's error.
	Code, Message string
	// Input is that of the dead job, except that secrets are not filled in. It is the zero value if InputErr is set.
	Input In
	// InputErr says why the input does not fit In, which may be why the job has died.
	InputErr error
	// RawInput is the input before it was decoded.
	RawInput json.RawMessage
}

// HandleFailure declares a hook that runs at least once each time a job of the task becomes dead, whatever the cause. The same worker must
// [Handle] the task. The hook is a job of its own, with the given options, and is retried like any other. See docs/reliable-handlers.md.
func HandleFailure[In, Out any](task *Task[In, Out], run func(ctx context.Context, job *Job[Failure[In]]) error, options ...TaskOption) Declaration {
	return Declaration{func(declared *declarations) error {
		if task == nil || run == nil {
			return fault.New(ErrInvalidArgument, "HandleFailure needs a task and a function, got nil")
		}
		described := append([]TaskOption{WithDescription("The failure hook of " + task.Name() + ".")}, options...)
		// The hook has no schema, because it also gets the inputs that the task has refused.
		hook := NewTask[any, any](failureHookPrefix+task.Name(), described...)
		return declared.addTask(hook.settings, nil, func(info JobInfo, input []byte) (handlerCall, error) {
			dead := info.attempt.Job.Failure
			if dead == nil {
				return handlerCall{}, fault.New(ErrInvalidInput, "the job of a failure hook names no dead job; redrive the one that Baton has made")
			}
			job := &Job[Failure[In]]{info, Failure[In]{
				JobID: dead.JobId, Attempt: int(dead.Attempt), RunID: dead.GetRunId(), Code: dead.Code, Message: dead.Message, RawInput: input,
			}}
			job.Input.Input, job.Input.InputErr = decodeDeadInput[In](input, info.ContentType)
			return handlerCall{&job.JobInfo, func(ctx context.Context) (any, error) { return nil, run(ctx, job) }}, nil
		})
	}}
}

// Subscription says which app events start a job. See docs/app-events.md.
type Subscription struct {
	// Event is the name of the events.
	Event string
	// Filter is a condition such as `payload.cents > 0`. The default is all events of that name.
	Filter string
	// Input is a template for the job's input, such as map[string]any{"id": "${payload.userId}"}. The default is the event's payload.
	Input any
}

// Subscribe declares that each matching app event starts a job of the task.
func Subscribe[In, Out any](task *Task[In, Out], subscription Subscription) Declaration {
	return Declaration{func(declared *declarations) (err error) {
		if task == nil {
			return fault.New(ErrInvalidArgument, "Subscribe needs a task, got nil")
		}
		spec := &batonpb.AppSubscriptionSpec{Event: subscription.Event, Task: proto.String(task.Name())}
		if subscription.Filter != "" {
			spec.Filter = &subscription.Filter
		}
		if subscription.Input != nil {
			spec.Input, err = encodeTemplate("subscription to "+subscription.Event, subscription.Input)
		}
		declared.subscriptions = append(declared.subscriptions, spec)
		return err
	}}
}

// encodeTemplate encodes the input of a schedule or a subscription, which is never stored by reference.
func encodeTemplate(owner string, input any) ([]byte, error) {
	text, err := values.Marshal("input", input)
	if err != nil {
		return nil, fault.New(ErrInvalidArgument, "the input of the %s is not JSON: %w", owner, err)
	}
	if values.RefuseSecrets("input", text) != nil {
		return nil, fault.New(ErrInvalidArgument, "the input of the %s is a template; write ${secret.name} in it instead of calling Secret", owner)
	}
	return values.Escape(text), nil
}

func collectDeclarations(all []Declaration) (*declarations, error) {
	declared := &declarations{handlers: map[string]handler{}}
	for index, declaration := range all {
		if declaration.addTo == nil {
			return nil, fault.New(ErrInvalidArgument, "declaration %d of the worker is empty; make it with Handle", index)
		}
		if err := declaration.addTo(declared); err != nil {
			return nil, err
		}
	}
	if len(declared.tasks) == 0 {
		return nil, fault.New(ErrInvalidArgument, "a worker needs at least one declaration from Handle")
	}
	for _, task := range declared.tasks {
		if _, hasHook := declared.handlers[failureHookPrefix+task.Name]; hasHook {
			task.HasFailureHook = proto.Bool(true)
		}
		owner, isHook := strings.CutPrefix(task.Name, failureHookPrefix)
		if _, isHandled := declared.handlers[owner]; isHook && !isHandled {
			return nil, fault.New(ErrInvalidArgument, "the worker has a failure hook for the task %q, so it must also handle that task", owner)
		}
	}
	return declared, nil
}

func (d *declarations) addTask(task taskSettings, options []HandlerOption, prepare prepareCall) error {
	name := task.definition.GetName()
	switch _, isTaken := d.handlers[name]; {
	case task.err != nil:
		return task.err
	case task.isReference || task.definition == nil:
		// A task from TaskNamed has an empty definition, which would replace the real one on the server, including its limits.
		return fault.New(ErrInvalidArgument, "a worker defines the tasks that it handles, so make the task %q with NewTask", name)
	case isTaken:
		return fault.New(ErrInvalidArgument, "the worker has two handlers for the task %q", name)
	}
	d.tasks = append(d.tasks, proto.CloneOf(task.definition))
	added := handler{prepare: prepare}
	for _, option := range options {
		option(&added)
	}
	d.handlers[name] = added
	return nil
}

// queues returns the queues to which the jobs of the worker's tasks go by default.
func (d *declarations) queues() []string {
	queues := []string{"default"}
	add := func(queue string) {
		if queue = cmp.Or(queue, "default"); !slices.Contains(queues, queue) {
			queues = append(queues, queue)
		}
	}
	for _, task := range d.tasks {
		add(task.Queue)
	}
	for _, schedule := range d.schedules {
		if _, isHandled := d.handlers[schedule.Job.Task]; isHandled {
			add(schedule.Job.Queue)
		}
	}
	return queues
}
