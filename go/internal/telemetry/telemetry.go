// Package telemetry connects the package baton with batonotel, so that only programs which import the latter contain OpenTelemetry.
package telemetry

import (
	"context"

	"baton.invalid/baton.git/go/batonpb"
)

// Hooks are called by a client and its workers.
type Hooks interface {
	// TraceParent returns the span of a context in the form of the W3C header, or "".
	TraceParent(ctx context.Context) string
	// StartCall begins the span of a call that creates jobs or a run.
	StartCall(ctx context.Context, name string) (_ context.Context, end func(error))
	// StartAttempt returns the context for a handler. The outcome has no secrets in its error.
	StartAttempt(ctx context.Context, job *batonpb.LeasedJob) (_ context.Context, end func(*batonpb.Outcome))
	// StartWorker is called when a worker begins to run.
	StartWorker(worker Worker) (end func())
}

// Worker describes a running worker.
type Worker struct {
	Tasks []string
	Slots int
	Read  func() (runningCount int, isConnected bool)
}

// None does nothing.
type None struct{}

func (None) TraceParent(context.Context) string { return "" }

func (None) StartCall(ctx context.Context, _ string) (context.Context, func(error)) {
	return ctx, func(error) {}
}

func (None) StartAttempt(ctx context.Context, _ *batonpb.LeasedJob) (context.Context, func(*batonpb.Outcome)) {
	return ctx, func(*batonpb.Outcome) {}
}

func (None) StartWorker(Worker) func() { return func() {} }
