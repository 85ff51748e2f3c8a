package baton

import (
	"cmp"
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
)

// ScheduleRule says when a schedule starts a job. It needs either Cron or Every. See docs/schedules.md.
type ScheduleRule struct {
	// Name identifies the schedule. The default is the name of its task.
	Name string
	// Description is shown in the dashboard.
	Description string
	// Cron is a line such as "0 9 * * 1-5".
	Cron string
	// Every is a fixed interval, counted from the start of 1970 in UTC.
	Every time.Duration
	// TimeZone is an IANA name such as "Europe/Lisbon". The default is UTC.
	TimeZone string
	// Spread delays all ticks of this schedule by a constant of its own, from 0 to this.
	Spread time.Duration
	// Overlap says what a tick does while the job of an earlier one is unfinished: "skip", which is the default, "allow", "buffer_one",
	// "buffer_all" or "cancel_running".
	Overlap string
	// CatchUp says which ticks run after an outage: "last", which is the default, "none" or "all".
	CatchUp string
	// PauseAfterFailures pauses the schedule when the jobs of this many ticks in a row have died. The default is never.
	PauseAfterFailures int
}

// Schedule declares that the server starts a job of the task at each tick of the rule. Each tick starts one job, however many workers
// declare the schedule.
//
// The strings of the input are templates, and can refer to the tick, as in "${tick.nominalTime}". The options cannot have keys or a delay.
// If the server refuses the schedule, the worker logs an error and still runs jobs.
func Schedule[In, Out any](task *Task[In, Out], rule ScheduleRule, input In, options ...JobOption) Declaration {
	return Declaration{func(declared *declarations) error {
		if task == nil {
			return fault.New(ErrInvalidArgument, "Schedule needs a task, got nil")
		}
		name := cmp.Or(rule.Name, task.Name())
		if (rule.Cron == "") == (rule.Every == 0) {
			return fault.New(ErrInvalidArgument, "the schedule %q needs either Cron or Every", name)
		}
		for _, other := range declared.schedules {
			if other.Name == name {
				return fault.New(ErrInvalidArgument, "the worker has two schedules with the name %q; set ScheduleRule.Name", name)
			}
		}
		job, err := newJobSpec(options)
		if err != nil {
			return err
		}
		if job.InputContentType != "" {
			return fault.New(ErrInvalidArgument, "the input of the schedule %q must be JSON, so it cannot have WithContentType", name)
		}
		job.Task = task.Name()
		if job.Input, err = encodeTemplate("schedule "+name, input); err != nil {
			return err
		}
		declared.schedules = append(declared.schedules, rule.toWire(name, job))
		return nil
	}}
}

func (r ScheduleRule) toWire(name string, job *batonpb.JobSpec) *batonpb.ScheduleSpec {
	spec := &batonpb.ScheduleSpec{
		Name:        name,
		Description: r.Description,
		Rule:        &batonpb.ScheduleRule{TimeZone: r.TimeZone},
		Policy:      &batonpb.SchedulePolicy{Overlap: r.Overlap, CatchUp: r.CatchUp},
		Job:         job,
	}
	if r.Cron != "" {
		spec.Rule.Cron = []string{r.Cron}
	} else {
		spec.Rule.Every = &batonpb.ScheduleInterval{IntervalMs: milliseconds(r.Every)}
	}
	if r.Spread != 0 {
		spec.Rule.SpreadMs = proto.Int64(milliseconds(r.Spread))
	}
	if r.PauseAfterFailures != 0 {
		spec.Policy.PauseAfterFailures = proto.Int32(clampedInt32(r.PauseAfterFailures))
	}
	return spec
}
