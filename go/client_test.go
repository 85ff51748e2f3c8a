package baton_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/internal/testserver"
)

// A TypeScript worker runs these in the namespace "default"; see test/go/go-test.ci.test.ts.
var (
	echoTask        = baton.TaskNamed[any, any]("echo")
	collectWorkflow = baton.WorkflowNamed[any, []any]("collect")
)

// testContext ends a test that would otherwise wait for ever.
func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func uniqueName() string { return "t" + strings.ToLower(rand.Text()[:12]) }

// newClient returns a client in a namespace of its own.
func newClient(t *testing.T) *baton.Client {
	return newClientWith(t, baton.Config{Namespace: uniqueName()})
}

// newClientWith fills in the address and the key of the test server.
func newClientWith(t *testing.T, config baton.Config) *baton.Client {
	t.Helper()
	config.Address = cmp.Or(config.Address, testserver.Setting(t, "ADDRESS"))
	config.APIKey = cmp.Or(config.APIKey, testserver.Setting(t, "API_KEY"))
	client, err := baton.NewClient(config)
	noError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantError checks the code of an error, and that its text has the given words.
func wantError(t *testing.T, err, code error, words string) {
	t.Helper()
	if !errors.Is(err, code) || !strings.Contains(err.Error(), words) {
		t.Fatalf("want %v with %q, got %v", code, words, err)
	}
}

// wantJSON compares by JSON, in which the order of members does not matter and numbers keep their digits.
func wantJSON(t *testing.T, got any, want string) {
	t.Helper()
	normal := func(text []byte) string {
		var value any
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		noError(t, decoder.Decode(&value))
		text, _ = json.Marshal(value)
		return string(text)
	}
	text, err := json.Marshal(got)
	noError(t, err)
	if got, want := normal(text), normal([]byte(want)); got != want {
		t.Fatalf("want %.2000s\n got %.2000s", want, got)
	}
}

// rest calls the server without the SDK, so that a test sees what the server has stored.
func rest(t *testing.T, namespace, method, path, body string) map[string]any {
	t.Helper()
	request, err := http.NewRequestWithContext(testContext(t), method, testserver.Setting(t, "URL")+"/api/v1"+path, strings.NewReader(body))
	noError(t, err)
	request.Header.Set("Authorization", "Bearer "+testserver.Setting(t, "API_KEY"))
	request.Header.Set("Baton-Namespace", namespace)
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := http.DefaultClient.Do(request)
	noError(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= 300 {
		t.Fatalf("%s %s: %d %s %v", method, path, response.StatusCode, text, err)
	}
	var answer map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&answer); err != io.EOF {
		noError(t, err)
	}
	return answer
}

// storedItems lists jobs or runs.
func storedItems(t *testing.T, namespace, path string) []any {
	t.Helper()
	return rest(t, namespace, "GET", path, "")["items"].([]any)
}

func TestVersionIsThatOfThePackages(t *testing.T) {
	text, err := os.ReadFile("../packages/sdk/package.json")
	if errors.Is(err, os.ErrNotExist) {
		t.Skip("needs the repository")
	}
	var manifest struct{ Version string }
	noError(t, json.Unmarshal(text, &manifest))
	if manifest.Version != baton.Version {
		t.Fatalf("the packages have %s, the Go SDK has %s", manifest.Version, baton.Version)
	}
}

func TestNewClientRefusesBadSettingsWithoutQuotingSecrets(t *testing.T) {
	for words, config := range map[string]baton.Config{
		"host:port":                 {Address: "localhost"},
		"without user or query":     {Address: "https://ada:hunter2@localhost"},
		"one URL":                   {Address: "ada:hunter2@localhost:9000"},
		"namespace":                 {Namespace: "two words"},
		"printable ASCII":           {APIKey: "hunter2\n"},
		"must begin with https":     {Address: "http://localhost", TLS: new(tls.Config)},
		"cannot read the CA file":   {CAFile: t.TempDir() + "/missing"},
		"both CertFile and KeyFile": {CertFile: "client.pem"},
		"socks":                     {Proxy: "socks5://ada:hunter2@localhost"},
	} {
		_, err := baton.NewClient(config)
		wantError(t, err, baton.ErrInvalidArgument, words)
		if strings.Contains(err.Error(), "hunter2") {
			t.Errorf("the error has the password: %v", err)
		}
	}
}

func TestNewClientRefusesACodecByName(t *testing.T) {
	t.Setenv("BATON_CODEC_KEYS", "k1:secret")
	_, err := baton.NewClient(baton.Config{})
	wantError(t, err, baton.ErrInvalidArgument, "does not support encrypted payloads")
}
