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

// These patterns are about Python's type notes. Each begins with a fixed character, because Go's regexp is otherwise slow on large text.
var (
	noteName        = regexp.MustCompile(`"` + anySpelling("$batonq") + `(` + anySpelling("~") + `*)"(\s*:)`)
	escapedNoteName = regexp.MustCompile(`"\$batonq~(~*)"(\s*:)`)
	noteStart       = regexp.MustCompile(`"\$batonq":`)
	closedNote      = regexp.MustCompile(`,"\$batonq":\{(?:"unset":\[[\pL\pM\pN\p{Pc}",]*\],)?"like":""\}`)
	escapedTilde    = regexp.MustCompile(`\\u007[eE]`)
	// escapedLetter finds a \u escape from \u0020 to \u002f or \u0060 to \u007f, which could hide a character of "$batonq".
	escapedLetter = regexp.MustCompile(`\\u00[267]`)
)

// anySpelling returns a pattern that matches the text even if its letters are written as \u escapes. A server that parses the JSON turns
// such escapes into letters.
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
	return replaceNames(text, noteName, func(parts [][]byte) []byte {
		return fmt.Appendf(nil, `"$batonq~%s"%s`, escapedTilde.ReplaceAll(parts[1], []byte("~")), parts[2])
	})
}

// replaceNames replaces the matches that are whole names of members. A match inside a longer name has a backslash before its quote.
func replaceNames(text []byte, pattern *regexp.Regexp, replace func(parts [][]byte) []byte) []byte {
	var replaced []byte
	done := 0
	for _, match := range pattern.FindAllIndex(text, -1) {
		if !bytes.HasSuffix(text[:match[0]], []byte(`\`)) {
			replaced = append(append(replaced, text[done:match[0]]...), replace(pattern.FindSubmatch(text[match[0]:match[1]]))...)
			done = match[1]
		}
	}
	if done == 0 {
		return text
	}
	return append(replaced, text[done:]...)
}

// unescapeNoteNames writes the dollar as an escape, so that a second pass changes nothing.
func unescapeNoteNames(payload []byte) []byte {
	return replaceNames(payload, escapedNoteName, func(parts [][]byte) []byte { return fmt.Appendf(nil, `"\u0024batonq%s"%s`, parts[1], parts[2]) })
}

// Respell returns the user's JSON as the content of a stored value or of an outbox entry, where a member must not look like a type note.
func Respell(text []byte) []byte {
	return replaceNames(text, noteStart, func([][]byte) []byte { return []byte(`"\u0024batonq":`) })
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
