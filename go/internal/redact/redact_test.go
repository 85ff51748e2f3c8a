package redact

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"testing"

	"baton.invalid/baton.git/go/batonpb"
)

const key = `sk "live"/é<4821+77>`

var redactor = New(&batonpb.JobSecrets{Secrets: []*batonpb.JobSecret{{Name: "key", Value: key}, {Name: "pin", Value: "4821"}, {Name: "empty"}}})

func TestMessageHasNoSpellingOfASecret(t *testing.T) {
	for text, want := range map[string]string{
		"refused " + key + ".":                                           "refused ${secret.key}.",
		fmt.Sprintf("refused %q", key):                                   `refused "${secret.key}"`,
		"GET /?key=" + url.QueryEscape(key):                              "GET /?key=${secret.key}",
		"GET /" + url.PathEscape(key):                                    "GET /${secret.key}",
		"cut at " + key[:13]:                                             "cut at ${secret.key}",
		"Bearer " + base64.StdEncoding.EncodeToString([]byte(key)):       "Bearer ${secret.key}",
		"Basic " + base64.StdEncoding.EncodeToString([]byte("ada:"+key)): "Basic ${secret.key}",
		"pin 4821, order 148210, INV-4821":                               "pin ${secret.pin}, order 148210, INV-${secret.pin}",
		"${secret.4821} stays":                                           "${secret.4821} stays",
	} {
		if got := redactor.Message(text); got != want {
			t.Errorf("%s: want %s, got %s", text, want, got)
		}
	}
}

func TestJSONLosesOnlyWholeSecrets(t *testing.T) {
	text := `{"4821":[4821,9007199254740993,"INV-4821","4821.50","pin 4821","sk \"live\"\/\u00e9<4821+77>","sk \"live\"/é","a\\"]}`
	want := `{"${secret.pin}":[4821,9007199254740993,"INV-4821","4821.50","pin ${secret.pin}","${secret.key}","sk \"live\"/é","a\\"]}`

	if got := string(redactor.JSON([]byte(text))); got != want {
		t.Fatalf("want %s\n got %s", want, got)
	}
}
