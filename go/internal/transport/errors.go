package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"baton.invalid/baton.git/go/internal/fault"
)

// unsentError is the cause of an error of a call that has surely not left this process.
type unsentError struct{ error }

func (e unsentError) Unwrap() error { return e.error }

// lastingError marks a permanent failure of a dial, which a retry would not fix.
type lastingError struct{ error }

func (e lastingError) Unwrap() error { return e.error }

var errNoHTTP2 = errors.New("the connection was closed without an answer in gRPC. If the server uses TLS, set Config.TLS or BATON_CA_FILE; " +
	"if this is its HTTP port, write its URL, with http:// or https://")

// WasNeverSent reports whether the call has surely not left this process, so that even a submit can be repeated.
func WasNeverSent(err error) bool {
	_, ok := errors.AsType[unsentError](err)
	return ok
}

// IsTransient reports whether the same call may succeed in a moment: the server is unreachable, restarting or without its database.
func IsTransient(err error) bool {
	return (errors.Is(err, fault.ConnectionFailed) || errors.Is(err, fault.Unavailable)) && !IsLasting(err)
}

// IsLasting reports whether a dial has failed for a reason that needs a change of the configuration, such as an untrusted certificate.
func IsLasting(err error) bool {
	if failures, ok := errors.AsType[dialFailures](err); ok {
		return !slices.ContainsFunc(failures, func(failure error) bool { return !IsLasting(failure) })
	}
	_, ok := errors.AsType[lastingError](err)
	return ok
}

// IsUncertain reports whether the server may have executed a call although that call has failed.
func IsUncertain(err error) bool {
	switch fault.Of(err).Code {
	// The code request_id_used means that a proxy has delivered the call twice.
	case fault.ConnectionFailed, fault.DeadlineExceeded, fault.Cancelled, fault.Unavailable, fault.RequestIDUsed:
		return !WasNeverSent(err)
	default:
		return false
	}
}

// ContextError returns the error for a context that has ended. It matches the context's own error in errors.Is.
func ContextError(ctx context.Context) *fault.Error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return fault.New(fault.Cancelled, "the call was stopped: %w", ctx.Err())
	}
	return fault.New(fault.DeadlineExceeded, "no answer from Baton in time: %w", context.DeadlineExceeded)
}

// unsent marks an error of a call that has not left this process.
func unsent(err error) error {
	marked := *fault.Of(err)
	if marked.Cause == nil {
		marked.Cause = errors.New(marked.Message)
	}
	marked.Cause = unsentError{marked.Cause}
	return &marked
}

func (e *Endpoint) dialError(ctx context.Context, reason error) error {
	if ctx.Err() != nil {
		return unsent(ContextError(ctx))
	}
	return unsent(fault.New(fault.ConnectionFailed, "cannot reach Baton at %s: %w", e.Address, reason))
}

// explained adds the remedy to the failure of a handshake.
func explained(err error) error {
	lasting := func(remedy string) error { return lastingError{fmt.Errorf("%w; %s", err, remedy)} }
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return lasting("set Config.CAFile or BATON_CA_FILE to the CA that has signed the server's certificate")
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return lasting("use a name of the certificate, or set ServerName in Config.TLS")
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return lastingError{err}
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return lasting("the server does not use TLS, but this client does")
	}
	return err
}

var httpStatusInMessage = regexp.MustCompile(`unexpected HTTP status code received from server: (\d{3})`)

// callError converts the error of a gRPC call to a *fault.Error. Errors from Baton have their code in the trailer baton-error. An error
// without that trailer comes from the transport or from a proxy.
func (e *Endpoint) callError(ctx context.Context, err error, trailer metadata.MD) error {
	for _, text := range trailer.Get("baton-error") {
		if told := ParseError(text, err); told != nil {
			return told
		}
	}
	state := status.Convert(err)
	if ctx.Err() != nil || state.Code() == codes.DeadlineExceeded {
		return ContextError(ctx)
	}
	failure := func(code fault.Code, format string, arguments ...any) *fault.Error {
		return &fault.Error{Code: code, Message: fmt.Sprintf(format, arguments...), Cause: err}
	}
	message := state.Message()
	if match := httpStatusInMessage.FindStringSubmatch(message); match != nil {
		// The message of gRPC is replaced, because it quotes the body of the response, and a login page can contain a token.
		httpStatus, _ := strconv.Atoi(match[1])
		message = strings.TrimSuffix(fmt.Sprintf("HTTP %d; %s", httpStatus, gatewayCause(httpStatus, "")), "; ")
	}
	switch {
	case strings.HasPrefix(message, "grpc: error while marshaling"):
		return unsent(failure(fault.InvalidArgument, "names, keys, tags and other options must be valid UTF-8: %s", message))
	case state.Code() == codes.ResourceExhausted && strings.Contains(message, "larger than max"):
		return failure(fault.PayloadTooLarge, "a message to or from %s is too large: %s", e.Address, message)
	case state.Code() == codes.Unimplemented:
		return failure(fault.RouteNotFound, "what listens at %s does not serve this call; is it Baton's gRPC port? %s", e.Address, message)
	case state.Code() == codes.Unauthenticated:
		return failure(fault.Unauthenticated, "%s answered: %s", e.Address, message)
	case state.Code() == codes.PermissionDenied:
		return failure(fault.PermissionDenied, "%s answered: %s", e.Address, message)
	case state.Code() == codes.InvalidArgument:
		return failure(fault.InvalidArgument, "%s answered: %s", e.Address, message)
	default:
		return failure(fault.ConnectionFailed, "cannot reach Baton at %s: %s", e.Address, message)
	}
}

// ParseError reads the JSON of the trailer baton-error. It returns nil for any other text.
func ParseError(text string, cause error) *fault.Error {
	var told struct {
		Code    fault.Code
		Message string
		Details map[string]any
	}
	decoder := json.NewDecoder(bytes.NewReader([]byte(text)))
	decoder.UseNumber()
	if decoder.Decode(&told) != nil || told.Code == "" {
		return nil
	}
	return &fault.Error{Code: told.Code, Message: told.Message, Details: told.Details, Cause: cause}
}
