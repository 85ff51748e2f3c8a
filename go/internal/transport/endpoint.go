// Package transport connects to Baton's servers: by their gRPC ports or through their URL, directly or through a proxy.
//
// An [Endpoint] is a checked configuration. It dials a [Conn], which is one connection to one server and never reconnects. A [Channel]
// replaces its Conn whenever that is needed. Both return only errors of the type *fault.Error, apart from io.EOF on streams.
package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/url"
	"os"
	"regexp"
	"strings"

	"baton.invalid/baton.git/go/internal/fault"
)

const (
	// Version is the release of this module. A test keeps it equal to that of the npm packages.
	Version = "0.7.0"
	// SDK is how this module introduces itself to servers and proxies.
	SDK = "baton-sdk-go/" + Version

	defaultAddress   = "localhost:9000"
	defaultNamespace = "default"
	serversMax       = 100
	tunnelPath       = "/api/v1/grpc"
)

// Options has the fields of baton.Config, which documents them.
type Options struct {
	Address        string
	Namespace      string
	APIKey         string
	Token          func(context.Context) (string, error)
	TLS            *tls.Config
	CAFile         string
	CertFile       string
	KeyFile        string
	Proxy          string
	GatewayHeaders func(context.Context) (map[string]string, error)
}

// Endpoint says where the servers are and how to talk to them. It is safe for concurrent use.
type Endpoint struct {
	// Address is the address as it was configured. It has no password.
	Address   string
	Namespace string

	servers []*server
	tunnel  *url.URL // nil unless the address is a URL
	socket  string   // the path of a Unix socket, or ""
	tls     *tlsSource
	apiKey  string
	token   func(context.Context) (string, error)
	gateway func(context.Context) (map[string]string, error)
}

type server struct {
	hostPort string
	proxy    *url.URL // nil if the connection is direct
}

var (
	namespacePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.:/-]{0,127}$`)
	hostPortPattern  = regexp.MustCompile(`^(?:[A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\]):\d{1,5}$`)
	urlPattern       = regexp.MustCompile(`^(?i)https?://`)
)

// Resolve checks the options, and takes the absent ones from the environment. It does not connect.
func Resolve(options Options) (*Endpoint, error) {
	// This SDK cannot encrypt payloads. If it ignored the variable, it would send plain text where the rest of the application encrypts.
	if os.Getenv("BATON_CODEC_KEYS") != "" {
		return nil, invalid("BATON_CODEC_KEYS is set, but the Go SDK does not support encrypted payloads; " +
			"unset the variable for this process if its payloads may be stored unencrypted")
	}
	endpoint := &Endpoint{
		Address:   cmp.Or(options.Address, os.Getenv("BATON_ADDRESS"), defaultAddress),
		Namespace: cmp.Or(options.Namespace, os.Getenv("BATON_NAMESPACE"), defaultNamespace),
		apiKey:    cmp.Or(options.APIKey, os.Getenv("BATON_API_KEY")),
		token:     options.Token,
	}
	if !namespacePattern.MatchString(endpoint.Namespace) {
		return nil, invalid("the namespace must be 1 to 128 letters, digits or _ - . : / and begin with a letter or digit, got %q", endpoint.Namespace)
	}
	if err := checkCredential("the API key", endpoint.apiKey); err != nil {
		return nil, err
	}
	hostPorts, err := endpoint.readAddress()
	if err != nil {
		return nil, err
	}
	if endpoint.socket != "" {
		endpoint.servers = []*server{{hostPort: "localhost"}}
		return endpoint, nil
	}
	scheme := "https"
	if endpoint.tunnel != nil {
		scheme = endpoint.tunnel.Scheme
	}
	for _, hostPort := range hostPorts {
		proxy, err := proxyFor(scheme, hostPort, options.Proxy)
		if err != nil {
			return nil, err
		}
		endpoint.servers = append(endpoint.servers, &server{hostPort: hostPort, proxy: proxy})
	}
	isHTTPS := endpoint.tunnel != nil && endpoint.tunnel.Scheme == "https"
	if endpoint.tls, err = resolveTLS(options, hostOf(hostPorts[0]), isHTTPS); err != nil {
		return nil, err
	}
	if endpoint.tunnel != nil && !isHTTPS && endpoint.tls != nil {
		return nil, invalid("the address must begin with https, because TLS is configured")
	}
	if endpoint.gateway, err = resolveGateway(options.GatewayHeaders); err != nil {
		return nil, err
	}
	return endpoint, nil
}

// HasTokenFunction reports whether credentials come from Config.Token. Each call may then be made as a different user.
func (e *Endpoint) HasTokenFunction() bool { return e.token != nil }

// readAddress returns host:port of each server. No error quotes an address that could contain a password.
func (e *Endpoint) readAddress() ([]string, error) {
	if path, isSocket := strings.CutPrefix(e.Address, "unix:/"); isSocket {
		e.socket = "/" + path
		return nil, nil
	}
	if urlPattern.MatchString(e.Address) || strings.Contains(e.Address, "@") {
		parsed, err := url.Parse(strings.TrimRight(e.Address, "/") + tunnelPath)
		if err != nil || strings.ContainsAny(e.Address, ",@?# \t") || parsed.Hostname() == "" {
			return nil, invalid("the address must be one URL such as https://baton.example.com, without user or query")
		}
		e.tunnel = parsed
		port := cmp.Or(parsed.Port(), map[string]string{"http": "80", "https": "443"}[parsed.Scheme])
		return []string{net.JoinHostPort(parsed.Hostname(), port)}, nil
	}
	hostPorts := strings.Split(e.Address, ",")
	for _, hostPort := range hostPorts {
		if !hostPortPattern.MatchString(hostPort) || len(hostPorts) > serversMax {
			return nil, invalid("the address must be host:port of the server's gRPC, such as %s, up to %d of these separated by commas, "+
				"or the server's URL, got %q", defaultAddress, serversMax, e.Address)
		}
	}
	return hostPorts, nil
}

// hostOf returns the host without the brackets of IPv6.
func hostOf(hostPort string) string {
	host, _, _ := net.SplitHostPort(hostPort)
	return host
}

func invalid(format string, arguments ...any) error {
	return fault.New(fault.InvalidArgument, format, arguments...)
}
