package baton

// The server checks the bounds of all options, so that they are written in one place. docs/job-reference.md lists them.

import (
	"maps"
	"math"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
)

// JobOption is an option of a job. An option that a job does not set comes from its task, and then from the server's defaults.
type JobOption interface{ applyToJob(*jobOptions) }

// TaskOrJobOption is an option that a task sets for all its jobs, and that a job can override.
type TaskOrJobOption interface {
	TaskOption
	JobOption
}

// JobOrRunOption is an option of both jobs and runs.
type JobOrRunOption interface {
	JobOption
	RunOption
}

// RunOption is an option of [Workflow.Start].
type RunOption interface{ applyToRun(*runOptions) }

type jobOptions struct {
	spec *batonpb.JobSpec
	err  error
}

// runOptions keeps the options that runs share with jobs in a JobSpec, so that each option is implemented once.
type runOptions struct {
	shared  jobOptions
	request *batonpb.StartRunRequest
}

// newJobSpec returns a JobSpec with the options, and without a task or an input.
func newJobSpec(options []JobOption) (*batonpb.JobSpec, error) {
	collected := jobOptions{spec: &batonpb.JobSpec{}}
	for _, option := range options {
		option.applyToJob(&collected)
	}
	if collected.spec.UniqueKey == "" && (collected.spec.OnConflict != "" || collected.spec.UniqueScope != nil) {
		collected.refuse("WithRejectOnConflict and WithNamespaceScope need WithUniqueKey")
	}
	return collected.spec, collected.err
}

func (o *jobOptions) refuse(format string, arguments ...any) {
	if o.err == nil {
		o.err = fault.New(ErrInvalidArgument, format, arguments...)
	}
}

// key refuses an empty key. On the wire it would mean "no key", and a job whose order id is missing would lose its protection silently.
func (o *jobOptions) key(option, key string) string {
	if key == "" {
		o.refuse("the key of %s must not be empty", option)
	}
	return key
}

func (o *jobOptions) wants() *batonpb.Wants {
	if o.spec.Wants == nil {
		o.spec.Wants = &batonpb.Wants{}
	}
	return o.spec.Wants
}

// option implements TaskOption, JobOption and RunOption. The result type of each With function says where that option is allowed.
type option func(*jobOptions)

func (apply option) applyToJob(options *jobOptions)   { apply(options) }
func (apply option) applyToTask(builder *taskBuilder) { apply(&builder.shared) }
func (apply option) applyToRun(options *runOptions)   { apply(&options.shared) }

// milliseconds rounds away from zero, so that a short duration does not become 0, which often means "no limit".
func milliseconds(duration time.Duration) int64 {
	whole, rest := duration.Milliseconds(), duration%time.Millisecond
	return whole + int64(max(-1, min(1, rest)))
}

// clampedInt32 saturates a number that does not fit, so that the server refuses it. A plain conversion could wrap it into a valid value.
func clampedInt32(number int) int32 { return int32(max(math.MinInt32, min(math.MaxInt32, number))) }

// WithQueue selects the queue. The default is "default".
func WithQueue(queue string) TaskOrJobOption {
	return option(func(o *jobOptions) { o.spec.Queue = queue })
}

// WithMaxAttempts sets the number of failed attempts after which a job is dead, from 1 to 1,000. The default is the server's, usually 10.
func WithMaxAttempts(count int) TaskOrJobOption {
	return option(func(o *jobOptions) { o.spec.MaxAttempts = proto.Int32(clampedInt32(count)) })
}

// RetryPolicy says how long a job waits after a failed attempt.
type RetryPolicy struct {
	// Strategy is [RetryExponential] by default.
	Strategy RetryStrategy
	// Base is the first delay. The default is 1 second, and the shortest is 1 millisecond.
	Base time.Duration
	// Max is the longest delay, unless Base is longer. The default is 1 hour.
	Max time.Duration
	// NoJitter waits for exactly the computed delay. By default, a job waits for a random time between 0 and that delay.
	NoJitter bool
}

