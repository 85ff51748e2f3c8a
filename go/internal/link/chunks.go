package link

import (
	"context"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
)

const (
	// A chunk above appendBytes is an append of its own.
	appendBytes = 128 << 10
	// WriteChunk blocks while more than this many bytes wait to be sent.
	chunkBytesWaitingMax = 512 << 10
	// chunkOverheadBytes is about the memory of a chunk beside its JSON.
	chunkOverheadBytes = 64
)

var errStaleWriter = fault.New("stale_lease", "this attempt can no longer write to streams")

type chunk struct {
	stream string
	json   []byte
}

// A chunkWriter sends what one attempt writes to its streams, one append at a time. After a
// refusal it accepts nothing more, so a stream never has a gap.
type chunkWriter struct {
	job     *batonpb.LeasedJob
	number  int64
	waiting []chunk
	bytes   int
	// mustVoid is set until the first append, which voids the chunks of earlier attempts.
	mustVoid bool
	sequence int32
	// pending has no acknowledgement yet, and is sent again on the next stream.
	pending  *batonpb.StreamAppend
	isClosed bool
	failure  *fault.Error
	// changed is closed and replaced at each acknowledgement or failure.
	changed chan struct{}
}

// An appendQueue has the writers of all running attempts.
type appendQueue struct {
	writers map[int64]*chunkWriter
	// unsent has the writers that have something to send on the current connection.
	unsent map[*chunkWriter]struct{}
	count  int64
}

// WriteChunk adds a JSON value to a stream. It blocks while the server is behind.
func (a *Attempt) WriteChunk(ctx context.Context, stream string, json []byte) error {
	l := a.link
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if a.phase != attemptRunning || a.hasReturned {
		return errStaleWriter
	}
	writer := a.openWriter()
	if err := l.awaitWriter(ctx, writer, func() bool { return writer.bytes <= chunkBytesWaitingMax }); err != nil {
		// A handler that ignores this error must not succeed with a gap in its stream.
		l.appends.fail(writer, fault.New(fault.Cancelled, "a chunk was not written: %w", err))
		return err
	}
	if writer.isClosed {
		return errStaleWriter
	}
	writer.waiting = append(writer.waiting, chunk{stream, json})
	writer.bytes += len(json) + chunkOverheadBytes
	if writer.pending == nil {
		l.appends.unsent[writer] = struct{}{}
		l.wakeWriter()
	}
	return nil
}

// RefuseChunks ends the attempt's streams because the handler has given an invalid chunk.
func (a *Attempt) RefuseChunks(refusal *fault.Error) {
	a.link.mutex.Lock()
	defer a.link.mutex.Unlock()
	if a.phase == attemptRunning {
		a.link.appends.fail(a.openWriter(), refusal)
	}
}

// CloseChunks waits until all chunks are stored, or the attempt is over. It returns nil if they
// are stored.
func (a *Attempt) CloseChunks() (refusal *fault.Error) {
	l := a.link
	l.mutex.Lock()
	writer := a.writer
	l.mutex.Unlock()
	if writer == nil {
		return nil
	}
	a.Transfer(func() {
		l.mutex.Lock()
		defer l.mutex.Unlock()
		writer.isClosed = true
		_ = l.awaitWriter(context.Background(), writer, func() bool { return !writer.hasUnstored() })
		refusal = writer.failure
	})
	return refusal
}

func (w *chunkWriter) hasUnstored() bool { return w.mustVoid || w.pending != nil || len(w.waiting) > 0 }

func (w *chunkWriter) notify() {
	close(w.changed)
	w.changed = make(chan struct{})
}

func (a *Attempt) openWriter() *chunkWriter {
	if a.writer == nil {
		queue := &a.link.appends
		queue.count++
		a.writer = &chunkWriter{job: a.Job, number: queue.count, mustVoid: a.Job.GetHasStreams(), changed: make(chan struct{})}
		queue.writers[queue.count] = a.writer
		if a.writer.mustVoid {
			queue.unsent[a.writer] = struct{}{}
			a.link.wakeWriter()
		}
	}
	return a.writer
}

// awaitWriter releases the mutex while it waits.
func (l *Link) awaitWriter(ctx context.Context, writer *chunkWriter, isReady func() bool) error {
	for writer.failure == nil && !isReady() {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		changed := writer.changed
		l.mutex.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		l.mutex.Lock()
	}
	if writer.failure != nil {
		return writer.failure
	}
	return nil
}

// take returns the next message, or nil if no append waits.
func (q *appendQueue) take() *batonpb.StreamAppends {
	if len(q.unsent) == 0 {
		return nil
	}
	message, bytes := &batonpb.StreamAppends{}, 0
	for writer := range q.unsent {
		delete(q.unsent, writer)
		if writer.pending == nil {
			writer.pending = writer.nextAppend()
		}
		message.Appends = append(message.Appends, writer.pending)
		for _, json := range writer.pending.Chunks {
			bytes += len(json) + chunkOverheadBytes
		}
		if len(message.Appends) == messageItemsMax || bytes >= reportBatchBytes {
			break
		}
	}
	return message
}

func (w *chunkWriter) nextAppend() *batonpb.StreamAppend {
	w.sequence++
	w.mustVoid = false
	next := &batonpb.StreamAppend{JobId: w.job.JobId, Attempt: w.job.Attempt, Writer: w.number, Sequence: w.sequence}
	bytes := 0
	for len(w.waiting) > 0 {
		first := w.waiting[0]
		if bytes > 0 && (first.stream != next.Stream || bytes+len(first.json) > appendBytes) {
			break
		}
		w.waiting[0], w.waiting = chunk{}, w.waiting[1:]
		next.Stream, next.Chunks = first.stream, append(next.Chunks, first.json)
		bytes += len(first.json) + chunkOverheadBytes
	}
	w.bytes -= bytes
	return next
}

func (q *appendQueue) acknowledge(ack *batonpb.StreamAck) {
	switch writer := q.writers[ack.Writer]; {
	case writer == nil:
	case ack.IsStale:
		q.fail(writer, errStaleWriter)
	case ack.Refusal != nil:
		q.fail(writer, &fault.Error{Code: fault.Code(ack.Refusal.Code), Message: ack.Refusal.Message})
	default:
		writer.pending = nil
		if writer.hasUnstored() {
			q.unsent[writer] = struct{}{}
		}
		writer.notify()
	}
}

// fail ends a writer. The first failure counts.
func (q *appendQueue) fail(writer *chunkWriter, failure *fault.Error) {
	if writer.failure != nil {
		return
	}
	writer.failure, writer.waiting, writer.pending = failure, nil, nil
	delete(q.writers, writer.number)
	delete(q.unsent, writer)
	writer.notify()
}

// restart is called when the stream to the server has ended. It queues all unacknowledged appends
// to be sent again.
func (q *appendQueue) restart() {
	for _, writer := range q.writers {
		if writer.hasUnstored() {
			q.unsent[writer] = struct{}{}
		}
	}
}
