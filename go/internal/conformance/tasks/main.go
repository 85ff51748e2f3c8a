// The tasks of the conformance suite in Go. test/conformance/tasks-program.ts has the same.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"

	baton "baton.invalid/baton.git/go"
)

var failures = map[string]error{
	"error":        errors.New("boom"),
	"fatal":        baton.Fatal(fmt.Errorf("%w: boom", baton.Code("declined"))),
	"retry_after":  baton.RetryAfter(2*time.Second, nil),
	"snooze":       baton.Snooze(3 * time.Second),
	"rate_limited": baton.RateLimited(4 * time.Second),
	"cancelled":    baton.CancelJob(nil),
}

type script struct {
	Log    string `json:"log,omitzero"`
	Chunks []any  `json:"chunks,omitzero"`
	Wait   string `json:"wait,omitzero"`
	Error  string `json:"error,omitzero"`
	Result any    `json:"result,omitzero"`
	Size   int    `json:"size,omitzero"`
}

type payment struct {
	Order    string `json:"order"`
	Failures int    `json:"failures,omitzero"`
	Note     string `json:"note,omitzero"`
}

// directory has the files that release handlers, and the books of the bank.
type directory string

func main() {
	var options struct {
		Address         string
		Slots, Prefetch int
	}
	if err := json.Unmarshal([]byte(os.Args[2]), &options); err != nil {
		log.Fatal(err)
	}
	client, err := baton.NewClient(baton.Config{Address: options.Address})
	if err != nil {
		log.Fatal(err)
	}
	files := directory(os.Args[1])
	pay := baton.NewTask[payment, any]("pay", baton.WithMaxAttempts(5), baton.WithRetry(baton.RetryPolicy{Base: 10 * time.Millisecond}))
	worker, err := baton.NewWorker(client, baton.WorkerOptions{Slots: options.Slots, Prefetch: options.Prefetch},
		baton.Handle(baton.NewTask[script, any]("act"), files.act, baton.AbortOnLeaseExpiry()),
		baton.Handle(baton.NewTask[script, any]("outlast"), files.act),
		baton.Handle(pay, files.pay),
	)
	if err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilSignal(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func (d directory) act(ctx context.Context, job *baton.Job[script]) (any, error) {
	input := job.Input
	fmt.Printf("start %s %d\n", job.ID, job.Attempt)
	if input.Log != "" {
		job.Logger().Warn(input.Log, "attempt", job.Attempt)
		if err := job.Progress(input.Log); err != nil {
			return nil, err
		}
	}
	for _, chunk := range input.Chunks {
		if err := job.WriteChunk(ctx, "out", chunk); err != nil {
			return nil, err
		}
	}
	for input.Wait != "" && (input.Wait == "ignore" || ctx.Err() == nil) {
		if _, err := os.Stat(filepath.Join(string(d), job.ID)); err == nil {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	switch {
	case input.Wait == "obey" && ctx.Err() != nil:
		return nil, ctx.Err()
	case input.Size > 0:
		return strings.Repeat("x", input.Size), nil
	default:
		return input.Result, failures[input.Error]
	}
}

func (d directory) pay(ctx context.Context, job *baton.Job[payment]) (any, error) {
	order := job.Input.Order
	if err := job.WriteChunk(ctx, "out", job.Attempt); err != nil {
		return nil, err
	}
	entry := map[string]any{"kind": "charge", "id": order, "key": job.IdempotencyKey, "scope": job.ID + " 1", "isUndoable": true}
	if err := d.book(order, entry); err != nil {
		return nil, err
	}
	fmt.Printf("start %s %d\n", job.ID, job.Attempt)
	time.Sleep(30 * time.Millisecond)
	if job.FailureCount < job.Input.Failures {
		return nil, errors.New("the response was lost")
	}
	return map[string]any{"paid": []string{order}, "attempt": job.Attempt, "note": job.Input.Note}, nil
}

// book appends an entry in one unbuffered system call, so that kill -9 cannot lose an entry that was booked.
func (d directory) book(order string, entry any) error {
	line, err := json.Marshal(entry)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(string(d), order+".books"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(append(line, ",\n"...))
	return errors.Join(err, file.Close())
}