// RetryStrategy says how the delay grows with the number n of failures.
type RetryStrategy string

// The choices of [RetryStrategy].
const (
	RetryFixed       RetryStrategy = "fixed"       // Base
	RetryLinear      RetryStrategy = "linear"      // Base · n
	RetryExponential RetryStrategy = "exponential" // Base · 2^(n−1)
)

// WithRetry sets the delays between attempts.
func WithRetry(policy RetryPolicy) TaskOrJobOption {
	return option(func(o *jobOptions) {
		o.spec.Retry = &batonpb.RetryPolicy{Strategy: string(policy.Strategy)}
		if policy.Base != 0 {
			o.spec.Retry.BaseMs = proto.Int64(milliseconds(policy.Base))
		}
		if policy.Max != 0 {
			o.spec.Retry.MaxMs = proto.Int64(milliseconds(policy.Max))
		}
		if policy.NoJitter {
			o.spec.Retry.Jitter = "none"
		}
	})
}

// WithAttemptTimeout bounds one attempt. The default is 1 hour, and 0 means no limit.
func WithAttemptTimeout(timeout time.Duration) TaskOrJobOption {
	return option(func(o *jobOptions) { o.spec.AttemptTimeoutMs = proto.Int64(milliseconds(timeout)) })
}

// WithQueueTimeout bounds the time from when a job is due until its first attempt starts. The default, 0, means no limit.
func WithQueueTimeout(timeout time.Duration) TaskOrJobOption {
	return option(func(o *jobOptions) { o.spec.QueueTimeoutMs = proto.Int64(milliseconds(timeout)) })
}

// WithDeadline bounds a whole job, retries included. The default, 0, means no limit.
func WithDeadline(timeout time.Duration) TaskOrJobOption {
	return option(func(o *jobOptions) { o.spec.DeadlineMs = proto.Int64(milliseconds(timeout)) })
}

// WithHeartbeatTimeout bounds the time between two progress reports or heartbeats of a handler. The default, 0, means no limit.
func WithHeartbeatTimeout(timeout time.Duration) TaskOrJobOption {
	return option(func(o *jobOptions) { o.spec.HeartbeatTimeoutMs = proto.Int64(milliseconds(timeout)) })
}

// WithCancelGrace sets how long a handler may take to return after its context was cancelled. The default is 10 seconds.
func WithCancelGrace(grace time.Duration) TaskOrJobOption {
	return option(func(o *jobOptions) { o.spec.CancelGraceMs = proto.Int64(milliseconds(grace)) })
}

// WithRequiredLabels lets only workers with these labels run a job. A value such as ">=2.1" is a minimum version.
func WithRequiredLabels(labels map[string]string) TaskOrJobOption {
	return option(func(o *jobOptions) { o.wants().Requires = maps.Clone(labels) })
}

// WithPreferredLabels gives a job to workers with these labels first, if they have a free slot.
func WithPreferredLabels(labels map[string]string) TaskOrJobOption {
	return option(func(o *jobOptions) { o.wants().Prefers = maps.Clone(labels) })
}

// WithSlots sets how many slots of its worker a job takes while it runs. The default is 1.
func WithSlots(count int) TaskOrJobOption {
	return option(func(o *jobOptions) {
		if count == 0 {
			o.refuse("WithSlots needs at least 1, got 0")
		}
		o.wants().Slots = clampedInt32(count)
	})
}

// WithAtMostOnce makes an attempt that may have had its effect the last one. The other SDKs call this option "idempotent: false".
func WithAtMostOnce() TaskOrJobOption {
	return option(func(o *jobOptions) { o.spec.Idempotent = proto.Bool(false) })
}

// WithRetention deletes a job this long after it has succeeded or was cancelled, at least a minute, unless the server's retention ends earlier.
func WithRetention(retention time.Duration) TaskOrJobOption {
	return option(func(o *jobOptions) { o.spec.RetentionMs = proto.Int64(milliseconds(retention)) })
}

