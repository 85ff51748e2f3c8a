package transport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/keepalive"
)

const (
	// headStart is how long one address is tried alone before the next is dialled too. A firewall or a frozen server never answers, and a
	// worker must find another server well within its lease.
	headStart = 500 * time.Millisecond
	// dialTimeout bounds a whole dial, because a proxy can accept a connection and never answer.
	dialTimeout = 10 * time.Second
	// MessageBytesMax is the size of the largest message that a server sends or accepts.
	MessageBytesMax = 64 << 20
	// The flow control windows are fixed, so that gRPC sends no pings to estimate the connection's bandwidth.
	streamWindowBytes     = 4 << 20
	connectionWindowBytes = 16 << 20
)

// A watch can be silent for hours, so only keepalive pings detect that its server's machine is gone. gRPC allows no shorter interval.
var pings = keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}

// Peer identifies the server at the other end of a Conn. The zero value is no server.
type Peer struct {
	// Server is host:port as it was configured.
	Server string
	// IP is the address that the host was resolved to. It is empty behind a forward proxy.
	IP string
}

// Dial opens a new connection, and returns once a server has answered HTTP/2 on it. It resolves names again, tries the servers in random
// order so that clients spread over them, and tries the peer to avoid last. It takes at most 10 seconds. The context only bounds the dial.
func (e *Endpoint) Dial(ctx context.Context, avoid Peer) (*Conn, error) {
	bounded, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	servers := shuffled(e.servers, func(s *server) bool { return s.hostPort == avoid.Server })
	conn, err := firstToConnect(bounded, servers, func(ctx context.Context, s *server) (*Conn, error) {
		conn, err := e.dialServer(ctx, s, avoid)
		if err != nil && len(servers) > 1 {
			return nil, fmt.Errorf("%s: %w", s.hostPort, err)
		}
		return conn, err
	})
	if err != nil {
		return nil, e.dialError(ctx, err)
	}
	return conn, nil
}

func (e *Endpoint) dialServer(ctx context.Context, s *server, avoid Peer) (*Conn, error) {
	if e.socket != "" {
		return e.connect(ctx, "unix", e.socket, nil, Peer{Server: s.hostPort})
	}
	if s.proxy != nil {
		conn, err := e.connect(ctx, "tcp", s.proxy.Host, s.proxy, Peer{Server: s.hostPort})
		if err != nil {
			return nil, fmt.Errorf("through the proxy %s: %w", s.proxy.Hostname(), err)
		}
		return conn, nil
	}
	host, port, _ := net.SplitHostPort(s.hostPort)
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	ips = shuffled(ips, func(ip string) bool { return ip == avoid.IP })
	return firstToConnect(ctx, ips, func(ctx context.Context, ip string) (*Conn, error) {
		return e.connect(ctx, "tcp", net.JoinHostPort(ip, port), nil, Peer{s.hostPort, ip})
	})
}

// connect opens one socket and completes all handshakes on it. An address counts as working only after the last handshake, because a
// firewall may accept the TCP connection and then refuse the traffic.
func (e *Endpoint) connect(ctx context.Context, network, address string, proxy *url.URL, peer Peer) (*Conn, error) {
	raw, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	keepOpen := context.AfterFunc(ctx, func() { raw.Close() })
	conn, err := e.handshake(ctx, raw, proxy, peer)
	if keepOpen() && err == nil {
		return conn, nil
	}
	raw.Close()
	if conn != nil {
		conn.Close()
	}
	if ctx.Err() != nil {
		return nil, errors.New("the connection timed out")
	}
	return nil, explained(err)
}

func (e *Endpoint) handshake(ctx context.Context, socket net.Conn, proxy *url.URL, peer Peer) (*Conn, error) {
	var err error
	if proxy != nil {
		if socket, err = askProxy(socket, proxy, peer.Server); err != nil {
			return nil, err
		}
	}
	if e.tls != nil {
		protocol := "h2"
		if e.tunnel != nil {
			protocol = "http/1.1"
		}
		if socket, err = e.tls.encrypt(ctx, socket, protocol); err != nil {
			return nil, err
		}
	}
	if e.tunnel != nil {
		if socket, err = e.openTunnel(ctx, socket); err != nil {
			return nil, err
		}
	}
	return e.startGRPC(ctx, socket, peer)
}

// startGRPC gives gRPC this one socket and no other, so that this package alone decides where to connect.
func (e *Endpoint) startGRPC(ctx context.Context, socket net.Conn, peer Peer) (*Conn, error) {
	var isUsed atomic.Bool
	client, err := grpc.NewClient("passthrough:///"+peer.Server,
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if isUsed.Swap(true) {
				return nil, errors.New("the connection was closed")
			}
			return socket, nil
		}),
		grpc.WithTransportCredentials(e.grpcCredentials()),
		grpc.WithUserAgent(SDK),
		grpc.WithKeepaliveParams(pings),
		grpc.WithIdleTimeout(0),
		grpc.WithStaticStreamWindowSize(streamWindowBytes),
		grpc.WithStaticConnWindowSize(connectionWindowBytes),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MessageBytesMax+1<<20), grpc.MaxCallSendMsgSize(MessageBytesMax)),
	)
	if err != nil {
		socket.Close()
		return nil, err
	}
	client.Connect()
	for state := client.GetState(); state != connectivity.Ready; state = client.GetState() {
		hasEnded := state == connectivity.TransientFailure || (state == connectivity.Idle && isUsed.Load() && client.GetState() == state)
		if hasEnded || !client.WaitForStateChange(ctx, state) {
			client.Close()
			socket.Close()
			return nil, errNoHTTP2
		}
	}
	return &Conn{Peer: peer, endpoint: e, client: client}, nil
}

// firstToConnect starts each candidate when the one before it has failed or has had its head start. It closes the slower connections.
func firstToConnect[Candidate any](ctx context.Context, candidates []Candidate, dial func(context.Context, Candidate) (*Conn, error)) (*Conn, error) {
	if len(candidates) == 1 {
		return dial(ctx, candidates[0])
	}
	type result struct {
		conn *Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, decided := make(chan result), make(chan struct{})
	defer close(decided)
	var failures dialFailures
	for started := 0; len(failures) < len(candidates); {
		var next <-chan time.Time
		if started < len(candidates) {
			go func(candidate Candidate) {
				conn, err := dial(ctx, candidate)
				select {
				case results <- result{conn, err}:
				case <-decided:
					if err == nil {
						conn.Close()
					}
				}
			}(candidates[started])
			started++
			next = time.After(headStart)
		}
		select {
		case <-next:
		case first := <-results:
			if first.err == nil {
				return first.conn, nil
			}
			failures = append(failures, first.err)
		}
	}
	return nil, failures
}

// dialFailures lists why each candidate has failed.
type dialFailures []error

func (failures dialFailures) Error() string {
	var reasons []string
	for _, failure := range failures {
		reasons = append(reasons, failure.Error())
	}
	return strings.Join(slices.Compact(reasons), "; ")
}

func shuffled[Item any](items []Item, isLast func(Item) bool) []Item {
	items = slices.Clone(items)
	rand.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	if at := slices.IndexFunc(items, isLast); at >= 0 {
		items[at], items[len(items)-1] = items[len(items)-1], items[at]
	}
	return items
}
