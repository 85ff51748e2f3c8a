package baton

import (
	"cmp"
	"context"
	"crypto/tls"
	"sync/atomic"

	"google.golang.org/grpc"

	"baton.invalid/baton.git/go/internal/telemetry"
	"baton.invalid/baton.git/go/internal/transport"
	"baton.invalid/baton.git/go/internal/values"
)

// Version is the release of this module.
const Version = transport.Version

// Config says where the servers are and how to talk to them. A field that is not set comes from the environment, so the zero value works
// with the same variables as the other SDKs and the baton command.
type Config struct {
	// Address is the URL of a server, or host:port of its gRPC port, or several of the latter separated by commas.
	// The default is BATON_ADDRESS, or "localhost:9000".
	Address string
	// Namespace selects whose tasks, jobs and runs are meant. The default is BATON_NAMESPACE, or "default".
	Namespace string
	// APIKey identifies the caller. The default is BATON_API_KEY.
	APIKey string
	// Token returns a token of your identity provider, which replaces the API key. It is called for each call, and must be safe for
	// concurrent use.
	Token func(context.Context) (string, error)
	// TLS turns encryption on; an empty tls.Config trusts the system's authorities. Encryption is also on with an https address, with
	// BATON_TLS=true, and with CAFile or CertFile.
	TLS *tls.Config
	// CAFile is a PEM file with the authorities that may sign the server's certificate. The default is BATON_CA_FILE.
	CAFile string
	// CertFile is a PEM file with this client's certificate. Like the other files, it is read again for each connection.
	// The default is BATON_CERT_FILE.
	CertFile string
	// KeyFile is a PEM file with the key of CertFile. The default is BATON_KEY_FILE.
	KeyFile string
	// Proxy is the URL of an HTTP proxy, or "false" for none. With "auto", HTTPS_PROXY, HTTP_PROXY and NO_PROXY
	// decide. The default is BATON_PROXY, or "auto". See docs/network.md.
	Proxy string
	// GatewayHeaders returns the headers for a gateway with its own login. It is called for each call or connection, and must be safe for
	// concurrent use. The default is BATON_GATEWAY_HEADERS.
	GatewayHeaders func(context.Context) (map[string]string, error)
	// Telemetry records the spans and metrics of this client and its workers. The default is none.
	Telemetry Telemetry
}

// Client submits jobs, starts runs and emits events. It is safe for concurrent use, and a process needs only one.
//
// A call is repeated during an outage until its context ends, or for 30 seconds if the context has no deadline.
type Client struct {
	endpoint *transport.Endpoint
	channel  *transport.Channel
	// repeating is the channel for calls that change nothing, which are repeated through an outage.
	repeating grpc.ClientConnInterface
	submits   submitQueue
	// watchOpenings is a semaphore that limits how many watches are being opened at a time.
	watchOpenings chan struct{}
	// valueLimits are the size limits that a server has reported last, or the default limits until then.
	valueLimits atomic.Pointer[values.Limits]
	telemetry   Telemetry
}

// NewClient checks the configuration and returns a client. The client connects at its first call.
func NewClient(config Config) (*Client, error) {
	endpoint, err := transport.Resolve(transport.Options{
		Address: config.Address, Namespace: config.Namespace, APIKey: config.APIKey, Token: config.Token,
		TLS: config.TLS, CAFile: config.CAFile, CertFile: config.CertFile, KeyFile: config.KeyFile,
		Proxy: config.Proxy, GatewayHeaders: config.GatewayHeaders,
	})
	if err != nil {
		return nil, err
	}
	channel := endpoint.NewChannel()
	client := &Client{endpoint: endpoint, channel: channel, repeating: channel.Repeating(transport.Safe), submits: submitQueue{channel: channel}}
	client.telemetry = cmp.Or[Telemetry](config.Telemetry, telemetry.None{})
	client.watchOpenings = make(chan struct{}, watchOpeningsMax)
	client.valueLimits.Store(&values.Limits{PayloadBytesMax: values.PayloadBytesMaxDefault})
	return client, nil
}

// Close ends the client's connections and the calls that are still open. It always returns nil.
func (c *Client) Close() error {
	c.channel.Close()
	return nil
}
