// Package batonotel records the spans and metrics of a Baton client and its workers with OpenTelemetry:
//
//	client, err := baton.NewClient(baton.Config{Telemetry: batonotel.New(batonotel.Options{})})
//
// The names are those of docs/tracing.md and docs/metrics.md.
package batonotel

import (
	"cmp"
	"context"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
)

// Options say where spans and metrics go. The defaults are OpenTelemetry's global providers.
type Options struct {
	TracerProvider trace.TracerProvider
	MeterProvider  metric.MeterProvider
}

const scope = "baton.invalid/baton.git/go/batonotel"

// New returns a value for [baton.Config]. Clients can share it, and its gauges then add up their workers.
func New(options Options) baton.Telemetry {
	tracers, meters := options.TracerProvider, options.MeterProvider
	if tracers == nil {
		tracers = otel.GetTracerProvider()
	}
	if meters == nil {
		meters = otel.GetMeterProvider()
	}
	return hooks{
		tracer:        tracers.Tracer(scope, trace.WithInstrumentationVersion(baton.Version)),
		workerMetrics: newWorkerMetrics(meters.Meter(scope, metric.WithInstrumentationVersion(baton.Version))),
	}
}

type hooks struct {
	tracer trace.Tracer
	*workerMetrics
}

var system = attribute.String("messaging.system", "baton")

func (hooks) TraceParent(ctx context.Context) string {
	carrier := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, carrier)
	return carrier["traceparent"]
}

func (h hooks) StartCall(ctx context.Context, name string) (context.Context, func(error)) {
	ctx, span := h.tracer.Start(ctx, name, trace.WithSpanKind(trace.SpanKindProducer),
		trace.WithAttributes(system, attribute.String("messaging.operation.type", "send")))
	return ctx, func(err error) {
		if err != nil {
			// The span gets only the error's code, because the message can quote the job's input.
			span.SetStatus(codes.Error, string(fault.Of(err).Code))
		}
		span.End()
	}
}

func (h hooks) StartAttempt(ctx context.Context, job *batonpb.LeasedJob) (context.Context, func(*batonpb.Outcome)) {
	// A job without a parent begins a new trace, also if the context of Worker.Run has a span.
	ctx = trace.ContextWithSpanContext(ctx, trace.SpanContext{})
	ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": job.TraceParent})
	ctx, span := h.tracer.Start(ctx, "run "+job.Task, trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(
		system,
		attribute.String("messaging.operation.type", "process"),
		attribute.String("messaging.destination.name", job.Queue),
		attribute.String("messaging.message.id", job.JobId),
		attribute.String("baton.task", job.Task),
		attribute.Int("baton.attempt", int(job.Attempt)),
	))
	start := time.Now()
	return ctx, func(outcome *batonpb.Outcome) {
		h.count(context.WithoutCancel(ctx), job.Task, outcome.Kind, time.Since(start))
		if failure := outcome.Error; failure != nil {
			span.AddEvent("exception", trace.WithAttributes(
				attribute.String("exception.type", failure.Code),
				attribute.String("exception.message", failure.Message),
				attribute.String("exception.stacktrace", failure.Stack),
			))
			span.SetStatus(codes.Error, cmp.Or(failure.Message, failure.Code))
		}
		span.End()
	}
}
