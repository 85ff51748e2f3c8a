// The Go part of test/conformance/values.slow.test.ts.
package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	baton "baton.invalid/baton.git/go"
)

type box struct {
	Integer int64          `json:"integer"`
	Float   float64        `json:"float"`
	Decimal string         `json:"decimal"`
	Data    []byte         `json:"data"`
	Text    string         `json:"text"`
	Time    time.Time      `json:"time"`
	Items   []int          `json:"items"`
	Counts  map[string]int `json:"counts"`
	Note    *string        `json:"note"`
}

type timed struct {
	Pause time.Duration `json:"pause"`
}

type spelling = map[string]string

type order struct {
	Place    string   `json:"place"`
	Other    string   `json:"other"`
	ID       string   `json:"id"`
	Spelling spelling `json:"spelling"`
}

type party struct {
	client *baton.Client
	pool   *pgxpool.Pool
}

func main() {
	p := party{must(baton.NewClient(baton.Config{})), must(pgxpool.New(context.Background(), os.Args[1]))}
	spell := baton.NewTask[box, spelling]("go-spell")
	obey := baton.NewTask[order, any]("go-obey", baton.WithMaxAttempts(2), baton.WithRetry(baton.RetryPolicy{Base: time.Millisecond}))
	worker := must(baton.NewWorker(p.client, baton.WorkerOptions{Slots: 100, Lease: 5 * time.Minute},
		baton.Handle(spell, func(_ context.Context, job *baton.Job[box]) (spelling, error) { return spellingOf(job.Input), nil }),
		baton.Subscribe(spell, baton.Subscription{Event: "go.happened"}),
		baton.Handle(baton.NewTask[spelling, box]("go-make"), func(_ context.Context, job *baton.Job[spelling]) (box, error) { return boxOf(job.Input), nil }),
		baton.Handle(baton.NewTask[timed, int64]("go-duration"), func(_ context.Context, job *baton.Job[timed]) (int64, error) {
			return job.Input.Pause.Milliseconds(), nil
		}),
		baton.Handle(obey, p.obey),
	))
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

func (p party) obey(ctx context.Context, job *baton.Job[order]) (any, error) {
	given, sent := job.Input, boxOf(job.Input.Spelling)
	var got box
	switch given.Place {
	case "input":
		started, err := baton.TaskNamed[box, any](given.Other+"-spell").Enqueue(ctx, p.client, sent)
		if err != nil {
			return nil, err
		}
		return started.ID, nil
	case "duration":
		started, err := baton.TaskNamed[timed, any](given.Other+"-duration").Enqueue(ctx, p.client, timed{sent.Time.Sub(time.UnixMilli(0))})
		if err != nil {
			return nil, err
		}
		return started.ID, nil
	case "chunk":
		return job.ID, job.WriteChunk(ctx, "box", sent)
	case "run":
		started, err := baton.WorkflowNamed[box, any](given.Other+"-workflow").Start(ctx, p.client, sent)
		if err != nil {
			return nil, err
		}
		return started.ID, nil
	case "event":
		_, err := p.client.Emit(ctx, baton.Event{Name: given.Other + ".happened", Payload: sent, ID: given.ID})
		return nil, err
	case "signal":
		return nil, baton.WorkflowNamed[any, any]("waiter").Run(p.client, given.ID).Signal(ctx, baton.Signal{Name: "go", Payload: sent})
	case "result":
		got, err := baton.TaskNamed[any, box]("make").Job(p.client, given.ID).Result(ctx)
		return spellingOf(got), err
	case "checkpoint":
		if isSaved, err := job.LoadCheckpoint(ctx, &got); isSaved || err != nil {
			return spellingOf(got), err
		}
		return nil, errors.Join(job.SaveCheckpoint(ctx, sent), errors.New("the next attempt reads the checkpoint"))
	default:
		got, err := baton.Transaction(ctx, job, "keep", baton.PgxDB(p.pool, pgx.TxOptions{}), func(pgx.Tx) (box, error) { return sent, nil })
		if job.Attempt == 1 {
			return nil, errors.New("the next attempt reads the result")
		}
		return spellingOf(got), err
	}
}

// boxOf leaves empty collections nil, as Go programs do.
func boxOf(s spelling) box {
	made := box{
		Integer: must(strconv.ParseInt(s["integer"], 10, 64)),
		Float:   math.Float64frombits(must(strconv.ParseUint(s["float"], 16, 64))),
		Decimal: s["decimal"],
		Text:    string(must(hex.DecodeString(s["text"]))),
		Time:    time.UnixMilli(must(strconv.ParseInt(s["time"], 10, 64))).In(time.FixedZone("", 3600)),
	}
	made.Data = append(made.Data, must(hex.DecodeString(s["data"]))...)
	for item := range must(strconv.Atoi(s["count"])) {
		if made.Counts == nil {
			made.Counts = map[string]int{}
		}
		made.Items, made.Counts[fmt.Sprint("k", item)] = append(made.Items, item), item
	}
	if note := s["note"]; note != "absent" {
		made.Note = &note
	}
	return made
}

func spellingOf(b box) spelling {
	s := spelling{
		"integer": fmt.Sprint(b.Integer), "float": fmt.Sprintf("%016x", math.Float64bits(b.Float)), "decimal": b.Decimal,
		"data": hex.EncodeToString(b.Data), "text": hex.EncodeToString([]byte(b.Text)), "time": fmt.Sprint(b.Time.UnixMilli()),
		"count": fmt.Sprint(len(b.Items)), "note": "absent",
	}
	if len(b.Items) != len(b.Counts) {
		s["count"] = "different"
	}
	if b.Note != nil {
		s["note"] = *b.Note
	}
	return s
}

func must[Value any](value Value, err error) Value {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
