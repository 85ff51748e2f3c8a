package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/coder/websocket"
)

// tunnelMessageBytesMax is the size at which writes are split, because the server closes a WebSocket that sends a message above 1 MiB.
const tunnelMessageBytesMax = 256 << 10

// openTunnel opens the WebSocket that carries a gRPC connection to a server's URL (ADR 29). The socket is already encrypted, if need be.
func (e *Endpoint) openTunnel(ctx context.Context, socket net.Conn) (net.Conn, error) {
	headers := http.Header{"User-Agent": {SDK}, "Baton-Namespace": {e.Namespace}}
	if e.gateway != nil {
		ofGateway, err := e.gateway(ctx)
		if err != nil {
			return nil, lastingError{err}
		}
		for name, value := range ofGateway {
			headers.Set(name, value)
		}
	}
	useSocket := func(context.Context, string, string) (net.Conn, error) { return socket, nil }
	client := &http.Client{
		Transport: &http.Transport{DialContext: useSocket, DialTLSContext: useSocket},
		// Redirects are not followed. They usually lead to a login page, which must not get the gateway's credentials.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	webSocket, response, err := websocket.Dial(ctx, e.tunnel.String(), &websocket.DialOptions{HTTPClient: client, HTTPHeader: headers})
	if err != nil && response != nil {
		return nil, tunnelRefusal(response)
	}
	if err != nil {
		return nil, err
	}
	return &tunnel{websocket.NetConn(context.Background(), webSocket, websocket.MessageBinary), webSocket, socket}, nil
}

func tunnelRefusal(response *http.Response) error {
	status := response.StatusCode
	if reason := response.Header.Get("Baton-Refusal"); reason != "" {
		return lastingError{errors.New("the server refused the WebSocket: " + reason)}
	}
	if status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout {
		return fmt.Errorf("HTTP %d: no server is ready behind this URL", status)
	}
	// This error is retried, because proxies also answer 404 while a deployment replaces their servers.
	cause := cmp.Or(gatewayCause(status, response.Header.Get("Location")), "check its scheme and path")
	return fmt.Errorf("HTTP %d in place of a WebSocket; %s", status, cause)
}

type tunnel struct {
	net.Conn
	webSocket *websocket.Conn
	socket    net.Conn
}

func (t *tunnel) Write(data []byte) (int, error) {
	written := 0
	for written < len(data) {
		count, err := t.Conn.Write(data[written:min(len(data), written+tunnelMessageBytesMax)])
		written += count
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// Close skips the closing handshake of the WebSocket, which would wait for seconds if the server is gone.
func (t *tunnel) Close() error {
	return errors.Join(t.socket.Close(), t.webSocket.CloseNow())
}
