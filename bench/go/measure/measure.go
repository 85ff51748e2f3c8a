// Package measure measures one job queue, and prints a line with a name, a unit and a value for each figure. bench/src/scenarios/go.ts runs
// its programs. Each queue has its own program, so that the memory of a worker includes no code of the other.
package measure

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

// Queue is one of the measured systems.
type Queue struct {
	Enqueue func(ctx context.Context, input Input) error
	// Work starts a worker, and returns when it is ready.
	Work func(ctx context.Context, slots int, handle func(Input)) error
	// CountSucceeded is an SQL statement for the database in BENCH_URL.
	CountSucceeded string
}

// Input is that of every job.
type Input struct {
	// SentAt is in Unix nanoseconds, and is set only for the jobs whose delay is measured.
	SentAt int64 `json:"sentAt,omitempty"`
}

const (
	callers     = 64
	delayedJobs = 150
)

// Main is the load generator, and starts the program again as the worker. Its arguments are the slots and the seconds of a measurement.
func Main(system Queue) {
	ctx := context.Background()
	slots, seconds := must(strconv.Atoi(os.Args[1])), must(strconv.ParseFloat(os.Args[2], 64))
	if os.Getenv("BENCH_ROLE") == "worker" {
		work(ctx, system, slots)
		return
	}
	worker := exec.Command(os.Args[0], os.Args[1:]...)
	worker.Env, worker.Stderr = append(os.Environ(), "BENCH_ROLE=worker"), os.Stderr
	requests, answers := must(worker.StdinPipe()), bufio.NewScanner(must(worker.StdoutPipe()))
	check(worker.Start())
	defer worker.Wait()
	defer requests.Close()
	answers.Scan()
	duration := time.Duration(seconds * float64(time.Second))

	time.Sleep(duration)
	report("memory of an idle worker", "MiB", residentMiB(worker.Process.Pid))
	report("call to handler start, median", "ms", medianDelay(ctx, system, answers))
	for _, count := range []int{1, callers} {
		completionRate(ctx, system, count, duration)
		report(fmt.Sprintf("completed, %d calling", count), "jobs/s", completionRate(ctx, system, count, duration))
	}
}

// work prints an empty line when it is ready, and then the delay of each job that has a time. It ends with its standard input.
func work(ctx context.Context, system Queue, slots int) {
	check(system.Work(ctx, slots, func(job Input) {
		if job.SentAt != 0 {
			fmt.Println(time.Now().UnixNano() - job.SentAt)
		}
	}))
	fmt.Println()
	os.Stdin.Read(make([]byte, 1))
}

// medianDelay submits 100 jobs a second from one caller.
func medianDelay(ctx context.Context, system Queue, answers *bufio.Scanner) float64 {
	ticks := time.Tick(10 * time.Millisecond)
	for range delayedJobs {
		<-ticks
		check(system.Enqueue(ctx, Input{time.Now().UnixNano()}))
	}
	var delays []float64
	for len(delays) < delayedJobs && answers.Scan() {
		delays = append(delays, must(strconv.ParseFloat(answers.Text(), 64))/1e6)
	}
	slices.Sort(delays)
	return delays[delayedJobs/2]
}

// completionRate lets callers submit for a while, and counts the jobs whose success the database has stored by then.
func completionRate(ctx context.Context, system Queue, callerCount int, duration time.Duration) float64 {
	before, start := succeededCount(ctx, system), time.Now()
	var isOver atomic.Bool
	var running sync.WaitGroup
	for range callerCount {
		running.Go(func() {
			for !isOver.Load() {
				check(system.Enqueue(ctx, Input{}))
			}
		})
	}
	time.Sleep(duration)
	isOver.Store(true)
	running.Wait()
	elapsed := time.Since(start)
	return float64(succeededCount(ctx, system)-before) / elapsed.Seconds()
}

var database = sync.OnceValue(func() *pgx.Conn { return must(pgx.Connect(context.Background(), os.Getenv("BENCH_URL"))) })

func succeededCount(ctx context.Context, system Queue) (count int) {
	check(database().QueryRow(ctx, system.CountSucceeded).Scan(&count))
	return count
}

func residentMiB(pid int) float64 {
	var total, resident int
	must(fmt.Sscan(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid)))), &total, &resident))
	return float64(resident*os.Getpagesize()) / (1 << 20)
}

func report(name, unit string, value float64) { fmt.Printf("%s\t%s\t%g\n", name, unit, value) }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[Value any](value Value, err error) Value {
	check(err)
	return value
}
