package baton

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/link"
	"baton.invalid/baton.git/go/internal/telemetry"
	"baton.invalid/baton.git/go/internal/transport"
)

// WorkerOptions configure a [Worker]. The zero value is a worker with 10 slots.
type WorkerOptions struct {
	// Slots is the number of handlers that run at the same time, from 1 to 10,000. The default is 10.
	Slots int
	// Queues are the queues to take jobs from. The default is "default" and the queues of the worker's tasks and schedules.
	Queues []string
	// Prefetch is the number of jobs that wait in this worker beyond its slots, up to 10,000. By default, prefetch is automatic: while
	// handlers are short, the server leases jobs in advance and keeps them until a slot is free. [NoPrefetch] turns both off.
	Prefetch int
	// Name is shown in the dashboard. The default is the host's name and the process id.
	Name string
	// Labels are matched with [WithRequiredLabels] and [WithPreferredLabels].
	Labels map[string]string
	// Lease is how long a server waits for a silent worker before it reassigns the worker's jobs, from 2 seconds to 10 minutes.
	// The default is that of the cluster, at first 7 seconds.
	Lease time.Duration
	// ShutdownTimeout is how long a shutdown waits for running handlers before it is forced, as by [Worker.Stop]. The default is no limit.
	ShutdownTimeout time.Duration

	// Source names the application. The declarations of other applications stay as they are. See docs/deployments.md.
	Source string
	// Version is the version of that application, and the worker's label "version". During a rollout, the declarations of the newest
	// running version are in force.
	Version string
	// CodeVersion identifies the code, such as by its commit. The default is BATON_CODE_VERSION.
	CodeVersion string
	// Prune says that this worker has all declarations of its Source. The server then removes those that have left the code.
	Prune bool
	// RestartGrace is how long the worker's declarations stay in force beside older code after it has stopped, in case it restarts.
	// The default is 30 seconds.
	RestartGrace time.Duration

	// Middleware wraps each call of a handler. The first one is the outermost.
	Middleware []Middleware
	// Logger gets the worker's own log: its connections, and attempts that have failed. The default is [slog.Default].
	Logger *slog.Logger
}

// NoPrefetch is the value of [WorkerOptions.Prefetch] with which a job is leased only when a slot is free.
const NoPrefetch = -1

// Middleware runs around a handler, for example for error reports. It calls next, which returns the handler's error, and can
// change that error. It cannot turn an error into a success.
type Middleware func(ctx context.Context, job *JobInfo, next func(context.Context) error) error

// Worker takes jobs from the servers and runs their handlers. Its methods are safe for concurrent use.
type Worker struct {
	link       *link.Link
	handlers   map[string]handler
	middleware []Middleware
	namespace  string
	slots      int
	telemetry  Telemetry
	// channel is for stored values and checkpoints. It is the worker's own, so that closing the client cannot lose a result.
	channel *transport.Channel
	hasRun  atomic.Bool
}

// NewWorker returns a worker that connects to the same servers as the client, with the same credentials. It needs at least one declaration
// from [Handle]. It does not connect before [Worker.Run].
func NewWorker(client *Client, options WorkerOptions, declarations ...Declaration) (*Worker, error) {
	if client == nil {
		return nil, fault.New(ErrInvalidArgument, "NewWorker needs a client, got nil")
	}
	declared, err := collectDeclarations(declarations)
	if err != nil {
		return nil, err
	}
	hello, err := newHello(options, declared)
	if err != nil {
		return nil, err
	}
	if options.Logger == nil {
		options.Logger = slog.Default()
	}
	worker := &Worker{
		handlers:   declared.handlers,
		middleware: append([]Middleware(nil), options.Middleware...),
		namespace:  client.endpoint.Namespace,
		slots:      int(hello.Slots),
		telemetry:  client.telemetry,
		channel:    client.endpoint.NewChannel(),
	}
	worker.link = link.New(link.Config{
		Hello:               hello,
		Dial:                link.DialOf(client.endpoint),
		Logger:              options.Logger,
		Run:                 worker.runAttempt,
		AbortsOnLeaseExpiry: func(task string) bool { return declared.handlers[task].abortsOnLeaseExpiry },
		ShutdownTimeout:     options.ShutdownTimeout,
	})
	return worker, nil
}

// Run connects, and runs jobs until the worker has shut down. It reconnects through any outage. A worker runs only once.
//
// The end of ctx starts a graceful shutdown: the worker takes no more jobs, lets its running handlers finish, and reports their outcomes.
// The contexts of handlers have the values of ctx, but do not end with it. An operator can start the same shutdown with
// "baton workers drain".
//
// Run returns nil after a shutdown. It returns an error if the server has refused the worker, if the worker was never connected, or if it
// had to stop before a server acknowledged all its results.
func (w *Worker) Run(ctx context.Context) error {
	if w.hasRun.Swap(true) {
		return fault.New(ErrInvalidArgument, "a worker runs only once; make another one with NewWorker")
	}
	defer w.channel.Close()
	read := func() (int, bool) {
		stats := w.Stats()
		return stats.RunningCount, stats.IsConnected
	}
	defer w.telemetry.StartWorker(telemetry.Worker{Tasks: slices.Collect(maps.Keys(w.handlers)), Slots: w.slots, Read: read})()
	return w.link.Run(ctx)
}

// RunUntilSignal is [Worker.Run] for a program that is only a worker. The first SIGINT or SIGTERM starts a graceful shutdown, and the
// second one forces it.
func (w *Worker) RunUntilSignal(ctx context.Context) error {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	ended := make(chan struct{})
	defer close(ended)
	go func() {
		for _, shutDown := range []func(){w.link.Drain, w.link.Force} {
			select {
			case <-signals:
				shutDown()
			case <-ended:
				return
			}
		}
	}()
	return w.Run(ctx)
}

// Stop forces a shutdown, and does not wait for [Worker.Run] to return. The contexts of all handlers are cancelled with [ErrStopShutdown].
// A handler that returns a result within 500 ms has succeeded. The other attempts are lost, and their jobs run again without a failure.
func (w *Worker) Stop() { w.link.Force() }

// Ready is closed when a server has accepted the worker for the first time, so that its tasks are defined. It stays open if [Worker.Run]
// fails before that.
func (w *Worker) Ready() <-chan struct{} { return w.link.Ready() }

// WorkerStats is the state of a worker at one moment, for health checks and metrics.
type WorkerStats struct {
	// IsConnected is true while the worker has a stream to a server.
	IsConnected bool
	// IsDraining is true once a shutdown has begun.
	IsDraining bool
	// RunningCount is the number of attempts that take slots.
	RunningCount int
	// AbandonedCount is the number of handlers that still run although their attempts have ended. Nothing can kill a goroutine, so only a
	// restart of the process ends a handler that ignores its context.
	AbandonedCount int
}

// Stats returns the worker's present state.
func (w *Worker) Stats() WorkerStats { return WorkerStats(w.link.Stats()) }
