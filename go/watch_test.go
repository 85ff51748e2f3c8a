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
	"baton.invalid/baton.git/go/batonpb"
)

// crowdedServer stands for a server whose database reads a job in 20 ms, and times out if too many reads wait for it.
type crowdedServer struct {
	batonpb.UnimplementedJobServiceServer
	readCount, timeoutCount, watchCount atomic.Int32
	// The jobs end when this many are watched.
	jobCount int32
	ended    chan struct{}
}

func (s *crowdedServer) Watch(_ *batonpb.WatchRequest, stream grpc.ServerStreamingServer[batonpb.WatchResponse]) error {
	isCrowded := s.readCount.Add(1) > 200
	time.Sleep(20 * time.Millisecond)
	s.readCount.Add(-1)
	if isCrowded {
		s.timeoutCount.Add(1)
		return status.Error(codes.Unavailable, "The database timed out.")
	}
	if err := stream.Send(&batonpb.WatchResponse{Job: &batonpb.Job{State: "queued"}}); err != nil {
		return err
	}
	if s.watchCount.Add(1) == s.jobCount {
		close(s.ended)
	}
	select {
	case <-s.ended:
		return stream.Send(&batonpb.WatchResponse{Job: &batonpb.Job{State: "succeeded"}})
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
	batonpb.RegisterJobServiceServer(server, crowded)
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
