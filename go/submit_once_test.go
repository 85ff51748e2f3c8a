package baton_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	baton "baton.invalid/baton.git/go"
)

var faults = map[string]func(*proxiedCall) error{
	"a lost response": loseResponse,
	"a lost request":  loseRequest,
	"a second copy":   deliverTwice,
	"a proxy's error after the commit": func(call *proxiedCall) error {
		call.swallow()
		return status.Error(codes.Unknown, "bad gateway")
	},
}

var numberTask = baton.TaskNamed[int, any]("number")

// behindProxy returns a client whose namespace has numberTask and one job of it. A server declines the group with a task's first job.
func behindProxy(t *testing.T) (*faultyProxy, *baton.Client, string) {
	proxy, namespace := newFaultyProxy(t), uniqueName()
	rest(t, namespace, "PUT", "/tasks/number", `{"inputSchema":{"minimum":0}}`)
	_, err := numberTask.Enqueue(testContext(t), newClientWith(t, baton.Config{Namespace: namespace}), 0)
	noError(t, err)
	return proxy, newClientWith(t, baton.Config{Address: proxy.address, Namespace: namespace}), namespace
}

// wantJobs checks that the server has exactly these jobs beside the first, each with its own input.
func wantJobs(t *testing.T, namespace string, inputsByID map[string]int) {
	t.Helper()
	wantJSON(t, len(storedItems(t, namespace, "/jobs?limit=1000"))-1, fmt.Sprint(len(inputsByID)))
	for id, input := range inputsByID {
		wantJSON(t, rest(t, namespace, "GET", "/jobs/"+id, "")["input"], fmt.Sprint(input))
	}
}

// enqueueTogether makes concurrent calls until the proxy has seen a group.
func enqueueTogether(t *testing.T, proxy *faultyProxy, client *baton.Client, inputOf func(int) int) map[string]int {
	ctx, inputsByID := testContext(t), map[string]int{}
	var mutex sync.Mutex
	for proxy.count("SubmitGroup") == 0 && ctx.Err() == nil {
		var callers sync.WaitGroup
		for index := range 20 {
			callers.Go(func() {
				input := inputOf(index)
				job, err := numberTask.Enqueue(ctx, client, input)
				mutex.Lock()
				defer mutex.Unlock()
				if input >= 0 && err == nil {
					inputsByID[job.ID] = input
				} else if input >= 0 || !errors.Is(err, baton.ErrInvalidInput) {
					t.Errorf("input %d: %v", input, err)
				}
			})
		}
		callers.Wait()
	}
	return inputsByID
}

func TestEachCallTakesEffectOnceDespite(t *testing.T) {
	for name, fault := range faults {
		t.Run(name+" of a job, a bulk and a group", func(t *testing.T) {
			ctx := testContext(t)
			proxy, client, namespace := behindProxy(t)
			for _, method := range []string{"Submit", "SubmitMany", "SubmitGroup"} {
				proxy.once(method, fault)
			}

			job, err := numberTask.Enqueue(ctx, client, 101)
			noError(t, err)
			bulk, err := numberTask.EnqueueMany(ctx, client, []int{102, 103})
			noError(t, err)
			inputsByID := enqueueTogether(t, proxy, client, func(index int) int { return index })

			inputsByID[job.ID], inputsByID[bulk[0].ID], inputsByID[bulk[1].ID] = 101, 102, 103
			wantJobs(t, namespace, inputsByID)
		})
		t.Run(name+" of a start and a signal", func(t *testing.T) {
			ctx, proxy, tag := testContext(t), newFaultyProxy(t), uniqueName()
			client := newClientWith(t, baton.Config{Address: proxy.address})
			proxy.once("Start", fault)
			run, err := collectWorkflow.Start(ctx, client, 1, baton.WithTags(tag))
			noError(t, err)

			for _, payload := range []any{2, "end"} {
				proxy.once("Signal", fault)
				noError(t, run.Signal(ctx, baton.Signal{Name: "item", Payload: payload}))
			}

			proxy.once("Watch", loseResponse)
			output, err := run.Result(ctx)
			noError(t, err)
			wantJSON(t, []any{output, len(storedItems(t, "default", "/runs?tag="+tag))}, `[[1,2],1]`)
		})
		t.Run(name+" of an event and a cancel", func(t *testing.T) {
			ctx, proxy, namespace := testContext(t), newFaultyProxy(t), subscribe(t)
			client := newClientWith(t, baton.Config{Address: proxy.address, Namespace: namespace})
			proxy.once("Emit", fault)
			proxy.once("Cancel", fault)

			emitted, err := client.Emit(ctx, baton.Event{Name: "paid"})
			noError(t, err)
			noError(t, numberTask.Job(client, onlyJob(t, namespace)["id"].(string)).Cancel(ctx, ""))

			wantJSON(t, []any{emitted.IsDuplicate, len(storedItems(t, namespace, "/app-events")), onlyJob(t, namespace)["state"]}, `[false,1,"cancelled"]`)
		})
	}
}

