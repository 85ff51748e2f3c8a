package batontest

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
)

const (
	// answerTimeMax is long, because the first start of a server unpacks PostgreSQL.
	answerTimeMax = 3 * time.Minute
	stopTimeMax   = time.Minute
)

// Server is a temporary server with a PostgreSQL of its own, on free ports. Its methods are safe for concurrent use.
type Server struct {
	// Address is host:port of its gRPC port, and URL has its REST API and its dashboard.
	Address, URL string

	process *os.Process
	// mutex keeps each command together with its answer.
	mutex    sync.Mutex
	commands io.Writer
	answers  *bufio.Scanner
}

// StartServer runs "baton test-server" until the end of the test. That takes seconds, so let subtests share one server. The server and its
// data are also removed if the test's process is killed.
//
// The command baton is looked for in node_modules/.bin of the working directory and its parents, and then on the PATH. The variable
// BATON_TEST_COMMAND replaces it, and is split at the spaces outside of double quotes.
func StartServer(t testing.TB) *Server {
	t.Helper()
	words := append(batonCommand(), "test-server")
	command := exec.Command(words[0], words[1:]...)
	command.Stderr = os.Stderr
	commands, err := command.StdinPipe()
	must(t, err)
	answers, err := command.StdoutPipe()
	must(t, err)
	if err := command.Start(); err != nil {
		t.Fatalf("cannot start a server; install the command baton (docs/install.md), or set BATON_TEST_COMMAND: %v", err)
	}
	t.Cleanup(func() {
		defer time.AfterFunc(stopTimeMax, func() { _ = command.Process.Kill() }).Stop()
		// The server stops when its standard input is closed.
		_ = commands.Close()
		if err := command.Wait(); err != nil {
			t.Errorf("the test server has failed: %v", err)
		}
	})
	server := &Server{process: command.Process, commands: commands, answers: bufio.NewScanner(answers)}
	must(t, json.Unmarshal(server.answer(t), server))
	return server
}

func batonCommand() []string {
	line := csv.NewReader(strings.NewReader(strings.TrimSpace(os.Getenv("BATON_TEST_COMMAND"))))
	line.Comma, line.TrimLeadingSpace, line.LazyQuotes = ' ', true, true
	if words, err := line.Read(); err == nil {
		return words
	}
	for folder, _ := os.Getwd(); folder != filepath.Dir(folder); folder = filepath.Dir(folder) {
		if program, err := exec.LookPath(filepath.Join(folder, "node_modules", ".bin", "baton")); err == nil {
			return []string{program}
		}
	}
	return []string{"baton"}
}

func (s *Server) answer(t testing.TB) []byte {
	t.Helper()
	defer time.AfterFunc(answerTimeMax, func() { _ = s.process.Kill() }).Stop()
	for s.answers.Scan() {
		// Lines that are not JSON are skipped, because a launcher such as npm prints lines of its own.
		if bytes.HasPrefix(s.answers.Bytes(), []byte("{")) {
			return s.answers.Bytes()
		}
	}
	t.Fatalf("the test server has ended, or has not answered for %v; see standard error for the reason", answerTimeMax)
	return nil
}

// Client returns a client in a new namespace, so that tests do not see each other's jobs. It is closed at the end of the test.
func (s *Server) Client(t testing.TB) *baton.Client {
	t.Helper()
	client, err := baton.NewClient(baton.Config{Address: s.Address, Namespace: "test-" + strings.ToLower(rand.Text()), Proxy: "false"})
	must(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// SkipTime moves the clock of all namespaces forward, so that delays and schedules take no real time. Call it while no job runs.
func (s *Server) SkipTime(t testing.TB, duration time.Duration) {
	t.Helper()
	if duration < 0 {
		t.Fatalf("SkipTime cannot move the clock back, got %v", duration)
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	_, err := fmt.Fprintln(s.commands, duration.Milliseconds())
	must(t, err)
	s.answer(t)
}

// StartWorker runs a worker until the end of the test, and returns when the server has accepted it.
func StartWorker(t testing.TB, client *baton.Client, declarations ...baton.Declaration) {
	t.Helper()
	worker, err := baton.NewWorker(client, baton.WorkerOptions{}, declarations...)
	must(t, err)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = worker.Run(t.Context())
	}()
	t.Cleanup(func() {
		worker.Stop()
		<-ended
	})
	select {
	case <-worker.Ready():
	case <-ended:
		t.Fatalf("the worker has not started: %v", err)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
