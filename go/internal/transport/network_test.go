package transport

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"
)

// networkCases are those that every SDK passes.
type networkCases struct {
	Routes []struct {
		Name, Host, Scheme string
		Env                map[string]string
		Proxy              any
		Route              string
	}
	RefusedProxies []string
	Exceptions     []struct {
		List, Host string
		IsExempt   bool
		NotIn      []string
	}
	Headers, RefusedHeaders []struct {
		Given        json.RawMessage
		Key, Problem string
		Sent         map[string]string
	}
	Refusals, ProxyRefusals []struct {
		Status          int
		Location, Cause string
	}
}

func readCases(t *testing.T) (cases networkCases) {
	text, err := os.ReadFile("../../../test/conformance/network-cases.json")
	if os.IsNotExist(err) {
		t.Skip("needs the repository")
	}
	if err := json.Unmarshal(text, &cases); err != nil || len(cases.Routes) == 0 {
		t.Fatal(err)
	}
	return cases
}

// routeTo returns "direct" or the proxy's URL, with only these proxy variables set.
func routeTo(t *testing.T, scheme, host, option string, environment map[string]string) (string, error) {
	for _, name := range []string{"https_proxy", "HTTPS_PROXY", "http_proxy", "HTTP_PROXY", "no_proxy", "NO_PROXY", "BATON_PROXY"} {
		t.Setenv(name, "")
	}
	for name, value := range environment {
		t.Setenv(name, value)
	}
	proxy, err := proxyFor(cmp.Or(scheme, "https"), host+":443", option)
	if proxy == nil {
		return "direct", err
	}
	return proxy.String(), err
}

func TestRoutesFollowTheSharedCases(t *testing.T) {
	cases := readCases(t)
	for _, c := range cases.Routes {
		option, _ := c.Proxy.(string)
		if c.Proxy == false {
			option = "false"
		}
		if got, err := routeTo(t, c.Scheme, c.Host, option, c.Env); err != nil || got != c.Route {
			t.Errorf("%s: want %v, got %v, %v", c.Name, c.Route, got, err)
		}
	}
	for _, c := range cases.Exceptions {
		if slices.Contains(c.NotIn, "go") {
			continue
		}
		if got, _ := routeTo(t, "", c.Host, "proxy.test", map[string]string{"no_proxy": c.List}); (got == "direct") != c.IsExempt {
			t.Errorf("%+v: got %v", c, got)
		}
	}
	for _, proxy := range cases.RefusedProxies {
		if _, err := routeTo(t, "", "example.com", proxy, nil); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v", proxy, err)
		}
	}
}

// sentHeaders returns the headers of a call, apart from Baton's own. Text goes through the variable, and an object through the function.
func sentHeaders(t *testing.T, given json.RawMessage, key string) (map[string]string, error) {
	var text string
	options := Options{APIKey: key}
	if json.Unmarshal(given, &text) != nil {
		options.GatewayHeaders = func(context.Context) (headers map[string]string, err error) {
			err = json.Unmarshal(given, &headers)
			return headers, err
		}
	}
	t.Setenv("BATON_GATEWAY_HEADERS", text)
	t.Setenv("BATON_API_KEY", "")
	endpoint, err := Resolve(options)
	if err != nil {
		return nil, err
	}
	return headersOf(t, endpoint)
}

func headersOf(t *testing.T, endpoint *Endpoint) (map[string]string, error) {
	ctx, err := endpoint.withHeaders(metadata.AppendToOutgoingContext(t.Context(), "authorization", "of the application's own service"))
	if err != nil {
		return nil, err
	}
	outgoing, _ := metadata.FromOutgoingContext(ctx)
	sent := map[string]string{}
	for name, values := range outgoing {
		if !strings.HasPrefix(name, "baton-") {
			sent[name] = strings.Join(values, ",")
		}
	}
	return sent, nil
}

func TestGatewayHeadersFollowTheSharedCases(t *testing.T) {
	cases := readCases(t)
	for _, c := range cases.Headers {
		if got, err := sentHeaders(t, c.Given, c.Key); err != nil || !maps.Equal(got, c.Sent) {
			t.Errorf("%s: got %v, %v", c.Given, got, err)
		}
	}
	for _, c := range cases.RefusedHeaders {
		if _, err := sentHeaders(t, c.Given, "k"); err == nil || !strings.Contains(err.Error(), c.Problem) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v", c.Given, err)
		}
	}
}

func TestRefusalsFollowTheSharedCases(t *testing.T) {
	cases := readCases(t)
	for _, c := range cases.Refusals {
		if got := gatewayCause(c.Status, c.Location); !strings.Contains(got, c.Cause) || strings.Contains(got, "hunter2") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
	for _, c := range cases.ProxyRefusals {
		if got := fmt.Sprintf("HTTP %d, %s", c.Status, proxyRefusal(c.Status)); !strings.Contains(got, c.Cause) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestARenewedHeaderFileIsUsedAndAnEmptyOneIsNot(t *testing.T) {
	file := filepath.Join(t.TempDir(), "headers")
	write := func(content string) {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("Token: old")
	t.Setenv("BATON_GATEWAY_HEADERS", "@"+file)
	endpoint, err := Resolve(Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, content := range []string{"Token: new\n", ""} {
		write(content)
		if got, err := headersOf(t, endpoint); got["token"] != "new" {
			t.Errorf("after %q: got %v, %v", content, got, err)
		}
	}
}
