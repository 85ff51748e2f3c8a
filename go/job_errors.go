package baton

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/link"
	"baton.invalid/baton.git/go/internal/redact"
)

// The reasons for which a handler's context is cancelled. Test them with errors.Is(context.Cause(ctx), reason).
var (
	// ErrStopCancelled means that the job was cancelled.
	ErrStopCancelled error = &link.Stop{Reason: link.ReasonCancelled, Message: "the job was cancelled"}
	// ErrStopTimedOut means that the attempt timeout, the heartbeat timeout or the job's deadline has expired.
	ErrStopTimedOut error = &link.Stop{Reason: link.ReasonTimedOut, Message: "the attempt has timed out"}
	// ErrStopLeaseLost means that another worker has the job by now, or may get it soon. The handler's result is ignored.
	ErrStopLeaseLost error = &link.Stop{Reason: link.ReasonLeaseLost, Message: "the worker has lost the attempt"}
	// ErrStopShutdown means that the worker's shutdown was forced.
	ErrStopShutdown error = &link.Stop{Reason: link.ReasonWorkerStopped, Message: "the worker was stopped"}
)

const (
	// delayMax is the longest delay that the server accepts.
	delayMax = 10 * 365 * 24 * time.Hour
	// describedBytesMax bounds the text of an error before redaction, which is slow on long texts. An outcome keeps at most half as much.
	describedBytesMax = 32 << 10
)

// controlError is an error by which a handler decides what happens to its job.
type controlError struct {
	kind         string
	code         string
	delay        *time.Duration
	closesLimits bool
	closedLimit  string
	// message is for an error without a cause.
	message string
	cause   error
}

func (e *controlError) Error() string {
	if e.cause == nil {
		return e.message
	}
	return e.cause.Error()
}

func (e *controlError) Unwrap() error { return e.cause }

// Fatal returns an error that makes the job dead at once, without further attempts. The handler thereby says that the attempt has had no
// effect. The result is an error even if err is nil.
//
// To give any error of a handler a code that callers can test, wrap a [Code]:
//
//	return receipt, baton.Fatal(fmt.Errorf("%w: insufficient funds", baton.Code("declined")))
func Fatal(err error) error {
	return &controlError{kind: "failed", code: "Fatal", message: "the job cannot succeed", cause: err}
}

// RetryAfter returns an error that counts as a failure, and after which the next attempt waits for this delay instead of that of the retry
// policy. The result is an error even if err is nil.
func RetryAfter(delay time.Duration, err error) error {
	return &controlError{kind: "retry", code: "RetryAfter", delay: &delay, message: "retry after " + delay.String(), cause: err}
}

// Snooze returns an error that runs the job again after the delay, and that does not count as a failure.
func Snooze(delay time.Duration) error {
	return &controlError{kind: "snoozed", delay: &delay, message: "snoozed for " + delay.String()}
}

// RateLimited is [Snooze] for an answer such as HTTP 429. During the delay, no job starts that shares this job's key in its most
// specific limit.
func RateLimited(delay time.Duration) error { return RateLimitedBy("", delay) }

// RateLimitedBy is [RateLimited] for the job's key in the limit of this name.
func RateLimitedBy(limit string, delay time.Duration) error {
	return &controlError{kind: "snoozed", delay: &delay, closesLimits: true, closedLimit: limit, message: "rate limited for " + delay.String()}
}

// CancelJob returns an error that ends the job as cancelled. The result is an error even if err is nil.
func CancelJob(err error) error {
	return &controlError{kind: "cancelled", code: "cancelled", message: "the handler has cancelled the job", cause: err}
}

// IsFatal reports whether err is from [Fatal]. Like the worker, the predicates follow wrapped errors, and go by the outermost decision.
func IsFatal(err error) bool { return controlOf(err).kind == "failed" }

// IsRetryAfter reports whether err is from [RetryAfter].
func IsRetryAfter(err error) bool { return controlOf(err).code == "RetryAfter" }

// IsSnooze reports whether err is from [Snooze] or [RateLimited], and so is no failure.
func IsSnooze(err error) bool { return controlOf(err).kind == "snoozed" }

// IsRateLimited reports whether err is from [RateLimited].
func IsRateLimited(err error) bool { return controlOf(err).closesLimits }

// IsCancelJob reports whether err is from [CancelJob].
func IsCancelJob(err error) bool { return controlOf(err).kind == "cancelled" }

// DelayOf returns the delay of an error from [RetryAfter], [Snooze] or [RateLimited], and 0 for any other.
func DelayOf(err error) time.Duration {
	if delay := controlOf(err).delay; delay != nil {
		return *delay
	}
	return 0
}

func controlOf(err error) *controlError {
	if control, isControl := errors.AsType[*controlError](err); isControl {
		return control
	}
	return &controlError{kind: "retry", code: "Error"}
}

func (e *execution) outcomeOfError(err error) *batonpb.Outcome {
	control := controlOf(err)
	outcome := &batonpb.Outcome{Kind: control.kind}
	if control.kind != "snoozed" {
		code, message := control.code, err.Error()
		if own := codeOfError(err); own != "" && control.kind != "cancelled" {
			code = string(own)
		}
		// Errors that carry a stack trace print it with %+v.
		stack := fmt.Sprintf("%+v", err)
		if stack == message {
			stack = ""
		}
		outcome = e.failure(control.kind, code, message, stack)
	}
	if control.delay != nil {
		outcome.DelayMs = proto.Int64(milliseconds(min(max(*control.delay, 0), delayMax)))
	}
	outcome.ClosesLimits = control.closesLimits
	if control.closedLimit != "" {
		outcome.LimitReport = &batonpb.LimitReport{ClosedLimit: new(strings.ToValidUTF8(control.closedLimit, "?"))}
	}
	return outcome
}

func codeOfError(err error) Code {
	if code, hasCode := errors.AsType[Code](err); hasCode {
		return code
	}
	if known, isKnown := errors.AsType[*Error](err); isKnown {
		return known.Code
	}
	return ""
}

// failure returns an outcome with an error. The worker's own log gets that error too, so it has no secrets.
func (e *execution) failure(kind, code, message, stack string) *batonpb.Outcome {
	redactor := redact.New(e.attempt.Job.Secrets)
	clean := func(text string) string {
		return redactor.Message(withoutSecretTags(text[:min(len(text), describedBytesMax)]))
	}
	return &batonpb.Outcome{Kind: kind, Error: link.NewJobError(clean(code), clean(message), clean(stack))}
}

var secretTag = regexp.MustCompile(`(\$\{secret\.[^{}#\s]+)#[\da-f]{32}\}`)

// withoutSecretTags removes the random tag from the results of [Secret] in a text. Someone who read a tag in a log could put it into an
// input, and so refer to that secret.
func withoutSecretTags(text string) string {
	if !strings.Contains(text, "${secret.") {
		return text
	}
	return secretTag.ReplaceAllString(text, "$1}")
}
