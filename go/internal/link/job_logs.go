package link

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"baton.invalid/baton.git/go/batonpb"
)

const (
	logLinesWaitingMax = 20_000
	logBytesWaitingMax = 32 << 20
	logMessageBytesMax = 16 << 10
	// reportBatchBytes is small, because a large message would delay the heartbeats behind it.
	reportBatchBytes = 1 << 20
)

// A logQueue has the lines that handlers have logged, on their way to the server.
//
// All attempts share one bounded buffer. An attempt may use as much of it as is still free, so a
// noisy attempt never costs another one its lines. One line says how many lines of an attempt were
// dropped at its place.
type logQueue struct {
	waiting []logLine
	bytes   int
	// added and taken count all lines since the worker has started.
	added, taken uint64
}

type logLine struct {
	entry *batonpb.LogEntry
	share *logShare
	bytes int
	isGap bool
}

// A logShare is what one attempt has in the queue.
type logShare struct{ lines, bytes, droppedCount int }

// Log adds a line to the job's log. The fields are a JSON object, or empty. Log never blocks: it
// drops the line if the server is slower than the handler, or if the attempt is over.
func (a *Attempt) Log(at time.Time, level, message string, fields []byte) {
	entry := &batonpb.LogEntry{
		JobId: a.Job.JobId, Attempt: a.Job.Attempt, At: timestamppb.New(at),
		Level: level, Message: wireText(message, logMessageBytesMax), Fields: fields,
	}
	a.link.mutex.Lock()
	defer a.link.mutex.Unlock()
	if a.phase == attemptRunning {
		a.link.logs.add(entry, &a.logShare)
		a.link.wakeWriter()
	}
}

func (q *logQueue) add(entry *batonpb.LogEntry, share *logShare) {
	if share.droppedCount > 0 {
		share.droppedCount++
		return
	}
	line := logLine{entry: entry, share: share}
	if share.lines >= logLinesWaitingMax-len(q.waiting) || share.bytes >= logBytesWaitingMax-q.bytes {
		line.isGap, share.droppedCount = true, 1
		entry.Level, entry.Message, entry.Fields = "warn", "", nil
	}
	line.bytes = itemOverheadBytes + len(entry.Message) + len(entry.Fields)
	share.lines++
	share.bytes += line.bytes
	q.bytes += line.bytes
	q.added++
	q.waiting = append(q.waiting, line)
}

// take returns the next message, or nil if no line waits.
func (q *logQueue) take() *batonpb.LogBatch {
	if len(q.waiting) == 0 {
		return nil
	}
	batch, bytes := &batonpb.LogBatch{}, 0
	for len(q.waiting) > 0 && len(batch.Entries) < messageItemsMax && bytes < reportBatchBytes {
		line := q.waiting[0]
		q.waiting[0], q.waiting = logLine{}, q.waiting[1:]
		if line.isGap {
			line.entry.Message = fmt.Sprintf("log lines are missing here: the worker could not send %d of them", line.share.droppedCount)
			line.share.droppedCount = 0
		}
		line.share.lines--
		line.share.bytes -= line.bytes
		bytes += line.bytes
		batch.Entries = append(batch.Entries, line.entry)
	}
	q.bytes -= bytes
	q.taken += uint64(len(batch.Entries))
	return batch
}
