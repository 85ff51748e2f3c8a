package link

import (
	"context"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/transport"
)

// Dial opens a new connection. The server named by avoid is tried last.
type Dial func(ctx context.Context, avoid transport.Peer) (Connection, error)

// A Connection leads to one server.
type Connection interface {
	Peer() transport.Peer
	Connect(ctx context.Context) (Stream, error)
	RenewLease(ctx context.Context, request *batonpb.RenewLeaseRequest) (*batonpb.RenewLeaseResponse, error)
	Close()
}

// A Stream is one call of WorkerService.Connect. The errors of Recv keep their gRPC status.
type Stream interface {
	Send(*batonpb.WorkerMessage) error
	CloseSend() error
	// AwaitHeaders reports whether the server has sent its response headers before the stream ended.
	AwaitHeaders() bool
	Recv() (*batonpb.ServerMessage, error)
}

// DialOf returns the Dial for real servers.
func DialOf(endpoint *transport.Endpoint) Dial {
	return func(ctx context.Context, avoid transport.Peer) (Connection, error) {
		conn, err := endpoint.Dial(ctx, avoid)
		if err != nil {
			return nil, err
		}
		return grpcConnection{conn}, nil
	}
}

type grpcConnection struct{ conn *transport.Conn }

func (c grpcConnection) Peer() transport.Peer { return c.conn.Peer }

func (c grpcConnection) Close() { c.conn.Close() }

func (c grpcConnection) Connect(ctx context.Context) (Stream, error) {
	stream, err := batonpb.NewWorkerServiceClient(c.conn).Connect(ctx)
	return grpcStream{stream}, err
}

func (c grpcConnection) RenewLease(ctx context.Context, request *batonpb.RenewLeaseRequest) (*batonpb.RenewLeaseResponse, error) {
	return batonpb.NewWorkerServiceClient(c.conn).RenewLease(ctx, request)
}

type grpcStream struct {
	batonpb.WorkerService_ConnectClient
}

func (s grpcStream) AwaitHeaders() bool {
	headers, err := s.Header()
	return err == nil && headers != nil
}
