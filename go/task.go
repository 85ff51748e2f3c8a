package baton

import (
	"cmp"
	"reflect"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/values"
)

// Task is a named kind of work, with the types of its input and its result. Callers enqueue it, and workers register a handler for it, so
// it is usually a variable in a package that both import. Inputs and results are encoded by encoding/json.
type Task[In, Out any] struct {
	settings taskSettings
}

// taskSettings is the part of a task that does not depend on its types. It never changes after NewTask.
type taskSettings struct {
	definition *batonpb.TaskDefinition
	// isReference is true for the result of TaskNamed, whose definition has only a name and must never reach a server.
	isReference bool
	// err is the first mistake in the options. NewTask initialises package variables and returns no error, so the task's first use reports
	// it.
	err error
}

// NewTask defines a task. Its options are the defaults of its jobs.
//
// A worker sends the definition to the server when it connects. If a client enqueues the task before any worker has done so, the client
// sends the definition. An invalid name or option is reported then.
//
// The definition has a JSON Schema of In, by which the server refuses a job that lacks a field or has a value of the wrong kind. A field is
// optional if it is a pointer or an interface, or has the tag option omitempty or omitzero.
func NewTask[In, Out any](name string, options ...TaskOption) *Task[In, Out] {
	builder := taskBuilder{
		taskSettings: taskSettings{definition: &batonpb.TaskDefinition{Name: name}},
		shared:       jobOptions{spec: &batonpb.JobSpec{}},
	}
	for _, option := range options {
		option.applyToTask(&builder)
	}
	if builder.definition.InputSchema == nil && builder.err == nil {
		var err error
		if builder.definition.InputSchema, err = values.Schema(reflect.TypeFor[In]()); err != nil {
			builder.err = fault.New(ErrInvalidArgument, "cannot derive the input schema of task %q; pass WithInputSchema: %w", name, err)
		}
	}
	return &Task[In, Out]{builder.finish()}
}

// TaskNamed refers to a task that is defined elsewhere, such as in a TypeScript or Python worker. Unlike with [NewTask], a client never
// defines the task, so a misspelt name fails with [ErrTaskNotFound].
func TaskNamed[In, Out any](name string) *Task[In, Out] {
	return &Task[In, Out]{taskSettings{definition: &batonpb.TaskDefinition{Name: name}, isReference: true}}
}

// Name returns the name of the task.
func (t *Task[In, Out]) Name() string { return t.settings.definition.GetName() }

// taskBuilder collects the options of a task. The options that tasks share with jobs go into a JobSpec first, so that each is implemented
// once.
type taskBuilder struct {
	taskSettings
	shared jobOptions
}

func (b *taskBuilder) finish() taskSettings {
	definition, spec := b.definition, b.shared.spec
	definition.Queue = spec.Queue
	definition.MaxAttempts = spec.MaxAttempts
	definition.Retry = spec.Retry
	definition.AttemptTimeoutMs = spec.AttemptTimeoutMs
	definition.QueueTimeoutMs = spec.QueueTimeoutMs
	definition.DeadlineMs = spec.DeadlineMs
	definition.HeartbeatTimeoutMs = spec.HeartbeatTimeoutMs
	definition.CancelGraceMs = spec.CancelGraceMs
	definition.Wants = spec.Wants
	definition.Idempotent = spec.Idempotent
	definition.RetentionMs = spec.RetentionMs
	definition.DeadRetentionMs = spec.DeadRetentionMs
	b.err = cmp.Or(b.err, b.shared.err)
	return b.taskSettings
}

// TaskOption is an option of [NewTask].
type TaskOption interface{ applyToTask(*taskBuilder) }

type taskOption func(*taskBuilder)

func (apply taskOption) applyToTask(builder *taskBuilder) { apply(builder) }

// WithDescription describes a task for the dashboard and the baton command.
func WithDescription(description string) TaskOption {
	return taskOption(func(b *taskBuilder) { b.definition.Description = description })
}

// WithInputSchema replaces the JSON Schema that [NewTask] derives from the input's type. It takes a value that encodes to a schema, such as
// a json.RawMessage. With the schema {}, the server accepts any input.
func WithInputSchema(schema any) TaskOption {
	return taskOption(func(b *taskBuilder) {
		text, err := values.Marshal("schema", schema)
		if err != nil {
			b.err = fault.New(ErrInvalidArgument, "the input schema of task %q is not JSON: %w", b.definition.Name, err)
		}
		b.definition.InputSchema = text
	})
}

// WithNotify names the channels that are told when a job of the task is dead.
func WithNotify(channels ...string) TaskOption {
	return taskOption(func(b *taskBuilder) { b.definition.Notify = append(b.definition.Notify, channels...) })
}
