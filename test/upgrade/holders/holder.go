// See holder-program.ts. The test copies this file into the module of the release.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	baton "baton.invalid/baton.git/go"
)

var holdTask = baton.NewTask[string, string]("hold-go")

func hold(ctx context.Context, job *baton.Job[string]) (string, error) {
	started := must(os.OpenFile("started", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600))
	defer started.Close()
	must(fmt.Fprintln(started, job.Input))
	for ctx.Err() == nil {
		if _, err := os.Stat("proceed"); err == nil {
			return "held " + job.Input, nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return "", ctx.Err()
}

func must[Value any](value Value, err error) Value {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	client := must(baton.NewClient(baton.Config{}))
	defer client.Close()
	if os.Args[1] == "worker" {
		worker := must(baton.NewWorker(client, baton.WorkerOptions{}, baton.Handle(holdTask, hold)))
		must(0, worker.RunUntilSignal(ctx))
		return
	}
	fmt.Print(must(must(holdTask.Enqueue(ctx, client, "client")).Result(ctx)))
}