func TestARequestThatArrivesAfterItsRepeatIsRefused(t *testing.T) {
	proxy, client, namespace := behindProxy(t)
	delayed := make(chan *proxiedCall, 1)
	proxy.once("Submit", func(call *proxiedCall) error {
		delayed <- call
		return proxy.cut()
	})
	job, err := numberTask.Enqueue(testContext(t), client, 1)
	noError(t, err)

	if (<-delayed).swallow() == nil {
		t.Error("the server accepted the late request")
	}

	wantJobs(t, namespace, map[string]int{job.ID: 1})
}

func TestACallThatEndsBeforeItsRecoveryIsInDoubt(t *testing.T) {
	proxy, client, namespace := behindProxy(t)
	ctx, cancel := context.WithCancel(testContext(t))
	proxy.once("Submit", loseResponse)
	proxy.once("Recover", func(*proxiedCall) error {
		cancel()
		return proxy.cut()
	})

	_, err := numberTask.Enqueue(ctx, client, 1)

	wantError(t, err, context.Canceled, "may have executed")
	_, err = numberTask.Enqueue(ctx, client, 2)
	if failure, _ := errors.AsType[*baton.Error](err); failure.MayHaveHappened {
		t.Errorf("a call with an ended context is in doubt: %v", err)
	}
	wantJSON(t, len(storedItems(t, namespace, "/jobs")), "2")
}

func TestABadJobOfAGroupFailsAlone(t *testing.T) {
	proxy, client, namespace := behindProxy(t)

	inputsByID := enqueueTogether(t, proxy, client, func(index int) int { return index * (1 - 2*(index%2)) })

	wantJobs(t, namespace, inputsByID)
}

func TestASlowCallDoesNotHoldUpOthers(t *testing.T) {
	ctx := testContext(t)
	proxy, client, namespace := behindProxy(t)
	others := make(chan string, 1)
	proxy.once("Submit", func(call *proxiedCall) error {
		other, err := numberTask.Enqueue(ctx, client, 2)
		if err != nil {
			return err
		}
		others <- other.ID
		return call.pass()
	})

	job, err := numberTask.Enqueue(ctx, client, 1)

	noError(t, err)
	wantJobs(t, namespace, map[string]int{job.ID: 1, <-others: 2})
}

func TestAClientMovesWhenItsServerIsGone(t *testing.T) {
	first, second := newFaultyProxy(t), newFaultyProxy(t)
	client := newClientWith(t, baton.Config{Address: first.address + "," + second.address})
	wantEcho(t, client, "before")
	if second.count("Submit") > 0 {
		first, second = second, first
	}

	first.Close()
	first.cut()

	wantEcho(t, client, "after")
	wantJSON(t, second.count("Submit"), "1")
}
