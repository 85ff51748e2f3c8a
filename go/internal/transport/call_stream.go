package transport

// A unary gRPC call costs the server more than its job does. So submits that follow each other closely go on a stream that stays open. The
// stream carries one call at a time, because the client has one group of submits in flight. Whenever no stream is ready, a call is unary, so
// a proxy that cannot carry streams delays nothing. See "Multiplexed calls" in docs/grpc.md.

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
)

const (
	// A stream is replaced before proxies cut it: by default, Envoy does that after 15 s, and nginx after 1 MB.
	streamTimeMax  = 5 * time.Second
	streamBytesMax = 512 << 10
	// A larger call would use up a stream so soon that opening the next one costs more than it saves.
	streamedBytesMax = 64 << 10
	// With rarer calls, a stream would expire before it has paid off.
	streamGapMax = time.Second
)

// callStreams has the one stream of a connection that waits for a call.
type callStreams struct {
	mutex     sync.Mutex
	idle      *callStream
	isOpening bool
	calledAt  time.Time
	// restsUntil keeps a server or proxy that refuses streams from being asked again at each call.
	restsUntil time.Time
}

type callStream struct {
	batonpb.CallService_MultiplexClient
	cancel    context.CancelFunc
	expiresAt time.Time
	sentBytes int
}

// Submits returns the connection for calls of Submit and SubmitGroup, which it sends on a stream where it can.
func (c *Conn) Submits() grpc.ClientConnInterface { return submitConn{c} }

type submitConn struct{ *Conn }

func (c submitConn) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	if proto.Size(request.(proto.Message)) <= streamedBytesMax {
		// A request that cannot be encoded gets its error from the unary call.
		if encoded, err := proto.Marshal(request.(proto.Message)); err == nil {
			if isExecuted, err := c.invokeOnStream(ctx, method, encoded, response.(proto.Message)); isExecuted {
				return err
			}
		}
	}
	return c.Conn.Invoke(ctx, method, request, response, options...)
}

// invokeOnStream returns false only if no server has executed the call.
func (c *Conn) invokeOnStream(ctx context.Context, method string, request []byte, response proto.Message) (bool, error) {
	stream := c.takeStream()
	if stream == nil {
		return false, nil
	}
	call := &batonpb.MultiplexedCall{Request: &batonpb.MultiplexedCall_Submit{Submit: request}}
	if method == batonpb.JobService_SubmitGroup_FullMethodName {
		call.Request = &batonpb.MultiplexedCall_SubmitGroup{SubmitGroup: request}
	}
	if id, ok := ctx.Value(requestIDKey{}).(string); ok {
		call.RequestId = &id
	}
	stop := context.AfterFunc(ctx, stream.cancel)
	// If the stream has ended, Recv says why.
	_ = stream.Send(&batonpb.CallBatch{Calls: []*batonpb.MultiplexedCall{call}})
	answer, err := stream.Recv()
	isCancelled := !stop()
	if isCancelled && err != nil {
		return true, ContextError(ctx)
	}
	if len(answer.GetResults()) != 1 {
		stream.cancel()
		// Whatever status a proxy has chosen for a broken stream, the server may have executed the call.
		return !answer.GetIsLast(), fault.New(fault.ConnectionFailed, "the stream to Baton at %s has broken: %v", c.endpoint.Address, err)
	}
	if stream.sentBytes += len(request); !isCancelled {
		c.keepStream(stream)
	}
	result := answer.Results[0]
	if result.Response != nil {
		err = proto.Unmarshal(result.Response, response)
	} else if told := ParseError(result.Error, status.Error(codes.Code(result.Status), result.Message)); told != nil {
		return true, told
	}
	if result.Response == nil || err != nil {
		return true, fault.New(fault.Internal, "Baton at %s has sent a result that cannot be read", c.endpoint.Address)
	}
	return true, nil
}

// takeStream returns nil if no stream is ready. It may then open one for later calls.
func (c *Conn) takeStream() *callStream {
	c.streams.mutex.Lock()
	defer c.streams.mutex.Unlock()
	stream, now := c.streams.idle, time.Now()
	if stream == nil && !c.streams.isOpening && now.Sub(c.streams.calledAt) < streamGapMax && now.After(c.streams.restsUntil) {
		c.streams.isOpening = true
		go c.openStream()
	}
	c.streams.idle, c.streams.calledAt = nil, now
	return stream
}

// openStream waits for the server's first message, so that a stream that cannot be opened leaves no call in doubt.
func (c *Conn) openStream() {
	ctx, cancel := context.WithCancel(context.Background())
	timeout := time.AfterFunc(streamTimeMax, cancel)
	opened, err := batonpb.NewCallServiceClient(c).Multiplex(ctx)
	if err == nil {
		_, err = opened.Recv()
	}
	isOpen := timeout.Stop() && err == nil
	if isOpen {
		stream := &callStream{CallService_MultiplexClient: opened, cancel: cancel, expiresAt: time.Now().Add(streamTimeMax)}
		c.keepStream(stream)
		time.AfterFunc(streamTimeMax, func() { c.expire(stream) })
	} else {
		cancel()
	}
	c.streams.mutex.Lock()
	defer c.streams.mutex.Unlock()
	if c.streams.isOpening = false; !isOpen {
		c.streams.restsUntil = time.Now().Add(streamTimeMax)
	}
}

func (c *Conn) keepStream(stream *callStream) {
	c.streams.mutex.Lock()
	defer c.streams.mutex.Unlock()
	if c.streams.idle == nil && stream.sentBytes < streamBytesMax && time.Now().Before(stream.expiresAt) {
		c.streams.idle = stream
	} else {
		go stream.end()
	}
}

// expire ends a stream if it is idle. One that carries a call is ended by keepStream.
func (c *Conn) expire(stream *callStream) {
	c.streams.mutex.Lock()
	defer c.streams.mutex.Unlock()
	if c.streams.idle == stream {
		c.streams.idle = nil
		go stream.end()
	}
}

// end lets the server end the stream, because proxies count a cancelled stream as an error.
func (s *callStream) end() {
	defer s.cancel()
	defer time.AfterFunc(time.Second, s.cancel).Stop()
	for err := s.CloseSend(); err == nil; {
		_, err = s.Recv()
	}
}
