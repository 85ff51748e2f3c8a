package link

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"baton.invalid/baton.git/go/batonpb"
)

const (
	// A server stops reading at 64 unacknowledged messages, and heartbeats would wait behind them.
	outcomeMessagesMax = 48
	messageItemsMax    = 1_000
	outcomeBatchBytes  = 4 << 20
	// While this much is unacknowledged, no job starts.
	outcomesHeldMax     = 10_000
	outcomeBytesHeldMax = 64 << 20
	// windowBytesMin is small enough for the size limit of any proxy.
	windowBytesMin = 64 << 10
	// After this many acknowledged bytes, a stream is assumed to have no size limit.
	unlimitedBytes = 4 * outcomeBatchBytes
	// A large outcome counts as undeliverable after cutsMax streams have broken while sending it.
	cutsMax = 5
	// itemOverheadBytes is an upper bound for an item's job id, attempt and numbers in a message.
	itemOverheadBytes = 256
)

type fence struct {
	jobID   string
	attempt int32
}

type queuedOutcome struct {
	*batonpb.Outcome
	bytes int
	// logMark is the number of log lines that were written before this outcome. These lines are
	// sent first, because the server drops a line that arrives after the outcome of its attempt.
	logMark uint64
}

// An outcomeQueue keeps outcomes until they are acknowledged, and sends them again on the next
// stream. A proxy may cut a stream at a size limit, as nginx does at 1 MB by default. So each
// broken stream halves the bytes that may be unacknowledged.
type outcomeQueue struct {
	waiting  []queuedOutcome
	sent     map[int64][]queuedOutcome
	sequence int64
	// count and bytes cover the waiting and the sent outcomes.
	count, bytes                 int
	sentBytes, acknowledgedBytes int
	windowBytes                  int
	// cut is an outcome that a proxy may be refusing: cutCount streams have broken while it was the
	// only outcome that they had sent.
	cut      *batonpb.Outcome
	cutCount int
}

func newOutcomeQueue() outcomeQueue {
	return outcomeQueue{sent: map[int64][]queuedOutcome{}, windowBytes: math.MaxInt}
}

func (q *outcomeQueue) isFull() bool {
	return q.count >= outcomesHeldMax || q.bytes >= outcomeBytesHeldMax
}

// isResending is true if streams have broken on the next outcome. It then goes before all other
// messages, so that their bytes do not count against the limit of a proxy.
func (q *outcomeQueue) isResending() bool {
	return len(q.waiting) > 0 && q.waiting[0].Outcome == q.cut
}

// hasResults reports whether any outcome is worth delivering. An outcome "lost" is not, because a
// server reaches the same result when the worker's lease expires.
func (q *outcomeQueue) hasResults() bool {
	return slices.ContainsFunc(q.all(), func(one queuedOutcome) bool { return one.Kind != "lost" })
}

func (q *outcomeQueue) add(outcome *batonpb.Outcome, logMark uint64) {
	queued := queuedOutcome{outcome, bytesOf(outcome), logMark}
	q.waiting = append(q.waiting, queued)
	q.count++
	q.bytes += queued.bytes
}

// take returns the next message, or nil if none may be sent now.
func (q *outcomeQueue) take(logsTaken uint64, messageBytesMax int) *batonpb.Outcomes {
	if len(q.sent) >= outcomeMessagesMax {
		return nil
	}
	count, bytes := 0, 0
	for _, next := range q.waiting {
		total := bytes + next.bytes
		isMessageFull := count == messageItemsMax || count > 0 && total > min(outcomeBatchBytes, messageBytesMax)
		isWindowFull := count+len(q.sent) > 0 && q.sentBytes+total > q.windowBytes
		if isMessageFull || isWindowFull || next.logMark > logsTaken {
			break
		}
		count, bytes = count+1, total
	}
	if count == 0 {
		return nil
	}
	q.sequence++
	batch := slices.Clone(q.waiting[:count])
	q.waiting = slices.Delete(q.waiting, 0, count)
	q.sent[q.sequence] = batch
	q.sentBytes += bytes
	message := &batonpb.Outcomes{Sequence: q.sequence, Outcomes: make([]*batonpb.Outcome, count)}
	for index, one := range batch {
		message.Outcomes[index] = one.Outcome
	}
	return message
}

