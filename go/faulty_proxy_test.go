package baton_test

import (
	"context"
	"errors"
	"io"
	"net"
	"path"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"baton.invalid/baton.git/go/internal/testserver"
)

// faultyProxy passes calls to the real server, and lets a test replace the handling of single ones. An Empty message keeps the fields that it
// does not know, so it can carry any message.
type faultyProxy struct {
	net.Listener
	address  string
	upstream *grpc.ClientConn

	mutex   sync.Mutex
	sockets []net.Conn
	faults  map[string]func(*proxiedCall) error
	counts  map[string]int
	// onStreamed handles each message of a multiplexed stream. Without it, such a stream never opens, as behind a proxy that buffers.
	onStreamed func(client grpc.ServerStream, pass func() error) error
}

type proxiedCall struct {
	proxy   *faultyProxy
	stream  grpc.ServerStream
	method  string
	request *emptypb.Empty
}

func newFaultyProxy(t *testing.T) *faultyProxy {
	upstream, err := grpc.NewClient(testserver.Setting(t, "ADDRESS"), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	noError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	proxy := &faultyProxy{Listener: listener, address: listener.Addr().String(), upstream: upstream, faults: map[string]func(*proxiedCall) error{}, counts: map[string]int{}}
	server := grpc.NewServer(grpc.UnknownServiceHandler(proxy.handle))
	go server.Serve(proxy)
	t.Cleanup(func() {
		server.Stop()
		upstream.Close()
	})
	return proxy
}

func (p *faultyProxy) Accept() (net.Conn, error) {
	socket, err := p.Listener.Accept()
	if err == nil {
		p.mutex.Lock()
		defer p.mutex.Unlock()
		p.sockets = append(p.sockets, socket)
	}
	return socket, err
}

// once handles the next call of a method, such as "Submit".
func (p *faultyProxy) once(method string, fault func(*proxiedCall) error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.faults[method] = fault
}

func (p *faultyProxy) count(method string) int {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.counts[method]
}

// cut closes the connections of all clients.
func (p *faultyProxy) cut() error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, socket := range p.sockets {
		socket.Close()
	}
	return status.Error(codes.Unavailable, "cut")
}

func (p *faultyProxy) handle(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	p.mutex.Lock()
	onStreamed := p.onStreamed
	p.mutex.Unlock()
	if path.Base(method) == "Multiplex" && onStreamed != nil {
		return p.passStream(stream, method, onStreamed)
	}
	call := &proxiedCall{p, stream, method, &emptypb.Empty{}}
	if err := stream.RecvMsg(call.request); err != nil {
		return err
	}
	p.mutex.Lock()
	fault := p.faults[path.Base(method)]
	delete(p.faults, path.Base(method))
	p.counts[path.Base(method)]++
	p.mutex.Unlock()
	if fault == nil {
		return call.pass()
	}
	return fault(call)
}

func (p *faultyProxy) passStream(client grpc.ServerStream, method string, onStreamed func(grpc.ServerStream, func() error) error) error {
	headers, _ := metadata.FromIncomingContext(client.Context())
	description := &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}
	server, err := p.upstream.NewStream(metadata.NewOutgoingContext(client.Context(), headers), description, method)
	if err != nil {
		return err
	}
	request, response := &emptypb.Empty{}, &emptypb.Empty{}
	for err = server.RecvMsg(response); err == nil; {
		if client.SendMsg(response) != nil || client.RecvMsg(request) != nil {
			return nil
		}
		err = onStreamed(client, func() error { return errors.Join(server.SendMsg(request), server.RecvMsg(response)) })
	}
	return err
}

func (c *proxiedCall) pass() error {
	trailer, err := c.deliver(c.stream.Context(), c.stream.SendMsg)
	c.stream.SetTrailer(trailer)
	return err
}

// swallow delivers the call, even if its client has left, and drops the response.
func (c *proxiedCall) swallow() error {
	_, err := c.deliver(context.Background(), func(any) error { return nil })
	return err
}

func (c *proxiedCall) deliver(ctx context.Context, respond func(any) error) (metadata.MD, error) {
	headers, _ := metadata.FromIncomingContext(c.stream.Context())
	upstream, err := c.proxy.upstream.NewStream(metadata.NewOutgoingContext(ctx, headers), &grpc.StreamDesc{ServerStreams: true}, c.method)
	if err != nil {
		return nil, err
	}
	for err = upstream.SendMsg(c.request); err == nil; {
		response := &emptypb.Empty{}
		if err = upstream.RecvMsg(response); err == nil {
			err = respond(response)
		}
	}
	if err == io.EOF {
		err = nil
	}
	return upstream.Trailer(), err
}

func loseResponse(call *proxiedCall) error {
	call.swallow()
	return call.proxy.cut()
}

func loseRequest(call *proxiedCall) error { return call.proxy.cut() }

func deliverTwice(call *proxiedCall) error {
	call.swallow()
	return call.pass()
}
