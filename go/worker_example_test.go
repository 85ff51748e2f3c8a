package baton_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	baton "baton.invalid/baton.git/go"
)

type Refund struct {
	OrderID string `json:"orderId"`
	Cents   int64  `json:"cents"`
}

var refundTask = baton.NewTask[Refund, string]("refund", baton.WithLimit(baton.Limit{Key: "${input.orderId}", Count: 1}))

func refund(_ context.Context, job *baton.Job[Refund]) (string, error) {
	if job.Input.Cents <= 0 {
		return "", baton.Fatal(fmt.Errorf("%w: an order without a payment", baton.Code("nothing_to_refund")))
	}
	return fmt.Sprintf("refunded %d cents of %s", job.Input.Cents, job.Input.OrderID), nil
}

// A program that is only a worker.
func ExampleWorker() {
	client, err := baton.NewClient(baton.Config{})
	if err != nil {
		log.Fatal(err)
	}
	worker, err := baton.NewWorker(client, baton.WorkerOptions{Slots: 50}, baton.Handle(refundTask, refund))
	if err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilSignal(context.Background()); err != nil {
		log.Fatal(err)
	}
}

// An application that handles signals itself gives the worker a context, and a time limit for running handlers.
func ExampleWorker_Run() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client, err := baton.NewClient(baton.Config{})
	if err != nil {
		log.Fatal(err)
	}
	worker, err := baton.NewWorker(client, baton.WorkerOptions{ShutdownTimeout: 25 * time.Second}, baton.Handle(refundTask, refund))
	if err != nil {
		log.Fatal(err)
	}
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
}

// A handler is a function, so a test can call it without a server.
func ExampleJob() {
	receipt, _ := refund(context.Background(), &baton.Job[Refund]{Input: Refund{OrderID: "A-17", Cents: 450}})
	fmt.Println(receipt)

	_, err := refund(context.Background(), &baton.Job[Refund]{Input: Refund{OrderID: "A-18"}})
	fmt.Println(errors.Is(err, baton.Code("nothing_to_refund")))
	// Output:
	// refunded 450 cents of A-17
	// true
}

func ExampleSchedule() {
	report := baton.NewTask[string, any]("daily-report")
	client, err := baton.NewClient(baton.Config{})
	if err != nil {
		log.Fatal(err)
	}
	worker, err := baton.NewWorker(client, baton.WorkerOptions{},
		baton.Handle(report, func(_ context.Context, job *baton.Job[string]) (any, error) {
			job.Logger().Info("reporting", "day", job.Input)
			return nil, nil
		}),
		baton.Schedule(report, baton.ScheduleRule{Cron: "0 6 * * *", TimeZone: "Europe/Lisbon"}, "${tick.localDate}"),
	)
	if err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilSignal(context.Background()); err != nil {
		log.Fatal(err)
	}
}
