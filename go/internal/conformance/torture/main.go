// A worker for the load of "baton torture". packages/torture/src/load-task.ts has the same tasks, and journal.ts the journal's format.
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"sync"
	"time"

	baton "baton.invalid/baton.git/go"
)

type loadInput struct {
	Number         int    `json:"number,omitzero"`
	DurationMs     int    `json:"durationMs,omitzero"`
	IsFailingOnce  bool   `json:"isFailingOnce,omitzero"`
	IsFailingOften bool   `json:"isFailingOften,omitzero"`
	Place          string `json:"place,omitzero"`
}

// journal has a line for each start and end of a handler.
type journal struct{ file *os.File }

func main() {
	name, address, slots := flag.String("name", "", ""), flag.String("address", "", ""), flag.Int("slots", 0, "")
	isHerd := flag.Bool("herd", false, "")
	flag.Parse()
	path := filepath.Join(os.Getenv("BATON_TORTURE_JOURNALS"), fmt.Sprintf("%d.journal", os.Getpid()))
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	client, err := baton.NewClient(baton.Config{Address: *address})
	if err != nil {
		log.Fatal(err)
	}
	handle := func(name string, options ...baton.TaskOption) baton.Declaration {
		retry := baton.WithRetry(baton.RetryPolicy{Strategy: baton.RetryFixed, Base: 200 * time.Millisecond, NoJitter: true})
		return baton.Handle(baton.NewTask[loadInput, int](name, append(options, retry)...), journal{file}.work)
	}
	options := baton.WorkerOptions{Name: *name, Slots: *slots}
	tasks := []baton.Declaration{
		handle("torture"),
		handle("torture-limited", baton.WithLimit(baton.Limit{Name: "torture-limited", Key: "${input.limitKey}", Count: 2})),
		handle("torture-paused", baton.WithQueue("torture-paused")),
	}
	if *isHerd {
		options.Slots, options.Prefetch = 1, baton.NoPrefetch
		task := baton.NewTask[struct{}, int]("torture-herd", baton.WithQueue("torture-herd"))
		tasks = []baton.Declaration{baton.Handle(task, journal{file}.holdUntil(finished()))}
	}
	worker, err := baton.NewWorker(client, options, tasks...)
	if err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilSignal(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func (j journal) work(ctx context.Context, job *baton.Job[loadInput]) (int, error) {
	input := job.Input
	j.write("started", &job.JobInfo, input.Place)
	if input.DurationMs > 0 {
		select {
		case <-time.After(time.Duration(input.DurationMs) * time.Millisecond):
		case <-ctx.Done():
			j.write("aborted", &job.JobInfo, "")
			return 0, ctx.Err()
		}
	}
	if input.IsFailingOnce && job.FailureCount == 0 || input.IsFailingOften && job.Attempt%2 == 1 {
		j.write("threw", &job.JobInfo, "")
		return 0, errors.New("it fails as the load wants it")
	}
	j.write("returned", &job.JobInfo, "")
	return input.Number, nil
}

// finished reads the commands for a herd. It ignores "block", because a Go worker has no event loop.
func finished() <-chan struct{} {
	done := make(chan struct{})
	finish := sync.OnceFunc(func() { close(done) })
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			if lines.Text() == "finish" {
				finish()
			}
		}
		log.Fatal("the torture has ended")
	}()
	return done
}

func (j journal) holdUntil(done <-chan struct{}) func(context.Context, *baton.Job[struct{}]) (int, error) {
	return func(ctx context.Context, job *baton.Job[struct{}]) (int, error) {
		j.write("started", &job.JobInfo, "")
		select {
		case <-done:
			j.write("returned", &job.JobInfo, "")
			return 0, nil
		case <-ctx.Done():
			j.write("aborted", &job.JobInfo, "")
			return 0, ctx.Err()
		}
	}
}

// write appends a line in one unbuffered system call, so that kill -9 cannot lose a line that was written.
func (j journal) write(kind string, job *baton.JobInfo, place string) {
	if _, err := fmt.Fprintf(j.file, "%d %s %d %d %s %s\n", time.Now().UnixMilli(), kind, os.Getpid(), job.Attempt, job.ID, place); err != nil {
		log.Fatal(err)
	}
}
