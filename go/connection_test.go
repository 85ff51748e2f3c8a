package baton_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/internal/testserver"
)

func tlsConfig(t *testing.T, address string) baton.Config {
	directory := testserver.Setting(t, "TLS_DIRECTORY")
	return baton.Config{Address: testserver.Setting(t, address), CAFile: directory + "/ca.pem", CertFile: directory + "/client.pem", KeyFile: directory + "/client.key"}
}

// listen serves each connection to a new port on loopback.
func listen(t *testing.T, serve func(net.Conn)) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() {
				defer conn.Close()
				serve(conn)
			}()
		}
	}()
	return listener.Addr().String()
}

func wantEcho(t *testing.T, client *baton.Client, text string) {
	t.Helper()
	ctx := testContext(t)
	job, err := echoTask.Enqueue(ctx, client, text)
	noError(t, err)
	result, err := job.Result(ctx)
	noError(t, err)
	wantJSON(t, result, `"`+text+`"`)
}

// enqueueBriefly is for calls that cannot succeed. Each first try fails long before the deadline.
func enqueueBriefly(t *testing.T, client *baton.Client) error {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	_, err := echoTask.Enqueue(ctx, client, nil)
	return err
}

func TestTheURLCarriesLargeMessages(t *testing.T) {
	wantEcho(t, newClientWith(t, baton.Config{Address: testserver.Setting(t, "URL") + "/"}), strings.Repeat("x", 3_000_000))
}

func TestSettingsComeFromTheEnvironment(t *testing.T) {
	config := tlsConfig(t, "TLS_ADDRESS")
	for name, value := range map[string]string{"ADDRESS": config.Address, "CA_FILE": config.CAFile, "CERT_FILE": config.CertFile, "KEY_FILE": config.KeyFile,
		"API_KEY": testserver.Setting(t, "API_KEY"), "NAMESPACE": "from-environment"} {
		t.Setenv("BATON_"+name, value)
	}
	client, err := baton.NewClient(baton.Config{})
	noError(t, err)
	defer client.Close()

	_, err = echoTask.Enqueue(testContext(t), client, nil)

	wantError(t, err, baton.ErrNamespaceNotFound, "from-environment")
}

func TestMutualTLSWorksOnThePortAndThroughTheURL(t *testing.T) {
	for _, address := range []string{"TLS_ADDRESS", "TLS_URL"} {
		_, err := baton.NewTask[any, any]("secure").Enqueue(testContext(t), newClientWith(t, tlsConfig(t, address)), nil)
		noError(t, err)
	}
}

func TestAWrongConnectionNamesItsCause(t *testing.T) {
	trusted := tlsConfig(t, "TLS_ADDRESS")
	for words, config := range map[string]baton.Config{
		"BATON_CA_FILE to the CA": {Address: trusted.Address, CertFile: trusted.CertFile, KeyFile: trusted.KeyFile},
		"does not use TLS":        {CAFile: trusted.CAFile},
		"If the server uses TLS":  {Address: trusted.Address},
		"write its URL":           {Address: strings.TrimPrefix(testserver.Setting(t, "URL"), "http://")},
		"scheme and path":         {Address: testserver.Setting(t, "URL") + "/wrong"},
	} {
		t.Run(words, func(t *testing.T) {
			t.Parallel()
			err := enqueueBriefly(t, newClientWith(t, config))

			wantError(t, err, baton.ErrConnectionFailed, words)
			if failure, _ := errors.AsType[*baton.Error](err); failure.MayHaveHappened {
				t.Fatal("a call that was never sent is in doubt")
			}
		})
	}
}

