package baton_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/batonpb"
)

func (p *faultyProxy) streams(onStreamed func(client grpc.ServerStream, pass func() error) error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.onStreamed = onStreamed
}

func TestEachStreamedSubmitTakesEffectOnceDespite(t *testing.T) {
	refused := status.Error(codes.PermissionDenied, "a proxy has cut the stream")
	for name, fault := range map[string]func(grpc.ServerStream, func() error) error{
		"no fault":        func(_ grpc.ServerStream, pass func() error) error { return pass() },
		"a lost request":  func(grpc.ServerStream, func() error) error { return refused },
		"a lost response": func(_ grpc.ServerStream, pass func() error) error { _ = pass(); return refused },
		"a second copy":   func(_ grpc.ServerStream, pass func() error) error { return errors.Join(pass(), pass()) },
		"a server that ends the stream": func(client grpc.ServerStream, _ func() error) error {
			return errors.Join(client.SendMsg(&batonpb.CallResults{IsLast: true}), refused)
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, inputsByID := testContext(t), map[string]int{}
			proxy, client, namespace := behindProxy(t)
			var streamedCount atomic.Int32
			proxy.streams(func(client grpc.ServerStream, pass func() error) error {
				if streamedCount.Add(1) == 2 {
					return fault(client, pass)
				}
				return pass()
			})

			for input := 1; streamedCount.Load() < 4; input++ {
				job, err := numberTask.Enqueue(ctx, client, input)
				noError(t, err)
				inputsByID[job.ID] = input
			}

			wantJobs(t, namespace, inputsByID)
		})
	}
}

func TestAStreamedSubmitGetsItsOwnError(t *testing.T) {
	proxy, client, _ := behindProxy(t)
	var isStreamed atomic.Bool
	proxy.streams(func(_ grpc.ServerStream, pass func() error) error {
		isStreamed.Store(true)
		return pass()
	})

	for ctx := testContext(t); !isStreamed.Load(); {
		if _, err := numberTask.Enqueue(ctx, client, -1); !errors.Is(err, baton.ErrInvalidInput) {
			t.Fatalf("got %v, want invalid_input", err)
		}
	}
}
