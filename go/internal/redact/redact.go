// Package redact replaces the values of a job's secrets by their references, by the rules of "Opaque values" in docs/protocol.md.
//
// The server redacts what it can read. A worker needs this package for its own log, and for the values that it stores by reference.
package redact

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/values"
)

const (
	// A secret of up to this many characters occurs in other text by chance, so it matches only as a whole word.
	shortSecretCharactersMax = 7
	// In a message, a part of this length counts as the secret. It is longer than "https://", with which many secrets begin.
	fragmentBytes = 10
	// basicOtherBytesMax bounds the user name or password beside a secret in Basic credentials. Longer Base64 texts are taken to be files.
	basicOtherBytesMax = 256
)

var (
	base64Word = regexp.MustCompile(`[A-Za-z0-9+/]{6,}={0,2}`)
	jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
	reference  = regexp.MustCompile(`\$\{secret\.[^{}"\\\s]+\}`)
	// These patterns detect that a match is only a part of a longer word, such as 4821 in INV-4821 or in 4821.50.
	endsInCompound   = regexp.MustCompile(`(?:[\pL\pN][-._]?|\d,)$`)
	beginsAsCompound = regexp.MustCompile(`^(?:[-._]?[\pL\pN]|,\d)`)
	endsInWord       = regexp.MustCompile(`[\pL\pN]$`)
	beginsAsWord     = regexp.MustCompile(`^[\pL\pN]`)
)

type pattern struct {
	text, reference string
	isWord          bool
}

type match struct {
	start, end int
	reference  string
}

// Redactor knows the secrets of one job. Without secrets, it changes nothing.
type Redactor struct{ plain, encoded []pattern }

// New returns the Redactor for a job's secrets, which may be nil.
func New(secrets *batonpb.JobSecrets) Redactor {
	var r Redactor
	for _, secret := range secrets.GetSecrets() {
		if secret.Value == "" {
			continue
		}
		plain := pattern{secret.Value, "${secret." + secret.Name + "}", utf8.RuneCountInString(secret.Value) <= shortSecretCharactersMax}
		r.plain, r.encoded = append(r.plain, plain), append(r.encoded, encodings(plain)...)
	}
	return r
}

// Message redacts an error or a log line. It also replaces fragments of a secret, as in a truncated text, because a false match in a
// message costs only a word.
func (r Redactor) Message(text string) string {
	matches := r.findWhole(text, endsInWord, beginsAsWord)
	for _, sought := range r.encoded {
		for start := 0; start+fragmentBytes <= len(text); start++ {
			if strings.Contains(sought.text, text[start:start+fragmentBytes]) {
				matches = append(matches, match{start, start + fragmentBytes, sought.reference})
			}
		}
	}
	return replace(text, matches, true)
}

// JSON redacts the strings and names of valid JSON. Programs read these, so it replaces only whole secrets. Numbers keep their digits.
func (r Redactor) JSON(text []byte) []byte {
	return r.replaceStrings(text, func(decoded string) string {
		return replace(decoded, r.findWhole(decoded, endsInCompound, beginsAsCompound), true)
	})
}

// Input redacts the stored form of a job's input. It replaces only exact values, so that the job's handler gets the same input back. It
// returns false if a value follows a dollar sign, which would turn the reference into text.
func (r Redactor) Input(text []byte) ([]byte, bool) {
	isExact := true
	redacted := r.replaceStrings(text, func(decoded string) string {
		matches := find(decoded, r.plain, endsInCompound, beginsAsCompound)
		if slices.ContainsFunc(matches, func(one match) bool { return strings.HasSuffix(decoded[:one.start], "$") }) {
			isExact = false
		}
		return replace(decoded, matches, false)
	})
	return redacted, isExact
}

func (r Redactor) replaceStrings(text []byte, redact func(string) string) []byte {
	if len(r.plain) == 0 {
		return text
	}
	return jsonString.ReplaceAllFunc(text, func(literal []byte) []byte {
		decoded := string(literal[1 : len(literal)-1])
		if bytes.IndexByte(literal, '\\') >= 0 && json.Unmarshal(literal, &decoded) != nil {
			return literal
		}
		if redacted := redact(decoded); redacted != decoded {
			return []byte(`"` + inJSON(redacted) + `"`)
		}
		return literal
	})
}

