package batonotel

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"baton.invalid/baton.git/go/internal/telemetry"
)

// durationBounds are those of the other SDKs, in seconds.
var durationBounds = []float64{0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60, 300, 1_800, 3_600}

type workerMetrics struct {
	jobs     metric.Int64Counter
	duration metric.Float64Histogram
	// workers has a *telemetry.Worker as a key for each worker that runs.
	workers sync.Map
}

func newWorkerMetrics(meter metric.Meter) *workerMetrics {
	jobs, jobsErr := meter.Int64Counter("baton_worker_jobs_total", metric.WithDescription("Finished attempts, by task and outcome."))
	duration, durationErr := meter.Float64Histogram("baton_worker_job_duration_seconds", metric.WithDescription("Handler duration, by task."),
		metric.WithUnit("s"), metric.WithExplicitBucketBoundaries(durationBounds...))
	active, activeErr := meter.Int64ObservableGauge("baton_worker_jobs_active", metric.WithDescription("Handlers that run."))
	slots, slotsErr := meter.Int64ObservableGauge("baton_worker_slots", metric.WithDescription("Maximum number of concurrent handlers."))
	connected, connectedErr := meter.Int64ObservableGauge("baton_worker_is_connected", metric.WithDescription("1 while the worker is connected to a server."))
	m := &workerMetrics{jobs: jobs, duration: duration}
	_, callbackErr := meter.RegisterCallback(func(_ context.Context, observer metric.Observer) error {
		activeCount, slotCount, connectedValue := 0, 0, int64(1)
		for key := range m.workers.Range {
			worker := key.(*telemetry.Worker)
			runningCount, isConnected := worker.Read()
			activeCount, slotCount = activeCount+runningCount, slotCount+worker.Slots
			if !isConnected {
				connectedValue = 0
			}
		}
		// Without a running worker, no gauge is reported. A program that only submits jobs would otherwise look like a disconnected worker.
		if slotCount > 0 {
			observer.ObserveInt64(active, int64(activeCount))
			observer.ObserveInt64(slots, int64(slotCount))
			observer.ObserveInt64(connected, connectedValue)
		}
		return nil
	}, active, slots, connected)
	if err := errors.Join(jobsErr, durationErr, activeErr, slotsErr, connectedErr, callbackErr); err != nil {
		otel.Handle(err)
	}
	return m
}

func (m *workerMetrics) StartWorker(worker telemetry.Worker) func() {
	// The counters start at zero, because Prometheus does not count the first sample of a counter as an increase.
	for _, task := range worker.Tasks {
		for _, status := range []string{"succeeded", "retry", "failed"} {
			m.jobs.Add(context.Background(), 0, outcomeLabels(task, status))
		}
	}
	m.workers.Store(&worker, nil)
	return func() { m.workers.Delete(&worker) }
}

func (m *workerMetrics) count(ctx context.Context, task, status string, duration time.Duration) {
	m.jobs.Add(ctx, 1, outcomeLabels(task, status))
	m.duration.Record(ctx, duration.Seconds(), metric.WithAttributes(attribute.String("type", task)))
}

func outcomeLabels(task, status string) metric.MeasurementOption {
	return metric.WithAttributes(attribute.String("type", task), attribute.String("status", status))
}
