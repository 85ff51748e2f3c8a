package transport

// The rules for forward proxies are in docs/network.md, and test/conformance/network-cases.json checks them in every SDK.

import (
	"bufio"
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"golang.org/x/net/http/httpproxy"
)

// proxyAnswerBytesMax bounds the headers of a proxy's response to CONNECT. Real responses have a few hundred bytes.
const proxyAnswerBytesMax = 64 << 10

// proxyFor returns the URL of the HTTP proxy for a server, or nil if the connection is direct. That URL always has a port. For a gRPC port,
// pass the scheme "https", so that HTTPS_PROXY applies.
func proxyFor(scheme, hostPort, option string) (*url.URL, error) {
	isOption := option != "" && option != "auto"
	if !isOption {
		option = cmp.Or(os.Getenv("BATON_PROXY"), "auto")
	}
	if option == "false" {
		return nil, nil
	}
	config := httpproxy.FromEnvironment()
	if option != "auto" {
		named := parseProxy(option)
		if named == nil {
			// The error does not quote the value, because it may contain a password.
			return nil, invalid(`the proxy must be "false", "auto" or a URL such as http://proxy.example.com:3128, ` +
				"with a percent-encoded password; https and socks proxies are not supported")
		}
		// The package httpproxy never uses a proxy for a loopback address. That is right for a proxy from the environment, but a proxy that
		// the program has set in Config.Proxy must be used for loopback too.
		if host := hostOf(hostPort); isOption && (host == "localhost" || net.ParseIP(host).IsLoopback()) {
			return named, nil
		}
		config = &httpproxy.Config{HTTPProxy: named.String(), HTTPSProxy: named.String(), NoProxy: config.NoProxy}
	}
	proxy, err := config.ProxyFunc()(&url.URL{Scheme: scheme, Host: hostPort})
	if err != nil {
		return nil, invalid("%v", err)
	}
	if proxy == nil {
		return nil, nil
	}
	return parseProxy(proxy.String()), nil
}

// parseProxy returns nil unless the text names an HTTP proxy.
func parseProxy(text string) *url.URL {
	text = strings.TrimSpace(text)
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	parsed, err := url.Parse(text)
	if err != nil || parsed.Scheme != "http" || parsed.Hostname() == "" {
		return nil
	}
	return &url.URL{Scheme: "http", User: parsed.User, Host: net.JoinHostPort(parsed.Hostname(), cmp.Or(parsed.Port(), "80"))}
}

// askProxy opens a tunnel to hostPort with HTTP CONNECT (RFC 9110, section 9.3.6). The proxy resolves the server's name. The proxy support
// of gRPC cannot be used, because this package opens each socket itself, to carry a WebSocket and to choose among servers.
func askProxy(socket net.Conn, proxy *url.URL, hostPort string) (net.Conn, error) {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: hostPort}, Host: hostPort, Header: http.Header{"User-Agent": {SDK}}}
	if proxy.User != nil {
		password, _ := proxy.User.Password()
		login := base64.StdEncoding.EncodeToString([]byte(proxy.User.Username() + ":" + password))
		request.Header.Set("Proxy-Authorization", "Basic "+login)
	}
	if err := request.Write(socket); err != nil {
		return nil, err
	}
	reader := bufio.NewReader(io.LimitReader(socket, proxyAnswerBytesMax))
	response, err := http.ReadResponse(reader, request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode/100 != 2 {
		return nil, fmt.Errorf("HTTP %d, %s", response.StatusCode, proxyRefusal(response.StatusCode))
	}
	// A gRPC server sends first, so the reader may have buffered the server's first bytes together with the proxy's response.
	return &tunnelled{socket, io.MultiReader(io.LimitReader(reader, int64(reader.Buffered())), socket)}, nil
}

type tunnelled struct {
	net.Conn
	reader io.Reader
}

func (t *tunnelled) Read(buffer []byte) (int, error) { return t.reader.Read(buffer) }

func proxyRefusal(status int) string {
	switch {
	// Tinyproxy answers a wrong password with 401.
	case status == http.StatusProxyAuthRequired, status == http.StatusUnauthorized:
		return "the proxy asks for a login; its URL needs the right user and password, percent-encoded, for Basic authentication"
	case status >= http.StatusInternalServerError:
		return "the proxy cannot reach the server"
	default:
		return "the proxy does not allow CONNECT to this host and port"
	}
}
