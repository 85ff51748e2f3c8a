package link

import (
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
)

const (
	progressInterval = 100 * time.Millisecond
	// A transfer that is shorter than this is not reported to the server.
	unreportedTransfer = 10 * time.Millisecond
)

// A progressQueue has the latest unsent report of each attempt.
type progressQueue struct {
	waiting map[*Attempt]*batonpb.ProgressReport
	dueAt   instant
}

// Progress reports a JSON value, or with nil only that the handler is alive. It never blocks.
func (a *Attempt) Progress(value []byte) {
	a.link.mutex.Lock()
	defer a.link.mutex.Unlock()
	if a.phase != attemptRunning {
		return
	}
	if report := a.pendingReport(); value != nil {
		report.Value = value
	}
}

// Transfer runs work that downloads or uploads the attempt's values, or sends its last chunks.
// Timeouts and grace periods do not count that time, so a large value cannot make an attempt time
// out.
func (a *Attempt) Transfer(work func()) {
	mutex := &a.link.mutex
	mutex.Lock()
	a.transferEndedAt = never
	mutex.Unlock()
	timer := time.AfterFunc(unreportedTransfer, func() {
		mutex.Lock()
		defer mutex.Unlock()
		if a.phase == attemptRunning && a.transferEndedAt == never {
			a.reportTransfer(true)
		}
	})
	defer func() {
		timer.Stop()
		mutex.Lock()
		defer mutex.Unlock()
		a.transferEndedAt = a.link.now()
		if a.phase == attemptRunning && a.isTransferReported {
			a.reportTransfer(false)
		}
	}()
	work()
}

func (a *Attempt) reportTransfer(isUnderWay bool) {
	a.isTransferReported = isUnderWay
	a.pendingReport().IsTransferring = proto.Bool(isUnderWay)
}

// pendingReport returns the report that will be sent next for the attempt.
func (a *Attempt) pendingReport() *batonpb.ProgressReport {
	waiting := a.link.progress.waiting
	report := waiting[a]
	if report == nil {
		report = &batonpb.ProgressReport{JobId: a.Job.JobId, Attempt: a.Job.Attempt}
		waiting[a] = report
		a.link.wakeWriter()
	}
	return report
}

// take returns all waiting reports, if they are due.
func (q *progressQueue) take(now instant) []*batonpb.ProgressReports {
	if len(q.waiting) == 0 || now < q.dueAt {
		return nil
	}
	q.dueAt = now + progressInterval
	var messages []*batonpb.ProgressReports
	bytes := reportBatchBytes
	for _, report := range q.waiting {
		if bytes >= reportBatchBytes {
			messages, bytes = append(messages, &batonpb.ProgressReports{}), 0
		}
		last := messages[len(messages)-1]
		last.Reports = append(last.Reports, report)
		bytes += itemOverheadBytes + len(report.Value)
	}
	clear(q.waiting)
	return messages
}
