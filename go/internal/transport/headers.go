package transport

// No message in this file quotes the value of a header, because it may be a secret.

import (
	"context"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/metadata"

	"baton.invalid/baton.git/go/internal/fault"
)

type headerSource = func(context.Context) (map[string]string, error)

var (
	headerName     = regexp.MustCompile(`^[a-z0-9_.-]+$`)
	reservedHeader = regexp.MustCompile(`^(?:connection|host|keep-alive|origin|te|transfer-encoding|upgrade|user-agent|(?:baton|content|grpc|sec-websocket)-.*)$`)
	loginInURL     = regexp.MustCompile(`//[^/]*@`)
)

// withHeaders adds the headers that every call has.
func (e *Endpoint) withHeaders(ctx context.Context) (context.Context, error) {
	pairs := []string{"baton-values", "references", "baton-namespace", e.Namespace}
	credential := e.apiKey
	if e.token != nil {
		var err error
		if credential, err = e.token(ctx); err != nil {
			return nil, fault.New(fault.Unauthenticated, "the function Token has failed: %w", err)
		}
		if err = checkCredential("the token", credential); err != nil {
			return nil, err
		}
	}
	credentialName := "authorization"
	// A gateway sees only the handshake of a WebSocket, so the calls inside a WebSocket need no gateway headers.
	if e.gateway != nil && e.tunnel == nil {
		headers, err := e.gateway(ctx)
		if err != nil {
			return nil, err
		}
		for name, value := range headers {
			pairs = append(pairs, name, value)
		}
		if headers[credentialName] != "" {
			credentialName = "x-api-key"
		}
		if credential != "" && headers[credentialName] != "" {
			return nil, invalid("the gateway headers cannot set both authorization and x-api-key: Baton needs one")
		}
	}
	if credential != "" {
		pairs = append(pairs, credentialName, "Bearer "+credential)
	}
	return metadata.AppendToOutgoingContext(withOwnMetadata(ctx), pairs...), nil
}

type requestIDKey struct{}

// WithRequestID gives the calls under ctx the header baton-request-id. See "Lost responses" in docs/grpc.md.
func WithRequestID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}

// withOwnMetadata drops the outgoing gRPC metadata that the application has put in ctx. That metadata is meant for the application's own
// services, and may contain their credentials.
func withOwnMetadata(ctx context.Context) context.Context {
	own := metadata.MD{}
	if id, ok := ctx.Value(requestIDKey{}).(string); ok {
		own.Set("baton-request-id", id)
	}
	return metadata.NewOutgoingContext(ctx, own)
}

// checkCredential refuses characters that a header cannot carry. A key that was read from a file often ends in a line feed.
func checkCredential(name, credential string) error {
	if at := strings.IndexFunc(credential, isUnprintable); at >= 0 {
		return invalid("%s must be printable ASCII, got %q at index %d of %d bytes", name, credential[at], at, len(credential))
	}
	return nil
}

func isUnprintable(r rune) bool { return r < ' ' || r > '~' }

// resolveGateway returns nil if there are no gateway headers.
func resolveGateway(given headerSource) (headerSource, error) {
	if given != nil {
		return func(ctx context.Context) (map[string]string, error) {
			headers, err := given(ctx)
			if err != nil {
				return nil, fault.New(fault.Unauthenticated, "the function GatewayHeaders has failed: %w", err)
			}
			return checkedHeaders(headers)
		}, nil
	}
	text := os.Getenv("BATON_GATEWAY_HEADERS")
	first, err := parseHeaders(text, true)
	if err != nil || len(first) == 0 {
		return nil, err
	}
	var latest atomic.Pointer[map[string]string]
	latest.Store(&first)
	return func(context.Context) (map[string]string, error) {
		if strings.Contains(text, "@") {
			// While a file of headers is being replaced, it can be missing or empty. The headers that were read last are used then.
			if headers, err := parseHeaders(text, true); err == nil {
				latest.Store(&headers)
			}
		}
		return *latest.Load(), nil
	}, nil
}

// parseHeaders reads lines of the form "Name: value", or "@" and the path of a file with such lines.
func parseHeaders(text string, allowsFiles bool) (map[string]string, error) {
	headers := map[string]string{}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if file, isFile := strings.CutPrefix(line, "@"); isFile && allowsFiles {
			ofFile, err := readHeaderFile(file)
			if err != nil {
				return nil, err
			}
			for name, value := range ofFile {
				headers[name] = value
			}
		} else if name, value, hasColon := strings.Cut(line, ":"); hasColon {
			headers[strings.ToLower(strings.TrimSpace(name))] = value
		} else if line != "" {
			return nil, invalid("the gateway headers must be lines of the form Name: value")
		}
	}
	return checkedHeaders(headers)
}

func readHeaderFile(file string) (map[string]string, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, invalid("the gateway headers name a file that cannot be read: %s", file)
	}
	headers, err := parseHeaders(string(content), false)
	if err == nil && len(headers) == 0 {
		return nil, invalid("the gateway headers name a file that is empty: %s", file)
	}
	return headers, err
}

// checkedHeaders returns the headers with their names in lower case.
func checkedHeaders(given map[string]string) (map[string]string, error) {
	headers := make(map[string]string, len(given))
	for name, value := range given {
		name, value = strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(value)
		switch {
		case !headerName.MatchString(name) || strings.HasSuffix(name, "-bin"):
			return nil, invalid("the gateway headers must have names of letters, digits and _ - . only")
		case reservedHeader.MatchString(name):
			return nil, invalid("the gateway headers cannot set %s, which Baton sets", name)
		case value == "" || strings.ContainsFunc(value, isUnprintable):
			return nil, invalid("the gateway headers must have values of printable ASCII that are not empty")
		}
		headers[name] = value
	}
	return headers, nil
}

// gatewayCause returns the likely cause of a response that is not Baton's, or "" if the status does not suggest a gateway.
func gatewayCause(status int, location string) string {
	const remedy = "give the gateway current credentials in BATON_GATEWAY_HEADERS or Config.GatewayHeaders"
	switch {
	case status == http.StatusProxyAuthRequired:
		return "a proxy asks for a login; put its user and password into BATON_PROXY"
	case status == http.StatusUnauthorized:
		return "a gateway before Baton asks for a login; " + remedy
	case status == http.StatusForbidden:
		return "a gateway or firewall before Baton denies access; check its rules, or " + remedy
	case status == http.StatusOK:
		return "if this is a login page, " + remedy
	case status/100 != 3:
		return ""
	}
	// The URL is cut, because a login page can have a token in its query, its fragment or its path parameters.
	if at := strings.IndexAny(location, "?#;"); at >= 0 {
		location = location[:at]
	}
	if location == "" {
		location = "another page"
	}
	return "it redirects to " + loginInURL.ReplaceAllString(location, "//") + "; if that is a login page, " + remedy
}