func TestATokenFunctionReplacesTheKey(t *testing.T) {
	key := testserver.Setting(t, "API_KEY")
	wantError(t, enqueueBriefly(t, newClientWith(t, baton.Config{APIKey: "wrong"})), baton.ErrUnauthenticated, "")

	wantEcho(t, newClientWith(t, baton.Config{APIKey: "wrong", Token: func(context.Context) (string, error) { return key, nil }}), "a")

	failing := func(context.Context) (string, error) { return "", io.ErrUnexpectedEOF }
	wantError(t, enqueueBriefly(t, newClientWith(t, baton.Config{Token: failing})), io.ErrUnexpectedEOF, "Token")
}

func TestDeadAndFrozenServersAreSkipped(t *testing.T) {
	dead, frozen := listen(t, func(net.Conn) {}), listen(t, func(conn net.Conn) { io.Copy(io.Discard, conn) })
	// Each client has its own random order.
	for range 6 {
		wantEcho(t, newClientWith(t, baton.Config{Address: dead + "," + frozen + "," + testserver.Setting(t, "ADDRESS")}), "a")
	}
}

func TestAForwardProxyCarriesTheConnection(t *testing.T) {
	server, userAgents := testserver.Setting(t, "ADDRESS"), make(chan string, 1_000)
	proxy := listen(t, func(conn net.Conn) {
		request, err := http.ReadRequest(bufio.NewReader(conn))
		// The login is "a@b:p:".
		if err != nil || request.Host != server || request.Header.Get("Proxy-Authorization") != "Basic YUBiOnA6" {
			io.WriteString(conn, "HTTP/1.1 407 Login\r\n\r\n")
			return
		}
		userAgents <- request.UserAgent()
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer upstream.Close()
		// The server's first bytes leave together with the answer.
		first := make([]byte, 9)
		io.ReadFull(upstream, first)
		conn.Write(append([]byte("HTTP/1.1 200 OK\r\n\r\n"), first...))
		go io.Copy(conn, upstream)
		io.Copy(upstream, conn)
	})

	wantEcho(t, newClientWith(t, baton.Config{Proxy: "http://a%40b:p%3A@" + proxy}), "a")

	wantJSON(t, <-userAgents, `"baton-sdk-go/`+baton.Version+`"`)
	wantError(t, enqueueBriefly(t, newClientWith(t, baton.Config{Proxy: proxy})), baton.ErrConnectionFailed, "the proxy asks for a login")
}

func TestAGatewayGetsItsOwnLogin(t *testing.T) {
	server, err := url.Parse(testserver.Setting(t, "URL"))
	noError(t, err)
	gateway := httptest.NewServer(http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		if request.Header.Get("Authorization") != "Basic YTpi" {
			http.Redirect(response, request, "/login?token=hunter2", http.StatusFound)
			return
		}
		httputil.NewSingleHostReverseProxy(server).ServeHTTP(response, request)
	}))
	defer gateway.Close()
	login := func(context.Context) (map[string]string, error) {
		return map[string]string{"Authorization": "Basic YTpi"}, nil
	}

	wantEcho(t, newClientWith(t, baton.Config{Address: gateway.URL, GatewayHeaders: login}), "through the URL")
	wantEcho(t, newClientWith(t, baton.Config{GatewayHeaders: login}), "on the port, where the key moves to x-api-key")

	wantError(t, enqueueBriefly(t, newClientWith(t, baton.Config{Address: gateway.URL})), baton.ErrConnectionFailed, "it redirects to /login; if")
}

func TestCloseEndsAWait(t *testing.T) {
	ctx, proxy := testContext(t), newFaultyProxy(t)
	client := newClientWith(t, baton.Config{Address: proxy.address, Namespace: uniqueName()})
	task := baton.NewTask[any, any]("never")
	job, err := task.Enqueue(ctx, client, nil)
	noError(t, err)
	proxy.once("Watch", func(call *proxiedCall) error {
		client.Close()
		return nil
	})

	wantError(t, job.Wait(ctx), baton.ErrCancelled, "closed")

	_, err = task.Enqueue(ctx, client, nil)
	wantError(t, err, baton.ErrCancelled, "closed")
}
