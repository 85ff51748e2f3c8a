// The Go part of test/conformance/shares.slow.test.ts. Its arguments are the worker's version and its slots.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"time"

	baton "baton.invalid/baton.git/go"
)

func main() {
	client, err := baton.NewClient(baton.Config{})
	if err != nil {
		log.Fatal(err)
	}
	slots, err := strconv.Atoi(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	options := baton.WorkerOptions{Source: "shop", Version: os.Args[1], Slots: slots, Lease: 5 * time.Minute}
	worker, err := baton.NewWorker(client, options,
		baton.Handle(baton.NewTask[any, string]("probe"), func(context.Context, *baton.Job[any]) (string, error) { return os.Args[1], nil }))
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
