// The program measures Baton's Go SDK with its default settings.
package main

import (
	"context"
	"log"
	"log/slog"
	"os"

	"baton.invalid/baton.git/bench/go/measure"
	baton "baton.invalid/baton.git/go"
)

var noop = baton.NewTask[measure.Input, struct{}]("go-noop")

func main() {
	client, err := baton.NewClient(baton.Config{})
	if err != nil {
		log.Fatal(err)
	}
	measure.Main(measure.Queue{
		Enqueue: func(ctx context.Context, input measure.Input) error {
			_, err := noop.Enqueue(ctx, client, input)
			return err
		},
		Work: func(ctx context.Context, slots int, handle func(measure.Input)) error {
			run := func(_ context.Context, job *baton.Job[measure.Input]) (struct{}, error) {
				handle(job.Input)
				return struct{}{}, nil
			}
			logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
			worker, err := baton.NewWorker(client, baton.WorkerOptions{Slots: slots, Logger: logger}, baton.Handle(noop, run))
			if err != nil {
				return err
			}
			go func() { log.Fatal(worker.Run(ctx)) }()
			<-worker.Ready()
			return nil
		},
		CountSucceeded: "select count(*) from baton.job_finished where state = 'succeeded'",
	})
}
