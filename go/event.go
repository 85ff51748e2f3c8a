package baton

import (
	"cmp"
	"context"
	"uuid"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/transport"
	"baton.invalid/baton.git/go/internal/values"
)

// Event is an app event. It starts, cancels and signals everything that subscribes to its name. See docs/app-events.md.
type Event struct {
	// Name is required, such as "order.paid".
	Name string
	// Payload is encoded as JSON.
	Payload any
	// ID is optional. A second event with the same name and id has no effect, which makes your own retries safe.
	ID string
	// Tags are given to the jobs and runs that the event starts.
	Tags []string
	// TraceParent names the span that those jobs and runs belong to, in the form of the W3C header traceparent.
	TraceParent string
}

// EmittedEvent is the result of [Client.Emit].
type EmittedEvent struct {
	ID string
	// IsDuplicate is true if an event with the given id existed already. That can be an earlier try of the same call.
	IsDuplicate bool
	// SubscriberCount is the number of deliveries. With 0, nothing has taken the event.
	SubscriberCount int
	// QuarantinedCount is the number of those deliveries that were refused.
	QuarantinedCount int
}

// Emit commits an event with its deliveries. It never delivers the event twice.
func (c *Client) Emit(ctx context.Context, event Event) (_ *EmittedEvent, err error) {
	text, err := encodePayload("payload", event.Payload)
	if err != nil {
		return nil, err
	}
	followUps := newFollowUpCall(ctx, c)
	defer followUps.end(&err)
	event.ID, err = followUps.eventID(event, text)
	if err != nil {
		return nil, err
	}
	// The id makes a repeat after a lost response harmless.
	request := &batonpb.EmitRequest{Event: event.Name, Id: cmp.Or(event.ID, uuid.NewV4().String()), TraceParent: cmp.Or(event.TraceParent, c.telemetry.TraceParent(ctx)), StartedBy: startedBy(ctx)}
	if len(event.Tags) > 0 {
		request.TagList = &batonpb.AppEventTags{Tags: event.Tags}
	}
	ctx, cancel := transport.Bounded(ctx)
	defer cancel()
	emitted, err := withSealing(ctx, c, "payload", func(sealing values.Sealing) (*batonpb.EmittedAppEvent, error) {
		if request.Payload, err = values.Seal(ctx, text, sealing); err != nil {
			return nil, err
		}
		return batonpb.NewAppEventServiceClient(c.channel.Repeating(transport.Idempotent)).Emit(ctx, request)
	})
	if err != nil {
		return nil, err
	}
	return &EmittedEvent{emitted.Id, emitted.IsDuplicate && event.ID != "", int(emitted.SubscriberCount), int(emitted.QuarantinedCount)}, nil
}
