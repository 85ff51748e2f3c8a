package baton

import (
	"context"
	"fmt"
	"slices"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/values"
)

// Secret stands for the value of a secret that is stored in Baton, as a string in a job's input or as a part of one. The job's worker gets
// the value. The returned text works only in this process, so do not store it. Text such as "${secret.name}" that does not come from this
// function is never a reference, and reaches the handler unchanged.
//
// Secret panics if the name is empty, or has a space, a brace, a quote or a backslash.
func Secret(name string) string {
	reference, isValid := values.Secret(name)
	if !isValid {
		panic(fmt.Sprintf("baton.Secret needs the name of a secret, got %q", name))
	}
	return reference
}

// encodePayload returns the JSON of a value in which the server fills in no secrets.
func encodePayload(field string, value any) ([]byte, error) {
	text, err := values.Marshal(field, value)
	if err != nil {
		return nil, fault.New(ErrInvalidArgument, "cannot encode %w", err)
	}
	return text, values.RefuseSecrets(field, text)
}

func (c *Client) valueStore() values.Store {
	return values.Store{Client: batonpb.NewValueServiceClient(c.repeating)}
}

// withSealing calls send with the size limits that the client knows, so that an ordinary payload costs no extra call. At first these allow
// no stored values. If the payload is too large, it asks the server for its limits, and calls send once more if they differ.
func withSealing[Response any](ctx context.Context, c *Client, field string, send func(values.Sealing) (Response, error)) (Response, error) {
	sealing := values.Sealing{Limits: *c.valueLimits.Load(), Store: c.valueStore(), Field: field}
	response, err := send(sealing)
	if !hasCode(err, ErrPayloadTooLarge) {
		return response, err
	}
	told, limitsErr := sealing.Store.Client.GetLimits(ctx, &batonpb.GetValueLimitsRequest{})
	if limitsErr != nil {
		return response, limitsErr
	}
	limits := values.Limits{PayloadBytesMax: int(told.PayloadBytesMax), ValueBytesMax: int(told.ValueBytesMax)}
	if limits == sealing.Limits {
		return response, err
	}
	c.valueLimits.Store(&limits)
	sealing.Limits = limits
	return send(sealing)
}

// readResult decodes the result of a job or run that has succeeded.
func readResult[Out any](ctx context.Context, c *Client, subject string, payload []byte) (Out, error) {
	var result, none Out
	if len(payload) == 0 || string(payload) == "null" {
		if _, isIgnored := any(&result).(*struct{}); isIgnored {
			return none, nil
		}
		if err := c.requireVisiblePayloads(ctx, subject); err != nil {
			return none, err
		}
	}
	text, err := values.Open(ctx, payload, c.valueStore())
	if err != nil {
		return none, err
	}
	if err := values.Unmarshal("result", text, &result); err != nil {
		return none, fault.New(ErrInvalidResult, "%s has succeeded, but its result does not fit the type %T: %w", subject, result, err)
	}
	return result, nil
}

// requireVisiblePayloads tells a result of null from one that the server hides. Both look the same, and the zero value of a hidden result
// would pass for the real one.
func (c *Client) requireVisiblePayloads(ctx context.Context, subject string) error {
	identity, err := batonpb.NewAccessServiceClient(c.repeating).WhoAmI(ctx, &batonpb.WhoAmIRequest{})
	if err != nil || slices.Contains(identity.Permissions, "payloads:read") {
		return err
	}
	return fault.New(ErrPermissionDenied, "%s has succeeded, but reading its result needs the permission payloads:read; "+
		"to wait without the result, call Wait", subject)
}
