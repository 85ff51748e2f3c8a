package baton_test

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/internal/gen"
)

// crowdedServer stands for a server whose database reads a job in 20 ms, and times out if too many reads wait for it.
type crowdedServer struct {
	gen.UnimplementedJobServiceServer
	readCount, timeoutCount, watchCount atomic.Int32
	// The jobs end when this many are watched.
	jobCount int32
	ended    chan struct{}
}

func (s *crowdedServer) Watch(_ *gen.WatchRequest, stream grpc.ServerStreamingServer[gen.WatchResponse]) error {
	isCrowded := s.readCount.Add(1) > 200
	time.Sleep(20 * time.Millisecond)
	s.readCount.Add(-1)
	if isCrowded {
		s.timeoutCount.Add(1)
		return status.Error(codes.Unavailable, "The database timed out.")
	}
	if err := stream.Send(&gen.WatchResponse{Job: &gen.Job{State: "queued"}}); err != nil {
		return err
	}
	if s.watchCount.Add(1) == s.jobCount {
		close(s.ended)
	}
	select {
	case <-s.ended:
		return stream.Send(&gen.WatchResponse{Job: &gen.Job{State: "succeeded"}})
	case <-stream.Context().Done():
		return context.Cause(stream.Context())
	}
}

func TestManyWaitsDoNotFloodTheServer(t *testing.T) {
	t.Parallel()
	crowded := &crowdedServer{jobCount: 2_000, ended: make(chan struct{})}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	server := grpc.NewServer()
	gen.RegisterJobServiceServer(server, crowded)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	ctx, client := testContext(t), newClientWith(t, baton.Config{Address: listener.Addr().String()})

	var waits sync.WaitGroup
	var successCount atomic.Int32
	for range crowded.jobCount {
		waits.Go(func() {
			if echoTask.Job(client, "id").Wait(ctx) == nil {
				successCount.Add(1)
			}
		})
	}
	waits.Wait()

	wantJSON(t, []int32{successCount.Load(), crowded.timeoutCount.Load()}, "[2000, 0]")
}
