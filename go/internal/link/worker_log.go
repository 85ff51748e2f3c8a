package link

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

const (
	workerLogLinesMax = 1_024
	workerLogFlush    = time.Second
)

// A workerLog writes the worker's own log from a goroutine of its own. A logger that blocks, as on
// a full pipe, would otherwise stop the heartbeats.
type workerLog struct {
	handler      slog.Handler
	records      chan slog.Record
	droppedCount atomic.Int64
}

func newWorkerLog(logger *slog.Logger) *workerLog {
	return &workerLog{handler: logger.Handler(), records: make(chan slog.Record, workerLogLinesMax)}
}

// start starts the writing goroutine. The returned function flushes the log, and ends it.
func (w *workerLog) start() (stop func()) {
	stopped, flushed := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(flushed)
		for {
			select {
			case record := <-w.records:
				w.write(record)
			case <-stopped:
				for range len(w.records) {
					w.write(<-w.records)
				}
				return
			}
		}
	}()
	return func() {
		close(stopped)
		select {
		case <-flushed:
		case <-time.After(workerLogFlush):
		}
	}
}

func (w *workerLog) write(record slog.Record) {
	if !w.handler.Enabled(context.Background(), record.Level) {
		return
	}
	if count := w.droppedCount.Swap(0); count > 0 {
		record.Add("droppedLineCount", count)
	}
	// As in slog.Logger, there is nowhere to report an error of the log.
	_ = w.handler.Handle(context.Background(), record)
}

func (w *workerLog) add(level slog.Level, message string, fields ...any) {
	record := slog.NewRecord(time.Now(), level, message, 0)
	record.Add(fields...)
	select {
	case w.records <- record:
	default:
		w.droppedCount.Add(1)
	}
}

func (w *workerLog) warn(message string, fields ...any) { w.add(slog.LevelWarn, message, fields...) }

func (w *workerLog) aboutAttempt(attempt *Attempt, message string, fields ...any) {
	job := attempt.Job
	w.warn(message, append([]any{"task", job.Task, "jobId", job.JobId, "attempt", job.Attempt}, fields...)...)
}

// Warn writes a line about the attempt to the worker's own log. It never blocks.
func (a *Attempt) Warn(message string, fields ...any) { a.link.log.aboutAttempt(a, message, fields...) }
