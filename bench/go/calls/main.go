// The program times the calls of the scenario "interfaces". Its arguments are an order's file and a job's id.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	baton "baton.invalid/baton.git/go"
)

const samples = 15

type line struct {
	ID    string `json:"id"`
	Title string `json:"title"`
	Cents int    `json:"cents"`
}

type order struct {
	Lines []line `json:"lines"`
}

func main() {
	var input order
	if err := json.Unmarshal(must(os.ReadFile(os.Args[1])), &input); err != nil {
		log.Fatal(err)
	}
	ctx, client := context.Background(), must(baton.NewClient(baton.Config{}))
	echo, relay := baton.TaskNamed[order, order]("echo"), baton.WorkflowNamed[order, order]("relay")
	timed("job and result", func() { must(must(echo.Enqueue(ctx, client, input)).Result(ctx)) })
	timed("run and result", func() { must(must(relay.Start(ctx, client, input)).Result(ctx)) })
	timed("read a job", func() { must(echo.Job(client, os.Args[2]).Status(ctx)) })
	timed("bulk", func() { must(baton.TaskNamed[line, any]("idle").EnqueueMany(ctx, client, input.Lines)) })
	timed("emit", func() { must(client.Emit(ctx, baton.Event{Name: "ordered", Payload: input})) })
}

func timed(name string, call func()) {
	times := make([]float64, samples)
	for index := range times {
		start := time.Now()
		call()
		times[index] = time.Since(start).Seconds() * 1000
	}
	slices.Sort(times)
	fmt.Printf("%s\t%f\n", name, times[samples/2])
}

func must[Value any](value Value, err error) Value {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
