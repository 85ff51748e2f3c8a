package baton

import (
	"cmp"
	"context"
	"uuid"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/transport"
	"baton.invalid/baton.git/go/internal/values"
)

// SignalKey sends a signal to the unfinished run that holds the key of [WithUniqueKey], and returns that run after the commit. It never
// delivers the signal twice. If no unfinished run holds the key, it fails with [ErrRunNotFound]. See docs/messages.md.
func (w *Workflow[In, Out]) SignalKey(ctx context.Context, client *Client, key string, signal Signal) (_ *RunHandle[Out], err error) {
	followUps := newFollowUpCall(ctx, client)
	defer followUps.end(&err)
	request, text, err := w.message(followUps, key, signal)
	if err != nil {
		return nil, err
	}
	request.StartedBy = startedBy(ctx)
	ctx, cancel := transport.Bounded(ctx)
	defer cancel()
	response, err := withSealing(ctx, client, "payload", func(sealing values.Sealing) (*batonpb.SendMessageResponse, error) {
		if request.Payload, err = values.Seal(ctx, text, sealing); err != nil {
			return nil, err
		}
		return batonpb.NewRunServiceClient(client.channel.Repeating(transport.Idempotent)).Send(ctx, request)
	})
	if err != nil {
		return nil, err
	}
	return w.Run(client, response.RunId), nil
}

// SignalKeyTx is [Workflow.SignalKey] if and only if the transaction commits.
func (w *Workflow[In, Out]) SignalKeyTx(ctx context.Context, client *Client, tx Tx, key string, signal Signal) (err error) {
	followUps := newOutboxCall(ctx, client)
	defer followUps.end(&err)
	request, text, err := w.message(followUps, key, signal)
	if err != nil {
		return err
	}
	options := map[string]any{"name": request.Name, "id": request.Id, "to": map[string]any{"workflow": w.name, "key": key}}
	_, err = client.writeEntries(ctx, tx, outboxEntry{Kind: "signal", Name: w.name + " " + key, Input: string(values.Respell(text)), Options: options})
	return err
}

// message returns the request without its payload, and the user's JSON of that payload.
func (w *Workflow[In, Out]) message(followUps *followUpCall, key string, signal Signal) (*batonpb.SendMessageRequest, []byte, error) {
	if key == "" || signal.Name == "" {
		return nil, nil, fault.New(ErrInvalidArgument, "a signal to a key needs a key and a name, got %q and %q", key, signal.Name)
	}
	text, err := encodePayload("payload", signal.Payload)
	if err != nil {
		return nil, nil, err
	}
	to := &batonpb.RunAddress{Workflow: w.name, Key: key}
	id, err := followUps.signalID(to, signal, text)
	// The id makes a repeat after a lost response harmless.
	return &batonpb.SendMessageRequest{To: to, Name: signal.Name, Id: cmp.Or(id, uuid.NewV4().String())}, text, err
}
