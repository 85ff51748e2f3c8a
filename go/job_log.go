package baton

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"baton.invalid/baton.git/go/internal/values"
)

const logFieldsBytesMax = 16 << 10

// Logger returns a logger for the job's own log, which the server stores and shows with the attempt. The server redacts the job's secrets.
//
// The logger takes all levels and never blocks. If a handler logs faster than the server reads, lines are dropped and the log says how many.
func (j *JobInfo) Logger() *slog.Logger {
	switch {
	case j.attempt != nil:
		return slog.New(jobLogHandler{write: j.attempt.Log})
	case j.recorder != nil:
		return slog.New(jobLogHandler{write: j.recorder.Log})
	default:
		return slog.Default()
	}
}

// jobLogHandler lets slog's own JSON handler encode the attributes, so that groups and LogValuer work as they do everywhere.
type jobLogHandler struct {
	write func(at time.Time, level, message string, fields []byte)
	// derivations are the calls of WithAttrs and WithGroup that have led to this handler.
	derivations []func(slog.Handler) slog.Handler
}

func (h jobLogHandler) Enabled(context.Context, slog.Level) bool { return true }

func (h jobLogHandler) WithAttrs(attributes []slog.Attr) slog.Handler {
	return h.derive(func(inner slog.Handler) slog.Handler { return inner.WithAttrs(slices.Clone(attributes)) })
}

func (h jobLogHandler) WithGroup(name string) slog.Handler {
	return h.derive(func(inner slog.Handler) slog.Handler { return inner.WithGroup(name) })
}

func (h jobLogHandler) derive(derivation func(slog.Handler) slog.Handler) slog.Handler {
	return jobLogHandler{h.write, append(slices.Clip(h.derivations), derivation)}
}

func (h jobLogHandler) Handle(ctx context.Context, record slog.Record) error {
	fields, err := h.encodeFields(ctx, record)
	if err != nil {
		return err
	}
	if record.Time.IsZero() {
		record.Time = time.Now()
	}
	h.write(record.Time, levelName(record.Level), withoutSecretTags(record.Message), fields)
	return nil
}

func (h jobLogHandler) encodeFields(ctx context.Context, record slog.Record) ([]byte, error) {
	if record.NumAttrs() == 0 && len(h.derivations) == 0 {
		return nil, nil
	}
	var line bytes.Buffer
	var encoder slog.Handler = slog.NewJSONHandler(&line, nil)
	for _, derivation := range h.derivations {
		encoder = derivation(encoder)
	}
	// With the built-in fields reset, the line starts with this fixed text, which is cut off. Removing these fields by name would also
	// remove a user's attributes with the same names.
	const start = `{"level":"INFO","msg":""`
	record.Time, record.Level, record.Message = time.Time{}, slog.LevelInfo, ""
	if err := encoder.Handle(ctx, record); err != nil {
		return nil, err
	}
	members := bytes.TrimPrefix(bytes.TrimSpace(line.Bytes()[len(start):]), []byte(","))
	fields := values.Escape([]byte("{" + withoutSecretTags(string(members))))
	if len(fields) > logFieldsBytesMax {
		return fmt.Appendf(nil, `{"note":"fields of %d bytes were left out, at most %d fit"}`, len(fields), logFieldsBytesMax), nil
	}
	return fields, nil
}

func levelName(level slog.Level) string {
	switch {
	case level < slog.LevelInfo:
		return "debug"
	case level < slog.LevelWarn:
		return "info"
	case level < slog.LevelError:
		return "warn"
	default:
		return "error"
	}
}
