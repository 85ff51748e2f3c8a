package values

// A reference to a secret is a string, so that it fits into any input. A random tag tells it from the same text that a user has typed. The
// tag is removed before anything is sent.

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"sync"

	"baton.invalid/baton.git/go/internal/fault"
)

const secretStart = "${secret."

// The characters that end a name are those of the server's pattern, in which \s includes the spaces of Unicode.
const secretNameCharacter = `[^{}"\\\s\v\p{Z}\x{feff}]`

var (
	secretReference = regexp.MustCompile(`\$(\$?)\{secret\.(` + secretNameCharacter + `+?)(?:#([\da-f]{32}))?\}`)
	secretName      = regexp.MustCompile(`^` + secretNameCharacter + `+$`)
	tagKey          = sync.OnceValue(rand.Text)
)

// Each name has its own tag, so that a tag which was logged gives no other secret away.
func tagOf(name []byte) string {
	hash := hmac.New(sha256.New, []byte(tagKey()))
	hash.Write(name)
	return hex.EncodeToString(hash.Sum(nil)[:16])
}

// Secret returns the text that [WithReferences] turns into a reference. It returns false for a name that no secret can have.
func Secret(name string) (string, bool) {
	return secretStart + name + "#" + tagOf([]byte(name)) + "}", secretName.MatchString(name)
}

// WithReferences prepares the JSON of a job's input. The results of [Secret] become references, and any other text of that form gets a
// second dollar, so that the server leaves it as it is.
func WithReferences(text []byte) ([]byte, error) {
	if !bytes.Contains(text, []byte(secretStart)) {
		return text, nil
	}
	var err error
	replaced := secretReference.ReplaceAllFunc(text, func(match []byte) []byte {
		parts := secretReference.FindSubmatch(match)
		dollar, name, tag := parts[1], parts[2], parts[3]
		if !hmac.Equal(tag, []byte(tagOf(name))) {
			return append([]byte("$"), match...)
		}
		if len(dollar) > 0 {
			err = fault.New(fault.InvalidArgument, "Secret(%q) cannot follow a dollar sign", name)
		}
		return []byte(secretStart + string(name) + "}")
	})
	return replaced, err
}

// RefuseSecrets fails if the text has a result of [Secret]. It is for payloads in which the server fills in no secrets, where the tag would
// leak and the receiver would get a useless text.
func RefuseSecrets(field string, text []byte) error {
	if !bytes.Contains(text, []byte(secretStart)) {
		return nil
	}
	for _, parts := range secretReference.FindAllSubmatch(text, -1) {
		if hmac.Equal(parts[3], []byte(tagOf(parts[2]))) {
			return fault.New(fault.InvalidArgument, "the %s cannot contain Secret(%q): only the JSON input of a job can refer to a secret", field, parts[2])
		}
	}
	return nil
}

// withoutSecretEscapes does to a stored value what the server does to an input that it can read: $${secret.name} loses a dollar.
func withoutSecretEscapes(text []byte) ([]byte, error) {
	if !bytes.Contains(text, []byte(secretStart)) {
		return text, nil
	}
	var err error
	replaced := secretReference.ReplaceAllFunc(text, func(match []byte) []byte {
		if !bytes.HasPrefix(match, []byte("$$")) {
			err = fault.New(fault.OpaqueValue, "the server cannot fill %.200s into a value that is stored by reference; "+
				"name the secret in a small member of the input", match)
		}
		return match[1:]
	})
	return replaced, err
}
