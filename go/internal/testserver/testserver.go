// Package testserver gives tests the servers that test/go/go-test.ci.test.ts has started for them.
package testserver

import (
	"os"
	"testing"
)

// Setting returns the variable BATON_TEST_<name>. Without servers, as under a plain "go test", it skips the test.
func Setting(t testing.TB, name string) string {
	t.Helper()
	value := os.Getenv("BATON_TEST_" + name)
	if value == "" {
		t.Skip("needs a server; run: npm test -- test/go/go-test")
	}
	return value
}