// WithDeadRetention deletes a dead job this long after its end. Without it, the job stays until it is redriven or dismissed.
func WithDeadRetention(retention time.Duration) TaskOrJobOption {
	return option(func(o *jobOptions) { o.spec.DeadRetentionMs = proto.Int64(milliseconds(retention)) })
}

// WithPriority lets jobs with a higher priority start first. It is from -100 to 100, and the default is 0.
func WithPriority(priority int) JobOption {
	return option(func(o *jobOptions) { o.spec.Priority = proto.Int32(clampedInt32(priority)) })
}

// WithDelay postpones the start. It cannot be combined with [WithRunAt].
func WithDelay(delay time.Duration) JobOrRunOption {
	return option(func(o *jobOptions) { o.spec.DelayMs = proto.Int64(milliseconds(delay)) })
}

// WithRunAt sets the earliest start.
func WithRunAt(start time.Time) JobOrRunOption {
	return option(func(o *jobOptions) {
		if start.IsZero() {
			o.refuse("WithRunAt got the zero time; leave the option out to start at once")
		}
		o.spec.RunAt = timestamppb.New(start)
	})
}

// WithTags adds tags by which the job or run can be found, up to 16 in all.
func WithTags(tags ...string) JobOrRunOption {
	return option(func(o *jobOptions) { o.spec.Tags = append(o.spec.Tags, tags...) })
}

// WithIdempotencyKey makes a repeat of the same request return the first job or run. A different request with the same key fails with
// [ErrIdempotencyConflict]. By default, the key of a job is kept for 24 hours.
func WithIdempotencyKey(key string) JobOrRunOption {
	return option(func(o *jobOptions) { o.spec.IdempotencyKey = o.key("WithIdempotencyKey", key) })
}

// WithUniqueKey returns the unfinished job or run that holds this key, if there is one, instead of creating another. Each task and each
// workflow has its own keys.
func WithUniqueKey(key string) JobOrRunOption {
	return option(func(o *jobOptions) { o.spec.UniqueKey = o.key("WithUniqueKey", key) })
}

// WithRejectOnConflict fails with [ErrUniqueConflict] if an unfinished job or run holds the key of [WithUniqueKey].
func WithRejectOnConflict() JobOrRunOption {
	return option(func(o *jobOptions) { o.spec.OnConflict = "reject" })
}

// WithNamespaceScope makes all tasks of the namespace share the key of [WithUniqueKey].
func WithNamespaceScope() JobOption {
	return option(func(o *jobOptions) { o.spec.UniqueScope = proto.String("namespace") })
}

// Debounce turns the calls with one key into one job or run, which has the input and options of the last call.
type Debounce struct {
	// Key is required. Each task and each workflow has its own keys.
	Key string
	// Delay is required. It is the time from the last call to the start.
	Delay time.Duration
	// MaxDelay is the longest time from the first call to the start. The default is no limit.
	MaxDelay time.Duration
}

// WithDebounce debounces a job or run. It cannot be combined with [WithDelay], [WithRunAt] or [WithUniqueKey].
func WithDebounce(debounce Debounce) JobOrRunOption {
	return option(func(o *jobOptions) {
		o.spec.Debounce = &batonpb.Debounce{Key: o.key("WithDebounce", debounce.Key), DelayMs: milliseconds(debounce.Delay)}
		if debounce.MaxDelay != 0 {
			o.spec.Debounce.MaxDelayMs = proto.Int64(milliseconds(debounce.MaxDelay))
		}
	})
}

// WithContentType sends the input, which must be a []byte, as bytes of this type instead of as JSON.
func WithContentType(contentType string) JobOption {
	return option(func(o *jobOptions) { o.spec.InputContentType = contentType })
}

// WithTraceParent names the span that the job or run belongs to, in the form of the W3C header traceparent.
func WithTraceParent(traceParent string) JobOrRunOption {
	return option(func(o *jobOptions) { o.spec.TraceParent = traceParent })
}
