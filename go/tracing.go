package baton

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/telemetry"
)

// Telemetry records spans and metrics. Make one with the package batonotel; its methods are not a public API.
type Telemetry = telemetry.Hooks

// startCall begins the span of a call, and returns its traceparent. Defer end with the address of the call's error.
func (c *Client) startCall(ctx context.Context, name string) (traceParent string, end func(*error)) {
	ctx, endSpan := c.telemetry.StartCall(ctx, name)
	return c.telemetry.TraceParent(ctx), func(err *error) { endSpan(*err) }
}

// startSubmit begins the span of a submit, and puts the jobs below that span. It changes the slice, whose requests must be valid.
func (c *Client) startSubmit(ctx context.Context, requests []JobRequest) (end func(*error)) {
	name, task := "submit", requests[0].spec.Task
	if !slices.ContainsFunc(requests, func(r JobRequest) bool { return r.spec.Task != task }) {
		name += " " + task
	}
	traceParent, end := c.startCall(ctx, name)
	for index, request := range requests {
		if traceParent != "" && request.spec.TraceParent == "" {
			requests[index].spec = proto.CloneOf(request.spec)
			requests[index].spec.TraceParent = traceParent
		}
	}
	return end
}

// startRun begins the span of a run's start, and puts the run below that span.
func (c *Client) startRun(ctx context.Context, request *batonpb.StartRunRequest) (end func(*error)) {
	traceParent, end := c.startCall(ctx, "start "+request.Workflow)
	request.TraceParent = cmp.Or(request.TraceParent, traceParent)
	return end
}
