package values

import (
	"reflect"
	"regexp"
	"strings"
)

// tag is the `json` tag of a field.
type tag struct {
	// name is empty if the tag gives none.
	name    string
	options map[string]bool
}

// encoding/json keeps only the leading identifier of a tag's option, and of a name that has a quote or a backslash.
var identifier = regexp.MustCompile(`^[\pL_][\pL\pN_]*`)

func parseTag(field reflect.StructField) tag {
	parts := strings.Split(field.Tag.Get("json"), ",")
	t := tag{name: parts[0], options: map[string]bool{}}
	if strings.ContainsAny(t.name, "\\'\"`") {
		t.name = identifier.FindString(t.name)
	}
	for _, part := range parts[1:] {
		option := identifier.FindString(part)
		if value, hasValue := strings.CutPrefix(part, "case:"); hasValue {
			option = "case:" + identifier.FindString(value)
		}
		t.options[option] = true
	}
	return t
}
