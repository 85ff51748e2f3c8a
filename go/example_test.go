package baton_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"time"

	baton "baton.invalid/baton.git/go"
)

func ExampleTask_Enqueue() {
	type Image struct {
		URL   string `json:"url"`
		Width int    `json:"width"`
	}
	resize := baton.NewTask[Image, Image]("resize", baton.WithQueue("images"), baton.WithAttemptTimeout(time.Minute))
	ctx := context.Background()
	client, err := baton.NewClient(baton.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	job, err := resize.Enqueue(ctx, client, Image{"https://example.com/cat.png", 200}, baton.WithPriority(10))
	if err != nil {
		log.Fatal(err)
	}
	small, err := job.Result(ctx)
	if failed, ok := errors.AsType[*baton.FailedError](err); ok {
		log.Fatalf("the job is %s: %v", failed.State, failed.Reason)
	} else if err != nil {
		log.Fatal(err)
	}
	fmt.Println(small.URL)
}

func ExampleTask_EnqueueTx() {
	sendReceipt := baton.NewTask[int64, struct{}]("send-receipt")

	_ = func(ctx context.Context, db *sql.DB, client *baton.Client, orderID int64) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if _, err := tx.ExecContext(ctx, "update orders set state = 'paid' where id = $1", orderID); err != nil {
			return err
		}
		if _, err := sendReceipt.EnqueueTx(ctx, client, baton.SQLTx(tx), orderID); err != nil {
			return err
		}
		return tx.Commit()
	}
}

func ExampleCode() {
	_, err := baton.NewClient(baton.Config{Address: "localhost"})

	fmt.Println(errors.Is(err, baton.ErrInvalidArgument))
	// Output: true
}
