package baton_test

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/batonotel"
)

func TestSpansFollowAJobAndMetricsCountItsAttempts(t *testing.T) {
	s, spans, reader := newWorkerSite(t), tracetest.NewSpanRecorder(), metric.NewManualReader()
	tracers := trace.NewTracerProvider(trace.WithSpanProcessor(spans))
	telemetry := batonotel.New(batonotel.Options{TracerProvider: tracers, MeterProvider: metric.NewMeterProvider(metric.WithReader(reader))})
	s.client = newClientWith(t, baton.Config{Namespace: s.namespace, Telemetry: telemetry})
	child, parent := baton.NewTask[int, int]("child"), baton.NewTask[string, string]("parent", quickRetry)
	s.start(baton.WorkerOptions{Slots: 3}, baton.Handle(child, echoInput), baton.Handle(parent, func(ctx context.Context, job *baton.Job[string]) (string, error) {
		if job.Attempt == 1 {
			return "", errors.New("refused " + job.Input)
		}
		jobs, err := child.EnqueueMany(ctx, s.client, []int{1})
		if err != nil {
			return "", err
		}
		return jobs[0].ID, nil
	}))
	rest(t, s.namespace, "PUT", "/secrets/key", `{"value":"sk-live-hunter2","tasks":["parent"]}`)
	ctx, request := tracers.Tracer("test").Start(s.ctx, "request")

	job, err := parent.Enqueue(ctx, s.client, baton.Secret("key"))
	noError(t, err)
	resultOf(s, child.Job(s.client, resultOf(s, job)))
	request.End()

	wantJSON(t, collect(t, reader)["baton_worker_slots "], "3")
	s.wholeLog()
	names, edges := map[string]string{}, map[string]string{}
	for _, span := range spans.Ended() {
		names[span.SpanContext().SpanID().String()] = span.Name()
	}
	for _, span := range spans.Ended() {
		edges[strings.TrimSpace(span.Name()+" "+span.Status().Description)] = names[span.Parent().SpanID().String()]
	}
	wantJSON(t, edges, `{"request": "", "submit parent": "request", "run parent refused ${secret.key}": "submit parent", "run parent": "submit parent",
		"submit child": "run parent", "run child": "submit child"}`)
	counts := collect(t, reader)
	wantJSON(t, []int64{counts["baton_worker_jobs_total status=retry,type=parent"], counts["baton_worker_job_duration_seconds type=parent"]}, "[1, 2]")
}

func collect(t *testing.T, reader metric.Reader) map[string]int64 {
	var all metricdata.ResourceMetrics
	noError(t, reader.Collect(t.Context(), &all))
	numbers := map[string]int64{}
	for _, one := range all.ScopeMetrics[0].Metrics {
		add := func(labels attribute.Set, number int64) {
			numbers[fmt.Sprint(one.Name, " ", labels.Encoded(attribute.DefaultEncoder()))] = number
		}
		switch data := one.Data.(type) {
		case metricdata.Sum[int64]:
			for _, point := range data.DataPoints {
				add(point.Attributes, point.Value)
			}
		case metricdata.Gauge[int64]:
			add(data.DataPoints[0].Attributes, data.DataPoints[0].Value)
		case metricdata.Histogram[float64]:
			for _, point := range data.DataPoints {
				add(point.Attributes, int64(point.Count))
			}
		}
	}
	return numbers
}

func TestTheRootPackageImportsNoOptionalLibrary(t *testing.T) {
	imports, err := exec.Command("go", "list", "-deps", ".").Output()

	noError(t, err)
	wantJSON(t, []bool{strings.Contains(string(imports), "opentelemetry"), strings.Contains(string(imports), "pgx")}, "[false, false]")
}
