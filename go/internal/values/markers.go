package values

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
)

// opaquePattern matches an opaque value, and data of that form with the tildes that escape it.
var opaquePattern = regexp.MustCompile(`(?P<start>\{\s*"\$baton"\s*:\s*")(?P<tildes>~*)` +
	`(?:stored:(?P<id>[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}):(?P<bytes>\d{1,9}):(?P<hash>[\da-f]{64}):(?P<storedKey>[\w.-]{0,64})` +
	`|encoded:(?P<encodedKey>[\w.-]{1,64})):[\da-f]{0,128}:[A-Za-z\d+/=]*"\s*\}`)

// These patterns match the name of Python's type notes as the name of a member. They cannot match inside a string, where a quote has a
// backslash before it.
var (
	noteName        = regexp.MustCompile(`([{,]\s*)"` + anySpelling("$batonq") + `(` + anySpelling("~") + `*)"(\s*:)`)
	escapedNoteName = regexp.MustCompile(`([{,]\s*)"\$batonq~(~*)"(\s*:)`)
	noteStart       = regexp.MustCompile(`([{,]\s*)"\$batonq":`)
	closedNote      = regexp.MustCompile(`,"\$batonq":\{(?:"unset":\[[\pL\pM\pN\p{Pc}",]*\],)?"like":""\}`)
	escapedTilde    = regexp.MustCompile(`\\u007[eE]`)
	// The letters of the name are between \u0020 and \u007f.
	escapedLetter = regexp.MustCompile(`\\u00[267]`)
)

// anySpelling also matches the letters as \u escapes, which are gone once a server has parsed the JSON.
func anySpelling(text string) string {
	var pattern strings.Builder
	for _, letter := range text {
		fmt.Fprintf(&pattern, `(?:[%c]|\\u00(?i:%x))`, letter, letter)
	}
	return pattern.String()
}

// HasMarker reports whether [Open] could change a payload. It is much cheaper than Open.
func HasMarker(payload []byte) bool { return bytes.Contains(payload, []byte("$baton")) }

// Escape returns the user's JSON as a payload in which nothing is an opaque value or a type note. It stores nothing.
func Escape(text []byte) []byte { return escapeOpaqueForms(escapeNoteNames(text)) }

func escapeOpaqueForms(text []byte) []byte {
	if !HasMarker(text) {
		return text
	}
	return opaquePattern.ReplaceAllFunc(text, func(match []byte) []byte {
		start := opaquePattern.FindSubmatch(match)[1]
		return bytes.Join([][]byte{start, match[len(start):]}, []byte("~"))
	})
}

func escapeNoteNames(text []byte) []byte {
	if !HasMarker(text) && !escapedLetter.Match(text) {
		return text
	}
	return noteName.ReplaceAllFunc(text, func(match []byte) []byte {
		parts := noteName.FindSubmatch(match)
		return fmt.Appendf(nil, `%s"$batonq~%s"%s`, parts[1], escapedTilde.ReplaceAll(parts[2], []byte("~")), parts[3])
	})
}

// unescapeNoteNames writes the dollar as an escape, so that a second pass changes nothing.
func unescapeNoteNames(payload []byte) []byte {
	if !bytes.Contains(payload, []byte(`"$batonq~`)) {
		return payload
	}
	return escapedNoteName.ReplaceAll(payload, []byte(`${1}"\u0024batonq${2}"${3}`))
}

// Respell returns the user's JSON as the content of a stored value or of an outbox entry, where a member must not look like a type note.
func Respell(text []byte) []byte {
	if !HasMarker(text) {
		return text
	}
	return noteStart.ReplaceAll(text, []byte(`${1}"\u0024batonq":`))
}

// withoutClosedNotes removes the notes of Python models that forbid unknown members. The server does so for values that it can read.
func withoutClosedNotes(text []byte) []byte {
	if !HasMarker(text) {
		return text
	}
	return closedNote.ReplaceAll(text, nil)
}

// hasOpaqueForm reports whether bytes that are not JSON are nothing but one opaque value, escaped or not.
func hasOpaqueForm(data []byte) bool {
	return bytes.HasPrefix(data, []byte(`{"$baton":"`)) && len(opaquePattern.Find(data)) == len(data)
}
