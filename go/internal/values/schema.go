package values

import (
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/google/jsonschema-go/jsonschema"
)

// The server uses no schema above 64 KiB, and a type that occurs in many places is written out in each. Further members take any value.
const schemaMembersMax = 400

// Schema returns the JSON Schema of the values that [Unmarshal] reads into a type, or nil if it can say nothing about them. Like the schemas
// of the other SDKs, it allows unknown members.
func Schema(kind reflect.Type) ([]byte, error) {
	// The writer and NewWorker report such a type, if they get it.
	if CheckReadable("", kind) != nil {
		return nil, nil
	}
	plain := new(simplifier).simplify(kind)
	if withoutPointer(plain) == anyType {
		return nil, nil
	}
	schema, err := jsonschema.ForType(plain, nil)
	if err != nil {
		return nil, err
	}
	allowUnknownMembers(schema)
	return json.Marshal(schema)
}

var anyType, stringType = reflect.TypeFor[any](), reflect.TypeFor[string]()

// simplifier makes a plain type with the same JSON as a given one. The library describes plain types correctly. For others, its schema would
// refuse valid input: it takes a []byte for a list and a big.Int for a string, and ignores UnmarshalJSON and the tag option "string".
type simplifier struct {
	// open has the types that contain the current one.
	open        []reflect.Type
	memberCount int
}

func (p *simplifier) simplify(kind reflect.Type) reflect.Type {
	// The library refuses recursive types, so only their first level is described.
	if slices.Contains(p.open, kind) || p.memberCount > schemaMembersMax {
		return anyType
	}
	p.open = append(p.open, kind)
	defer func() { p.open = p.open[:len(p.open)-1] }()
	switch s := shapeOf(kind); {
	case kind == reflect.TypeFor[big.Int]():
		return reflect.TypeFor[int]()
	case kind == reflect.TypeFor[time.Time]():
		return stringType
	case s.readsJSON, kind == reflect.TypeFor[json.Number](), kind.Kind() == reflect.Interface:
		return anyType
	case s.readsText && holdsNull(kind), isBytes(kind):
		return reflect.PointerTo(stringType)
	case s.readsText:
		return stringType
	}
	switch kind.Kind() {
	case reflect.Pointer:
		return reflect.PointerTo(p.simplify(kind.Elem()))
	case reflect.Slice:
		return reflect.SliceOf(p.simplify(kind.Elem()))
	case reflect.Array:
		return reflect.ArrayOf(kind.Len(), p.simplify(kind.Elem()))
	case reflect.Map:
		return reflect.PointerTo(reflect.MapOf(stringType, p.simplify(kind.Elem())))
	case reflect.Struct:
		return p.simplifyStruct(kind)
	default:
		return kind
	}
}

func (p *simplifier) simplifyStruct(kind reflect.Type) reflect.Type {
	var fields []reflect.StructField
	for index, member := range shapeOf(kind).members {
		p.memberCount++
		plain, options := p.simplify(member.Type), ","
		if member.isQuoted && !shapeOf(withoutPointer(member.Type)).readsJSON {
			plain = stringType
		}
		if member.isOptional {
			plain, options = reflect.PointerTo(plain), ",omitzero"
		}
		fields = append(fields, reflect.StructField{Name: fmt.Sprint("F", index), Type: plain, Tag: reflect.StructTag("json:" + strconv.Quote(member.name+options))})
	}
	if holdsNull(kind) {
		return reflect.PointerTo(reflect.StructOf(fields))
	}
	return reflect.StructOf(fields)
}

// allowUnknownMembers lets a caller add a field before the workers know it. Python's markers are unknown members too.
func allowUnknownMembers(schema *jsonschema.Schema) {
	if schema == nil {
		return
	}
	if schema.AdditionalProperties != nil && schema.AdditionalProperties.Not != nil {
		schema.AdditionalProperties = nil
	}
	allowUnknownMembers(schema.AdditionalProperties)
	allowUnknownMembers(schema.Items)
	for _, property := range schema.Properties {
		allowUnknownMembers(property)
	}
}
