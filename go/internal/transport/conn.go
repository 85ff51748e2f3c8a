package transport

import (
	"context"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
)

// Conn is one connection to one server. It never reconnects. Pass it to a generated client, such as gen.NewWorkerServiceClient.
//
// A Conn adds the headers of its Endpoint, such as the API key, to each call. When a server refuses a call, the returned error still has
// the gRPC status, so status.Code works on that error.
type Conn struct {
	Peer Peer

	endpoint *Endpoint
	client   *grpc.ClientConn
	streams  callStreams
}

// Close ends the connection and all its calls.
func (c *Conn) Close() { _ = c.client.Close() }

// IsOpen reports whether the connection still accepts new calls.
func (c *Conn) IsOpen() bool { return c.client.GetState() == connectivity.Ready }

// Invoke makes one try of a unary call.
func (c *Conn) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	outgoing, err := c.begin(ctx)
	if err != nil {
		return err
	}
	var trailer metadata.MD
	if err := c.client.Invoke(outgoing, method, request, response, append(options, grpc.Trailer(&trailer))...); err != nil {
		return c.endpoint.callError(ctx, err, trailer)
	}
	return nil
}

// NewStream opens a stream. As always in gRPC, SendMsg returns io.EOF on a broken stream, and RecvMsg then has the reason.
func (c *Conn) NewStream(ctx context.Context, description *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	outgoing, err := c.begin(ctx)
	if err != nil {
		return nil, err
	}
	opened, err := c.client.NewStream(outgoing, description, method, options...)
	if err != nil {
		return nil, c.endpoint.callError(ctx, err, nil)
	}
	return &stream{opened, ctx, c.endpoint}, nil
}

func (c *Conn) begin(ctx context.Context) (context.Context, error) {
	if ctx.Err() != nil {
		return nil, unsent(ContextError(ctx))
	}
	outgoing, err := c.endpoint.withHeaders(ctx)
	if err != nil {
		return nil, unsent(err)
	}
	return outgoing, nil
}

type stream struct {
	grpc.ClientStream
	ctx      context.Context
	endpoint *Endpoint
}

func (s *stream) SendMsg(message any) error {
	err := s.ClientStream.SendMsg(message)
	if err == nil || err == io.EOF {
		return err
	}
	return s.endpoint.callError(s.ctx, err, nil)
}

func (s *stream) RecvMsg(message any) error {
	err := s.ClientStream.RecvMsg(message)
	if err == nil || err == io.EOF {
		return err
	}
	return s.endpoint.callError(s.ctx, err, s.Trailer())
}
