// Package testjob takes the place of the worker and the server for a job of the package batontest.
package testjob

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// Attach makes a *baton.JobInfo call the recorder. The package baton sets this variable, so that its public API needs no such function.
var Attach func(info any, recorder *Recorder)

// Calls is documented in batontest.
type Calls struct {
	Logs                  []Log
	Progress, Checkpoints []string
	Chunks                map[string][]string
	Submits               []Submit
	Usage                 map[string]int
}

// Log is documented in batontest.
type Log struct{ Level, Message, Fields string }

// Submit is documented in batontest.
type Submit struct {
	Kind, Name, Input string
	Options           map[string]any
}

// Recorder has the calls of one attempt. It is safe for concurrent use.
type Recorder struct {
	mutex      sync.Mutex
	calls      Calls
	checkpoint []byte
}

// New returns a recorder whose job has this checkpoint, or none for nil.
func New(checkpoint []byte) *Recorder {
	return &Recorder{calls: Calls{Chunks: map[string][]string{}}, checkpoint: checkpoint}
}

type contextKey struct{}

// Context returns a context with which new jobs and runs are recorded instead of sent.
func (r *Recorder) Context(ctx context.Context) context.Context {
	return context.WithValue(ctx, contextKey{}, r)
}

// Of returns the recorder of a context, or nil.
func Of(ctx context.Context) *Recorder {
	recorder, _ := ctx.Value(contextKey{}).(*Recorder)
	return recorder
}

// Record changes the calls under the lock.
func (r *Recorder) Record(add func(*Calls)) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	add(&r.calls)
}

// Log has the signature of link.Attempt.Log.
func (r *Recorder) Log(_ time.Time, level, message string, fields []byte) {
	r.Record(func(calls *Calls) { calls.Logs = append(calls.Logs, Log{level, message, string(fields)}) })
}

// Calls returns a copy of the calls so far.
func (r *Recorder) Calls() Calls {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	calls := r.calls
	return Calls{slices.Clone(calls.Logs), slices.Clone(calls.Progress), slices.Clone(calls.Checkpoints), maps.Clone(calls.Chunks), slices.Clone(calls.Submits), maps.Clone(calls.Usage)}
}

// Checkpoint returns the latest checkpoint, or nil.
func (r *Recorder) Checkpoint() []byte {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if saved := r.calls.Checkpoints; len(saved) > 0 {
		return []byte(saved[len(saved)-1])
	}
	return r.checkpoint
}
