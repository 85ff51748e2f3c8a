package baton

// A handler's input contains the values of its job's secrets. If the handler passed them to a follow-up job, they would be stored in plain
// text. So the handler's context carries the secrets, and each call that enqueues with that context replaces them with their references.

import (
	"bytes"
	"context"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/redact"
	"baton.invalid/baton.git/go/internal/values"
)

type givenSecretsKey struct{}

type givenSecrets struct {
	namespace string
	redactor  redact.Redactor
}

func withGivenSecrets(ctx context.Context, namespace string, secrets *batonpb.JobSecrets) context.Context {
	if len(secrets.GetSecrets()) == 0 {
		return ctx
	}
	return context.WithValue(ctx, givenSecretsKey{}, givenSecrets{namespace, redact.New(secrets)})
}

// withoutGivenSecrets returns the request with references in place of the secrets of the handler that the context comes from.
func (r JobRequest) withoutGivenSecrets(ctx context.Context, client *Client) JobRequest {
	given, isInHandler := ctx.Value(givenSecretsKey{}).(givenSecrets)
	if !isInHandler || r.check() != nil || !values.IsJSON(r.spec.InputContentType) {
		return r
	}
	input, isExact := given.redactor.Input(r.spec.Input)
	switch {
	case !isExact:
		r.err = fault.New(ErrInvalidArgument, "a secret in the input cannot follow a dollar sign")
	case bytes.Equal(input, r.spec.Input):
	case client.endpoint.Namespace != given.namespace:
		// In another namespace, the reference would name a different secret, or none.
		r.err = fault.New(ErrInvalidArgument, "cannot pass a secret of the namespace %q to a job in %q; save the secret there too, and pass Secret(name)",
			given.namespace, client.endpoint.Namespace)
	default:
		r.spec = proto.CloneOf(r.spec)
		r.spec.Input = input
	}
	return r
}

// allWithoutGivenSecrets applies withoutGivenSecrets to each request. It does not change the caller's slice.
func allWithoutGivenSecrets(ctx context.Context, client *Client, requests []JobRequest) []JobRequest {
	safe := make([]JobRequest, len(requests))
	for index, request := range requests {
		safe[index] = request.withoutGivenSecrets(ctx, client)
	}
	return safe
}
