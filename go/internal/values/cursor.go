package values

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
)

// cursor iterates over valid JSON, and replaces values in it. Every payload passes through here, and jsontext.Decoder, which validates the
// text again, took twice the CPU time for a payload of 100 bytes.
type cursor struct {
	text []byte
	at   int
	// edited is the new form of text[:copied].
	edited []byte
	copied int
	// field and path name the current value in errors.
	field string
	path  []pathStep
}

// pathStep is a member of an object, or else an item of a list.
type pathStep struct {
	name  []byte
	index int
}

// peek moves to the next value or closing bracket, and returns its first byte.
func (c *cursor) peek() byte {
	for c.text[c.at] <= ' ' || c.text[c.at] == ',' || c.text[c.at] == ':' {
		c.at++
	}
	return c.text[c.at]
}

// take moves behind the next value, and returns its text.
func (c *cursor) take() []byte {
	c.peek()
	start := c.at
	for depth := 0; ; {
		switch c.peek() {
		case '{', '[':
			depth++
			c.at++
		case '}', ']':
			depth--
			c.at++
		case '"':
			c.skipString()
		default:
			for c.at < len(c.text) && c.text[c.at] > ' ' && c.text[c.at] != ',' && c.text[c.at] != '}' && c.text[c.at] != ']' {
				c.at++
			}
		}
		if depth == 0 {
			return c.text[start:c.at]
		}
	}
}

// ahead returns the text of the next value, without moving behind it.
func (c *cursor) ahead() []byte {
	value := c.take()
	c.at -= len(value)
	return value
}

func (c *cursor) skipString() {
	for c.at++; ; {
		quote := c.at + bytes.IndexByte(c.text[c.at:], '"')
		backslashCount := 0
		for c.text[quote-1-backslashCount] == '\\' {
			backslashCount++
		}
		if c.at = quote + 1; backslashCount%2 == 0 {
			return
		}
	}
}

// children yields the position of each member or item of the next value, with the member's name as a JSON string. The loop's body must move
// behind the child. After a break, the path still names that child.
func (c *cursor) children() iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		isObject := c.peek() == '{'
		c.at++
		for index := 0; c.peek() != '}' && c.peek() != ']'; index++ {
			step := pathStep{index: index}
			if isObject {
				step.name = c.take()
			}
			c.path = append(c.path, step)
			if !yield(index, step.name) {
				return
			}
			c.path = c.path[:len(c.path)-1]
		}
		c.at++
	}
}

// replace changes the value that take has just returned.
func (c *cursor) replace(taken []byte, replacement string) {
	c.edited = append(append(c.edited, c.text[c.copied:c.at-len(taken)]...), replacement...)
	c.copied = c.at
}

func (c *cursor) result() []byte {
	if c.edited == nil {
		return c.text
	}
	return append(c.edited, c.text[c.copied:]...)
}

// errorf returns an error that begins with the path of the current value, such as input.lines[2].cents.
func (c *cursor) errorf(format string, arguments ...any) error {
	path := []byte(c.field)
	for _, step := range c.path {
		if step.name == nil {
			path = fmt.Appendf(path, "[%d]", step.index)
		} else {
			path = fmt.Appendf(path, ".%.100s", unquote(step.name))
		}
	}
	return fmt.Errorf("%s%w", path, fmt.Errorf(format, arguments...))
}

// unquote returns the content of a valid JSON string.
func unquote(literal []byte) []byte {
	if bytes.IndexByte(literal, '\\') < 0 {
		return literal[1 : len(literal)-1]
	}
	var text string
	_ = json.Unmarshal(literal, &text)
	return []byte(text)
}
