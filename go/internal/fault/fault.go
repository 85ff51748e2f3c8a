// Package fault has the error type of the SDK. The package baton exports it, and the internal packages create it.
package fault

import (
	"errors"
	"fmt"
)

// Code names a kind of error; docs/errors.md lists the codes. A Code is an error itself, so that errors.Is can compare with it.
type Code string

// Error returns the code.
func (code Code) Error() string { return string(code) }

// The codes that the internal packages create or act on.
const (
	InvalidArgument   Code = "invalid_argument"
	MalformedJSON     Code = "malformed_json"
	PayloadTooLarge   Code = "payload_too_large"
	OpaqueValue       Code = "opaque_value"
	ValueUnreadable   Code = "value_unreadable"
	RouteNotFound     Code = "route_not_found"
	Unauthenticated   Code = "unauthenticated"
	PermissionDenied  Code = "permission_denied"
	RequestIDUsed     Code = "request_id_used"
	ResourceExhausted Code = "resource_exhausted"
	Unavailable       Code = "unavailable"
	Internal          Code = "internal"
	ConnectionFailed  Code = "connection_failed"
	DeadlineExceeded  Code = "deadline_exceeded"
	Cancelled         Code = "cancelled"
)

// Error is a failed call.
type Error struct {
	// Code says what has happened, and never changes between releases.
	Code Code
	// Message says what failed, why, and what to do.
	Message string
	// Details has the ids, indexes and limits that the server has sent. Its numbers are of the type json.Number.
	Details map[string]any
	// MayHaveHappened is true if a call that changes something got no answer, and its outcome could not be recovered.
	MayHaveHappened bool
	// Cause is the underlying error, or nil.
	Cause error
}

// New returns an Error with a formatted message. An argument for the verb %w becomes its cause.
func New(code Code, format string, arguments ...any) *Error {
	formatted := fmt.Errorf(format, arguments...)
	return &Error{Code: code, Message: formatted.Error(), Cause: errors.Unwrap(formatted)}
}

// Error returns the code and the message.
func (e *Error) Error() string {
	text := "baton: " + string(e.Code) + ": " + e.Message
	if e.MayHaveHappened {
		return text + "; the server may have executed the call"
	}
	return text
}

// Is reports whether target is the code of this error.
func (e *Error) Is(target error) bool { return target == error(e.Code) }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// Of returns the first Error in the chain of err. Any other error is wrapped with the code internal.
func Of(err error) *Error {
	if known, ok := errors.AsType[*Error](err); ok {
		return known
	}
	return New(Internal, "%w", err)
}

// InDoubt returns a copy of err with MayHaveHappened set.
func InDoubt(err error) *Error {
	doubted := *Of(err)
	doubted.MayHaveHappened = true
	return &doubted
}
