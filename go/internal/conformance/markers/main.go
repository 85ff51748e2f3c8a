// The Go part of test/conformance/markers.ci.test.ts. Each handler returns what it has seen, and that as hex.
package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	baton "baton.invalid/baton.git/go"
)

type report struct {
	Value any    `json:"value"`
	Hex   string `json:"hex"`
}

// sending asks for a value to be sent by a route to a handler in the language To.
type sending struct {
	Route string `json:"route"`
	To    string `json:"to"`
	Hex   string `json:"hex"`
}

type sender struct {
	client      *baton.Client
	databaseURL string
}

func main() {
	client, err := baton.NewClient(baton.Config{})
	if err != nil {
		log.Fatal(err)
	}
	echo := baton.NewTask[any, report]("go-task")
	worker, err := baton.NewWorker(client, baton.WorkerOptions{Slots: 100, Lease: 5 * time.Minute},
		baton.Handle(echo, func(_ context.Context, job *baton.Job[any]) (report, error) { return reportOf(job.Input) }),
		baton.Subscribe(echo, baton.Subscription{Event: "go.happened"}),
		baton.Handle(baton.NewTask[sending, []string]("go-send", baton.WithMaxAttempts(1)), sender{client, os.Args[1]}.handle),
	)
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		<-worker.Ready()
		fmt.Println("ready")
		_, _ = io.Copy(io.Discard, os.Stdin)
		worker.Stop()
	}()
	if err := worker.Run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func reportOf(value any) (report, error) {
	text, err := json.Marshal(value)
	return report{value, hex.EncodeToString(text)}, err
}

func (s sender) handle(ctx context.Context, job *baton.Job[sending]) ([]string, error) {
	text, err := hex.DecodeString(job.Input.Hex)
	if err != nil {
		return nil, err
	}
	var value any
	if err := json.Unmarshal(text, &value); err != nil {
		return nil, err
	}
	result, err := s.send(ctx, job.Input.Route, job.Input.To, value)
	if err != nil {
		return nil, err
	}
	seen, err := result.Result(ctx)
	if err != nil {
		return nil, err
	}
	returned, err := reportOf(seen.Value)
	return []string{seen.Hex, returned.Hex}, err
}

type pendingReport interface {
	Result(context.Context) (report, error)
}

func (s sender) send(ctx context.Context, route, to string, value any) (pendingReport, error) {
	task := baton.TaskNamed[any, report](to + "-task")
	switch route {
	case "job":
		return task.Enqueue(ctx, s.client, value)
	case "run":
		return baton.WorkflowNamed[any, report](to+"-function").Start(ctx, s.client, value)
	case "signal":
		run, err := baton.WorkflowNamed[any, report](to+"-waiter").Start(ctx, s.client, nil)
		if err != nil {
			return nil, err
		}
		return run, run.Signal(ctx, baton.Signal{Name: "go", Payload: value})
	case "outbox":
		database, err := pgx.Connect(ctx, s.databaseURL)
		if err != nil {
			return nil, err
		}
		defer database.Close(ctx)
		var job pendingReport
		err = pgx.BeginFunc(ctx, database, func(tx pgx.Tx) (err error) {
			job, err = task.EnqueueTx(ctx, s.client, baton.PgxTx(tx), value)
			return err
		})
		return job, err
	default:
		return nil, fmt.Errorf("unknown route %q", route)
	}
}
