package baton

import (
	"cmp"
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
)

// Limit bounds how many jobs of a task run or start, on all workers together. It needs a Count, a Rate, a Breaker or Ordered.
type Limit struct {
	// Name is needed if a task has several limits. The default is "limit".
	Name string
	// Key is a template such as "${input.customerId}". Each of its values has its own count and rate, and a job without a value is
	// refused. With "${input.customerId?}", such a job is accepted, and is not limited. Without a key, all jobs of the task share the limit.
	Key string
	// Count is the number of jobs with one key that run at the same time, or the number of permits if jobs take several.
	Count int
	// Rate bounds how many jobs with one key start in a period.
	Rate Rate
	// Breaker makes the jobs of a key wait, and keep their attempts, while those attempts keep failing. &Breaker{} has the defaults.
	Breaker *Breaker
	// Permits is how many permits a job takes of Count and of Rate: a number, or a template that gives one. The default is 1.
	Permits string
	// Weight lets keys share their queue by weight: a number from 1 to 1,000, or a template that gives one.
	Weight string
	// WhenFull says what happens to a new job while the unfinished jobs with its key take the whole count. The default is [WhenFullWait].
	WhenFull WhenFull
	// Ordered runs the jobs of a key one at a time, in the order in which they were accepted. See docs/ordering.md.
	Ordered bool
	// EndsOrder removes the order from a limit that had one. Leaving out Ordered does not, so that an older worker cannot end an order.
	EndsOrder bool
	// SkipsDead lets the later jobs of an ordered key run after a job is dead. By default they wait until it is redriven or skipped.
	SkipsDead bool
	// SharedAs gives ordered limits with the same value here, also of other tasks, one order for equal keys.
	SharedAs string
}

// Rate is a number of starts in a period. The starts are evenly spaced, apart from a burst.
type Rate struct {
	Count int
	Per   time.Duration
	// Burst is the number of jobs that start at once after a rest. The default is 1.
	Burst int
	// Windowed counts anew at each full period of the UTC clock, and lets jobs start at any time in between.
	Windowed bool
}

// Breaker has the settings of a circuit breaker. See docs/limits.md#circuit-breakers.
type Breaker struct {
	// Failures is the number of consecutive failures that trip the breaker. The default is 5.
	Failures int
	// Probe is the wait before the first probe, which doubles after each failed probe up to ProbeMax. The defaults are 5 seconds and 5 minutes.
	Probe, ProbeMax time.Duration
	// GiveUp is how long the breaker can be tripped before a failed probe uses up an attempt of its job. The default is 24 hours.
	GiveUp time.Duration
}

func (b *Breaker) message() *batonpb.Breaker {
	if b == nil {
		return nil
	}
	optional := func(duration time.Duration) *int64 {
		if duration == 0 {
			return nil
		}
		return new(milliseconds(duration))
	}
	wire := &batonpb.Breaker{ProbeMs: optional(b.Probe), ProbeMaxMs: optional(b.ProbeMax), GiveUpMs: optional(b.GiveUp)}
	if b.Failures != 0 {
		wire.Failures = new(clampedInt32(b.Failures))
	}
	return wire
}

// WhenFull says what happens to a new job or run whose limit is reached.
type WhenFull string

// The choices of [WhenFull].
const (
	WhenFullWait    WhenFull = "wait"    // The new one waits.
	WhenFullRefuse  WhenFull = "refuse"  // The call fails with ErrJobLimitReached or ErrRunLimitReached.
	WhenFullDrop    WhenFull = "drop"    // The new one is cancelled at once.
	WhenFullReplace WhenFull = "replace" // The oldest job, or the other runs, are cancelled.
)

// WithLimit adds a limit to a task.
func WithLimit(limit Limit) TaskOption {
	return taskOption(func(b *taskBuilder) {
		wire := &batonpb.JobLimit{
			Name:     cmp.Or(limit.Name, "limit"),
			Key:      limit.Key,
			Permits:  limit.Permits,
			Weight:   limit.Weight,
			WhenFull: string(limit.WhenFull),
			Breaker:  limit.Breaker.message(),
		}
		if limit.Count != 0 {
			wire.Count = proto.Int32(clampedInt32(limit.Count))
		}
		if rate := limit.Rate; rate != (Rate{}) {
			wire.Rate = &batonpb.JobRate{Count: clampedInt32(rate.Count), PerMs: milliseconds(rate.Per), IsWindowed: rate.Windowed}
			if rate.Burst != 0 {
				wire.Rate.Burst = proto.Int32(clampedInt32(rate.Burst))
			}
		}
		if limit.Ordered && limit.EndsOrder {
			b.shared.refuse("the limit %q cannot have both Ordered and EndsOrder", wire.Name)
		}
		if limit.Ordered || limit.EndsOrder {
			wire.Ordered = proto.Bool(limit.Ordered)
		}
		if limit.SkipsDead {
			wire.WhenDead = proto.String("skip")
		}
		if limit.SharedAs != "" {
			wire.SharedAs = proto.String(limit.SharedAs)
		}
		b.definition.Limits = append(b.definition.Limits, wire)
	})
}