// acknowledge forgets the acknowledged messages, and calls done for each of their outcomes.
func (q *outcomeQueue) acknowledge(ack *batonpb.OutcomesAck, done func(*batonpb.Outcome)) {
	earlierCount := int64(min(ack.GetEarlierCount(), outcomeMessagesMax))
	for sequence := ack.Sequence - earlierCount; sequence <= ack.Sequence; sequence++ {
		for _, one := range q.sent[sequence] {
			q.count--
			q.bytes -= one.bytes
			q.sentBytes -= one.bytes
			q.acknowledgedBytes += one.bytes
			if one.Outcome == q.cut {
				q.cut = nil
			}
			done(one.Outcome)
		}
		delete(q.sent, sequence)
	}
	if q.acknowledgedBytes >= unlimitedBytes {
		q.windowBytes = math.MaxInt
	}
}

// restart is called when a stream has ended. It queues all unacknowledged outcomes again, in their
// original order.
func (q *outcomeQueue) restart() {
	all := q.all()
	if q.sentBytes > windowBytesMin {
		q.windowBytes = max(windowBytesMin, min(q.windowBytes, q.sentBytes, outcomeBatchBytes)/2)
		if q.sequence == 1 && len(q.sent[1]) == 1 {
			if q.cut != all[0].Outcome {
				q.cut, q.cutCount = all[0].Outcome, 0
			}
			q.cutCount++
		}
	}
	q.waiting = all
	clear(q.sent)
	q.sequence, q.sentBytes, q.acknowledgedBytes = 0, 0, 0
}

// discard drops the waiting outcomes of attempts that a Welcome has called stale.
func (q *outcomeQueue) discard(stale []*batonpb.AttemptRef) {
	isStale := make(map[fence]bool, len(stale))
	for _, one := range stale {
		isStale[fence{one.JobId, one.Attempt}] = true
	}
	q.waiting = slices.DeleteFunc(q.waiting, func(one queuedOutcome) bool {
		if !isStale[fence{one.JobId, one.Attempt}] {
			return false
		}
		q.count--
		q.bytes -= one.bytes
		return true
	})
}

// failUndeliverable replaces an outcome that keeps breaking streams with a fatal failure, and
// returns that failure. It is fatal because a retry would repeat the work. Call it after discard,
// because only a Welcome shows that no server has stored the outcome.
func (q *outcomeQueue) failUndeliverable() *batonpb.Outcome {
	if !q.isResending() || q.cutCount < cutsMax {
		return nil
	}
	first := &q.waiting[0]
	message := fmt.Sprintf("the handler has ended, but its result of %d bytes did not reach a server on %d connections; "+
		"raise the size limit of the proxy in between (nginx: client_max_body_size 0), or return less",
		len(first.Result), cutsMax)
	first.Outcome = &batonpb.Outcome{
		JobId: first.JobId, Attempt: first.Attempt, DurationMs: first.DurationMs,
		Kind: "failed", Error: NewJobError("result_undeliverable", message, ""),
	}
	q.bytes += bytesOf(first.Outcome) - first.bytes
	first.bytes = bytesOf(first.Outcome)
	q.cut = nil
	return first.Outcome
}

func (q *outcomeQueue) all() []queuedOutcome {
	var all []queuedOutcome
	for _, sequence := range slices.Sorted(maps.Keys(q.sent)) {
		all = append(all, q.sent[sequence]...)
	}
	return append(all, q.waiting...)
}

func bytesOf(outcome *batonpb.Outcome) int {
	failure := outcome.Error
	return itemOverheadBytes + len(outcome.Result) +
		len(failure.GetCode()) + len(failure.GetMessage()) + len(failure.GetStack())
}
