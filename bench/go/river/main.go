// The program measures River with its default settings, except that BENCH_FETCH_COOLDOWN can set its FetchCooldown.
package main

import (
	"cmp"
	"context"
	"log"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"baton.invalid/baton.git/bench/go/measure"
)

type noopArguments struct{ measure.Input }

func (noopArguments) Kind() string { return "noop" }

func main() {
	pool, err := pgxpool.New(context.Background(), os.Getenv("BENCH_URL"))
	check(err)
	driver := riverpgxv5.New(pool)
	migrator, err := rivermigrate.New(driver, nil)
	check(err)
	_, err = migrator.Migrate(context.Background(), rivermigrate.DirectionUp, nil)
	check(err)
	// 0 selects the default.
	cooldown, err := time.ParseDuration(cmp.Or(os.Getenv("BENCH_FETCH_COOLDOWN"), "0"))
	check(err)
	client, err := river.NewClient(driver, &river.Config{FetchCooldown: cooldown})
	check(err)
	measure.Main(measure.Queue{
		Enqueue: func(ctx context.Context, input measure.Input) error {
			_, err := client.Insert(ctx, noopArguments{input}, nil)
			return err
		},
		Work: func(ctx context.Context, slots int, handle func(measure.Input)) error {
			workers := river.NewWorkers()
			river.AddWorker(workers, river.WorkFunc(func(_ context.Context, job *river.Job[noopArguments]) error {
				handle(job.Args.Input)
				return nil
			}))
			queues := map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: slots}}
			worker, err := river.NewClient[pgx.Tx](driver, &river.Config{FetchCooldown: cooldown, Queues: queues, Workers: workers})
			if err != nil {
				return err
			}
			return worker.Start(ctx)
		},
		CountSucceeded: "select count(*) from river_job where state = 'completed'",
	})
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
