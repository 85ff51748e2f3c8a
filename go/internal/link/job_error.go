package link

import (
	"strings"
	"unicode/utf8"

	"baton.invalid/baton.git/go/batonpb"
)

// These are the server's limits for an error. The server counts characters, so a text of this many
// bytes always fits.
const (
	errorCodeBytesMax    = 128
	errorMessageBytesMax = 8_192
	errorStackBytesMax   = 16_384
)

// NewJobError returns the error of an outcome, within the bounds of the protocol.
func NewJobError(code, message, stack string) *batonpb.JobError {
	return &batonpb.JobError{
		Code:    wireText(code, errorCodeBytesMax),
		Message: wireText(message, errorMessageBytesMax),
		Stack:   wireText(stack, errorStackBytesMax),
	}
}

// wireText makes a text fit for a message. A Go string can hold any bytes, but a message with
// invalid UTF-8 cannot be encoded, and would break every stream on which it is sent again.
func wireText(text string, bytesMax int) string {
	text = strings.ToValidUTF8(text, string(utf8.RuneError))
	if len(text) <= bytesMax {
		return text
	}
	const ellipsis = "…"
	return strings.ToValidUTF8(text[:bytesMax-len(ellipsis)], "") + ellipsis
}