func (r Redactor) findWhole(text string, endsInWord, beginsAsWord *regexp.Regexp) []match {
	return append(find(text, r.encoded, endsInWord, beginsAsWord), r.findBasicCredentials(text)...)
}

func find(text string, patterns []pattern, endsInWord, beginsAsWord *regexp.Regexp) []match {
	var matches []match
	for _, sought := range patterns {
		for from := 0; ; {
			offset := strings.Index(text[from:], sought.text)
			if offset < 0 {
				break
			}
			start, end := from+offset, from+offset+len(sought.text)
			// The patterns look at the two characters before the match, which have at most 8 bytes.
			if sought.isWord && (endsInWord.MatchString(text[max(0, start-8):start]) || beginsAsWord.MatchString(text[end:])) {
				from = start + 1
				continue
			}
			matches, from = append(matches, match{start, end, sought.reference}), end
		}
	}
	return matches
}

// findBasicCredentials finds words in Base64 that decode to secret:password or user:secret (RFC 7617).
func (r Redactor) findBasicCredentials(text string) []match {
	var matches []match
	for _, secret := range r.plain {
		for _, at := range base64Word.FindAllStringIndex(text, -1) {
			word := strings.TrimRight(text[at[0]:at[1]], "=")
			if base64.RawStdEncoding.DecodedLen(len(word))-len(secret.text)-1 > basicOtherBytesMax {
				continue
			}
			decoded, _ := base64.RawStdEncoding.DecodeString(word)
			other, isUser := strings.CutPrefix(string(decoded), secret.text+":")
			other, isPassword := strings.CutSuffix(other, ":"+secret.text)
			if (isUser || isPassword) && !strings.ContainsFunc(other, unicode.IsControl) {
				matches = append(matches, match{at[0], at[1], secret.reference})
			}
		}
	}
	return matches
}

// replace puts references in place of the matches. A match that overlaps the previous one is merged with it if merges is true, and is
// skipped otherwise.
func replace(text string, matches []match, merges bool) string {
	if len(matches) == 0 {
		return text
	}
	// Existing references are matched too and kept unchanged, because a text can be redacted twice.
	for _, at := range reference.FindAllStringIndex(text, -1) {
		matches = append(matches, match{at[0], at[1], text[at[0]:at[1]]})
	}
	slices.SortStableFunc(matches, func(a, b match) int { return cmp.Or(a.start-b.start, b.end-a.end) })
	var result strings.Builder
	done := 0
	for _, next := range matches {
		if next.start >= done {
			result.WriteString(text[done:next.start] + next.reference)
		} else if !merges {
			continue
		}
		done = max(done, next.end)
	}
	return result.String() + text[done:]
}

// encodings returns a secret as it is, and as it is written in JSON, by the verb %q, in the parts of a URL, and in Base64.
func encodings(plain pattern) []pattern {
	text := plain.text
	quoted := strconv.Quote(text)
	withSafeHTML, _ := json.Marshal(text)
	texts := []string{
		text, strings.TrimSpace(text), inJSON(text), inJSON(inJSON(text)), string(withSafeHTML[1 : len(withSafeHTML)-1]), quoted[1 : len(quoted)-1],
		url.QueryEscape(text), strings.ReplaceAll(url.QueryEscape(text), "+", "%20"), url.PathEscape(text),
		(&url.URL{Path: text}).EscapedPath(), url.User(text).String(),
	}
	slices.Sort(texts)
	var patterns []pattern
	for _, encoded := range slices.Compact(texts) {
		// Trimming can leave a very short text, which would match by chance.
		if len(encoded) >= min(len(text), fragmentBytes) {
			patterns = append(patterns, pattern{encoded, plain.reference, plain.isWord})
		}
	}
	// The Base64 forms match only as whole words, because a replacement inside a Base64 file would corrupt that file.
	for _, encoding := range []*base64.Encoding{base64.StdEncoding, base64.URLEncoding, base64.RawURLEncoding} {
		patterns = append(patterns, pattern{encoding.EncodeToString([]byte(text)), plain.reference, true})
	}
	return patterns
}

// inJSON returns a text as it stands between the quotes of a JSON string.
func inJSON(text string) string {
	literal, _ := values.Marshal("secret", strings.ToValidUTF8(text, "\ufffd"))
	return string(literal[1 : len(literal)-1])
}
