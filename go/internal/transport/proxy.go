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
	"net/netip"
	"net/url"
	"strings"
	"unicode"
)

// route is the URL of an HTTP proxy, always with a port, or nil for the direct route.
type route = *url.URL

var direct route

// Like curl, this list leaves out HTTP_PROXY: in a CGI program, the header Proxy of a request sets that variable.
var proxyVariables = []string{"grpc_proxy", "https_proxy", "HTTPS_PROXY", "http_proxy", "all_proxy", "ALL_PROXY"}

const (
	loopbackHosts = "localhost,127.0.0.0/8,::1"
	// The headers of a proxy's answer. Real ones have a few hundred bytes.
	proxyAnswerBytesMax = 64 << 10
)

// routesTo returns the routes to a host, in the order in which they are tried.
func routesTo(host, option string, getenv func(string) string) ([]route, error) {
	if option == "" || option == "auto" {
		option = cmp.Or(getenv("BATON_PROXY"), "auto")
	}
	if option == "false" {
		return []route{direct}, nil
	}
	host = strings.Trim(strings.ToLower(host), "[].")
	isExempt := isListed(host, cmp.Or(getenv("no_grpc_proxy"), getenv("no_proxy"), getenv("NO_PROXY")))
	if option != "auto" {
		proxy := parseProxy(option)
		if proxy == nil {
			// The value is not quoted, because it may have a password.
			return nil, invalid(`the proxy must be "false", "auto" or a URL such as http://proxy.example.com:3128, ` +
				"with a percent-encoded password; https and socks proxies are not supported")
		}
		if isExempt {
			return []route{direct}, nil
		}
		return []route{proxy}, nil
	}
	if !isExempt && !isListed(host, loopbackHosts) {
		for _, variable := range proxyVariables {
			if proxy := parseProxy(getenv(variable)); proxy != nil {
				return []route{direct, proxy}, nil
			}
		}
	}
	return []route{direct}, nil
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

func isListed(host, list string) bool {
	isSeparator := func(r rune) bool { return r == ',' || unicode.IsSpace(r) }
	for given := range strings.FieldsFuncSeq(strings.ToLower(list), isSeparator) {
		entry := strings.TrimRight(strings.TrimLeft(given, "*.["), ".]")
		if given == "*" || (entry != "" && strings.HasSuffix("."+host, "."+entry)) || isInNetwork(host, entry) {
			return true
		}
	}
	return false
}

func isInNetwork(host, network string) bool {
	address, err := netip.ParseAddr(host)
	if err != nil {
		return false
	}
	if !strings.Contains(network, "/") {
		network = fmt.Sprintf("%s/%d", network, address.BitLen())
	}
	prefix, err := netip.ParsePrefix(network)
	return err == nil && prefix.Contains(address)
}

// askProxy asks for a tunnel (RFC 9110, section 9.3.6). The proxy resolves the server's name.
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
	// A gRPC server speaks first, so its first bytes can arrive together with the proxy's answer.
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
