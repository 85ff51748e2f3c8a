package transport

import (
	"context"
	"errors"
	"sync"

	"google.golang.org/grpc"

	"baton.invalid/baton.git/go/internal/fault"
)

// Channel makes calls on any server of an Endpoint. It connects at the first call, and again after its connection has broken or its server
// has answered that it cannot serve. It is safe for concurrent use.
type Channel struct {
	endpoint *Endpoint
	lifetime context.Context
	end      context.CancelFunc

	mutex   sync.Mutex
	current *Conn
	// The calls on each connection. A connection that was replaced stays open until its last call has ended.
	callCounts map[*Conn]int
	dial       *sharedDial
	avoid      Peer
}

// sharedDial lets all calls wait for one dial. The dial belongs to none of them, so it outlasts a caller that gives up.
type sharedDial struct {
	done chan struct{}
	err  error
}

// NewChannel returns a channel without connecting.
func (e *Endpoint) NewChannel() *Channel {
	lifetime, end := context.WithCancel(context.Background())
	return &Channel{endpoint: e, lifetime: lifetime, end: end, callCounts: map[*Conn]int{}}
}

// Close ends all calls. Later calls fail with the code cancelled.
func (c *Channel) Close() {
	c.mutex.Lock()
	c.end()
	conns := c.callCounts
	c.current, c.callCounts = nil, map[*Conn]int{}
	c.mutex.Unlock()
	for conn := range conns {
		conn.Close()
	}
}

// Use calls work with a connection, which stays open until work returns. A stream must end within work.
func (c *Channel) Use(ctx context.Context, work func(*Conn) error) error {
	conn, err := c.acquire(ctx)
	if err != nil {
		return err
	}
	defer func() { c.release(conn, err) }()
	err = work(conn)
	if IsTransient(err) && c.lifetime.Err() != nil {
		return closedError()
	}
	return err
}

// Invoke makes one try of a unary call.
func (c *Channel) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	return c.Use(ctx, func(conn *Conn) error { return conn.Invoke(ctx, method, request, response, options...) })
}

// NewStream fails, because the channel could not tell when the stream has ended. Open streams in [Channel.Use].
func (c *Channel) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, fault.New(fault.Internal, "a stream must be opened in Channel.Use")
}

func (c *Channel) acquire(ctx context.Context) (*Conn, error) {
	for hasDialled := false; ; hasDialled = true {
		c.mutex.Lock()
		if c.lifetime.Err() != nil {
			c.mutex.Unlock()
			return nil, unsent(closedError())
		}
		// A connection that this call has just dialled is used even if it has closed again. Otherwise a server that closes every connection
		// would be dialled in a tight loop.
		if c.current != nil && !hasDialled && !c.current.IsOpen() {
			c.retire()
		}
		if conn := c.current; conn != nil {
			c.callCounts[conn]++
			c.mutex.Unlock()
			return conn, nil
		}
		if c.dial == nil {
			c.dial = &sharedDial{done: make(chan struct{})}
			go c.connect(c.dial, c.avoid)
		}
		dial := c.dial
		c.mutex.Unlock()
		select {
		case <-ctx.Done():
			return nil, unsent(ContextError(ctx))
		case <-dial.done:
			if dial.err != nil && c.lifetime.Err() == nil {
				return nil, unsent(dial.err)
			}
		}
	}
}

func (c *Channel) connect(dial *sharedDial, avoid Peer) {
	conn, err := c.endpoint.Dial(c.lifetime, avoid)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.dial, dial.err = nil, err
	close(dial.done)
	if err == nil && c.lifetime.Err() != nil {
		go conn.Close()
	} else if err == nil {
		c.current, c.callCounts[conn] = conn, 0
	}
}

func (c *Channel) release(conn *Conn, err error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.lifetime.Err() != nil {
		return
	}
	c.callCounts[conn]--
	if conn != c.current {
		c.closeIfUnused(conn)
	} else if errors.Is(err, fault.ConnectionFailed) || errors.Is(err, fault.Unavailable) {
		c.retire()
	}
}

// retire gives up the current connection. The next call dials again, and tries that connection's server last.
func (c *Channel) retire() {
	conn := c.current
	c.current, c.avoid = nil, conn.Peer
	c.closeIfUnused(conn)
}

func (c *Channel) closeIfUnused(conn *Conn) {
	if c.callCounts[conn] == 0 {
		delete(c.callCounts, conn)
		// Close runs in a goroutine, because it can block on a write to a server that is gone.
		go conn.Close()
	}
}

func closedError() error { return fault.New(fault.Cancelled, "the client is closed") }
