package link

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
)

// postponement is the delay of a job whose earlier handler still runs in this process.
const postponement = 2 * time.Second

// lateDelay is the delay of a job that is returned because its deadline has passed. The server then
// ends the job. The worker's estimate of a deadline is a little early. If the server disagrees, the
// delay keeps the job from going back and forth at full speed.
const lateDelay = 100 * time.Millisecond

// accept queues the jobs that a server has sent. It ignores an attempt if the worker already holds
// it, or a later attempt of the same job.
func (l *Link) accept(jobs []*batonpb.LeasedJob, now instant) {
	for _, job := range jobs {
		if known := l.held[job.JobId]; known != nil {
			if known.Job.Attempt >= job.Attempt {
				continue
			}
			l.disown(known, "a newer attempt of the job has arrived")
		}
		l.arrivalCount++
		attempt := &Attempt{Job: job, link: l, arrival: l.arrivalCount, graceEndsAt: never, deadlineAt: never}
		if job.DeadlineMs != nil {
			attempt.deadlineAt = l.session.beats.answeredSentAt + milliseconds(job.GetDeadlineMs())
		}
		l.held[job.JobId] = attempt
		hasRoom := l.runningSlots+l.waitingSlots+attempt.slots() <= int(l.hello.Slots+l.hello.Prefetch)
		l.waiting = append(l.waiting, attempt)
		l.waitingSlots += attempt.slots()
		switch {
		case l.hasDisownedHandler(job.JobId, now):
			l.report(attempt, &batonpb.Outcome{Kind: "snoozed", DelayMs: proto.Int64(postponement.Milliseconds())})
		case l.phase != linkRunning || !hasRoom:
			l.returnJob(attempt)
		}
	}
}

// startWaiting starts jobs in their order of arrival, because the server counts timeouts in that order.
func (l *Link) startWaiting() {
	if len(l.waiting) == 0 {
		return
	}
	now := l.checkLease()
	for len(l.waiting) > 0 && l.lease.isValid(now) && !l.outcomes.isFull() {
		attempt := l.waiting[0]
		if l.runningSlots > 0 && l.runningSlots+attempt.slots() > int(l.hello.Slots) {
			return
		}
		if now >= attempt.deadlineAt {
			l.report(attempt, &batonpb.Outcome{Kind: "snoozed", DelayMs: proto.Int64(lateDelay.Milliseconds())})
			continue
		}
		l.release(attempt)
		attempt.phase, attempt.startedAt = attemptRunning, now
		attempt.ctx, attempt.cancel = context.WithCancelCause(l.handlerContext)
		l.running[attempt] = struct{}{}
		l.runningSlots += attempt.slots()
		if attempt.Job.GetHasStreams() {
			attempt.openWriter()
		}
		go l.config.Run(attempt)
	}
}

// report ends a waiting or running attempt with an outcome.
func (l *Link) report(attempt *Attempt, outcome *batonpb.Outcome) {
	outcome.JobId, outcome.Attempt = attempt.Job.JobId, attempt.Job.Attempt
	if attempt.phase == attemptRunning {
		outcome.DurationMs = (l.now() - attempt.startedAt).Round(time.Millisecond).Milliseconds()
	}
	if attempt.usage != nil {
		outcome.LimitReport = cmp.Or(outcome.LimitReport, &batonpb.LimitReport{})
		outcome.LimitReport.Usage, attempt.usage = attempt.usage, nil
	}
	if l.progress.waiting[attempt] != nil {
		// The waiting progress is sent at once, because the server drops progress that arrives
		// after the outcome.
		l.progress.dueAt = 0
	}
	l.release(attempt)
	attempt.phase = attemptReported
	l.outcomes.add(outcome, l.logs.added)
	l.wakeWriter()
}

// returnJob puts an unstarted job back into its queue, which counts neither as a failure nor as a loss.
func (l *Link) returnJob(attempt *Attempt) {
	l.report(attempt, &batonpb.Outcome{Kind: "snoozed", DelayMs: proto.Int64(0), IsUnstarted: proto.Bool(true)})
}

func (l *Link) returnWaiting() {
	for len(l.waiting) > 0 {
		l.returnJob(l.waiting[0])
	}
}

// release frees the slots that an attempt takes or waits for. The caller sets the next phase.
func (l *Link) release(attempt *Attempt) {
	switch attempt.phase {
	case attemptWaiting:
		l.waitingSlots -= attempt.slots()
		if index := slices.Index(l.waiting, attempt); index == 0 {
			l.waiting[0], l.waiting = nil, l.waiting[1:]
		} else {
			l.waiting = slices.Delete(l.waiting, index, index+1)
		}
	case attemptRunning:
		l.runningSlots -= attempt.slots()
		delete(l.running, attempt)
		attempt.cancel(nil)
		if attempt.endLifetime != nil {
			attempt.endLifetime(errAttemptOver)
		}
		if attempt.writer != nil {
			l.appends.fail(attempt.writer, errStaleWriter)
		}
	case attemptReported, attemptOver:
	}
}

func (l *Link) acknowledge(ack *batonpb.OutcomesAck) {
	l.outcomes.acknowledge(ack, func(outcome *batonpb.Outcome) {
		if attempt := l.find(outcome.JobId, outcome.Attempt); attempt != nil && attempt.phase == attemptReported {
			attempt.phase = attemptOver
			delete(l.held, outcome.JobId)
		}
	})
	for _, stale := range ack.Stale {
		l.log.warn("the server has rejected an outcome, because this worker no longer owns the attempt",
			"jobId", stale.JobId, "attempt", stale.Attempt)
	}
}

// heldSecrets lists the secrets of the held attempts, for a Hello. Each is listed once, or thousands
// of prefetched jobs would make the Hello too large.
func (l *Link) heldSecrets() *batonpb.JobSecrets {
	distinct := map[[2]string]*batonpb.JobSecret{}
	for _, attempt := range l.held {
		for _, secret := range attempt.Job.GetSecrets().GetSecrets() {
			distinct[[2]string{secret.Name, secret.Value}] = secret
		}
	}
	if len(distinct) == 0 {
		return nil
	}
	return &batonpb.JobSecrets{Secrets: slices.Collect(maps.Values(distinct))}
}

// claims lists the attempts that the worker holds, for a Hello. Waiting attempts are in the order
// in which they will start.
func (l *Link) claims(now instant) []*batonpb.HeldAttempt {
	byArrival := func(a, b *Attempt) int { return cmp.Compare(a.arrival, b.arrival) }
	claims := make([]*batonpb.HeldAttempt, 0, len(l.held))
	for _, attempt := range slices.SortedFunc(maps.Values(l.held), byArrival) {
		claim := &batonpb.HeldAttempt{JobId: attempt.Job.JobId, Attempt: attempt.Job.Attempt}
		if attempt.phase == attemptRunning {
			// The timeout starts anew after a transfer.
			claim.RunningMs = proto.Int64(max(0, now-max(attempt.startedAt, attempt.transferEndedAt)).Milliseconds())
			if attempt.isTransferReported {
				attempt.reportTransfer(true)
			}
		}
		claims = append(claims, claim)
	}
	return claims
}

func (l *Link) find(jobID string, number int32) *Attempt {
	if attempt := l.held[jobID]; attempt != nil && attempt.Job.Attempt == number {
		return attempt
	}
	return nil
}

func (l *Link) isIdle() bool { return len(l.held) == 0 && l.outcomes.count == 0 }
