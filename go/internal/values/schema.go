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

// schemaMembersMax keeps a schema below the server's limit of 64 KiB, although a type is written out in each place where it occurs. Members
// beyond this count accept any value.
const schemaMembersMax = 400

// Schema returns the JSON Schema of the values that [Unmarshal] reads into a type, or nil if it can say nothing about them. Like the schemas
// of the other SDKs, it allows unknown members.
func Schema(kind reflect.Type) ([]byte, error) {
	// A type that cannot be read gets no schema. Encoding an input, or NewWorker, reports the problem with the type.
	if CheckReadable("", kind) != nil {
		return nil, nil
	}
	p := simplifier{references: map[reflect.Type]*jsonschema.Schema{}, plain: map[reflect.Type]reflect.Type{}}
	plain := p.simplify(kind)
	if withoutPointer(plain) == anyType {
		return nil, nil
	}
	schema, err := p.describe(plain)
	if err != nil {
		return nil, err
	}
	schema.Defs = map[string]*jsonschema.Schema{}
	for index, kind := range p.recursive {
		// The definition allows null. Each reference to it decides whether null is allowed in its place.
		if schema.Defs[strconv.Itoa(index)], err = p.describe(reflect.PointerTo(p.plain[kind])); err != nil {
			return nil, err
		}
	}
	return json.Marshal(schema)
}

func (p *simplifier) describe(plain reflect.Type) (*jsonschema.Schema, error) {
	schema, err := jsonschema.ForType(plain, &jsonschema.ForOptions{TypeSchemas: p.references})
	allowUnknownMembers(schema)
	return schema, err
}

var anyType, stringType = reflect.TypeFor[any](), reflect.TypeFor[string]()

// simplifier makes a plain type with the same JSON as a given one. The library describes plain types correctly. For others, its schema would
// refuse valid input: it takes a []byte for a list and a big.Int for a string, and ignores UnmarshalJSON and the tag option "string".
type simplifier struct {
	// open has the types that contain the current one.
	open        []reflect.Type
	memberCount int
	// recursive has the structs that contain themselves, in the order of their definitions in the schema.
	recursive []reflect.Type
	// plain has the first complete simplification of each struct.
	plain      map[reflect.Type]reflect.Type
	references map[reflect.Type]*jsonschema.Schema
}

// reference returns a type that stands for a struct inside itself, because the library refuses recursive types.
func (p *simplifier) reference(kind reflect.Type) reflect.Type {
	if !slices.Contains(p.recursive, kind) {
		p.recursive = append(p.recursive, kind)
	}
	index := slices.Index(p.recursive, kind)
	standIn := reflect.StructOf([]reflect.StructField{{Name: fmt.Sprint("Reference", index), Type: anyType}})
	p.references[standIn] = &jsonschema.Schema{Type: "object", Ref: fmt.Sprint("#/$defs/", index)}
	if holdsNull(kind) {
		return reflect.PointerTo(standIn)
	}
	return standIn
}

func isStruct(kind reflect.Type) bool { return kind.Kind() == reflect.Struct }

func (p *simplifier) simplify(kind reflect.Type) reflect.Type {
	at := slices.Index(p.open, kind)
	if at >= 0 && isStruct(kind) {
		return p.reference(kind)
	}
	// A cycle without a struct, as in `type Tree map[string]Tree`, has no field that could be missing.
	if at >= 0 && !slices.ContainsFunc(p.open[at:], isStruct) || p.memberCount > schemaMembersMax {
		return anyType
	}
	p.open = append(p.open, kind)
	defer func() { p.open = p.open[:len(p.open)-1] }()
	switch s := shapeOf(kind); {
	case kind == reflect.TypeFor[big.Int]():
		return reflect.TypeFor[int]()
	case kind == reflect.TypeFor[time.Time]():
		return stringType
	case s.readsJSON, kind.Kind() == reflect.Interface:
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
		plain := p.simplifyStruct(kind)
		if p.plain[kind] == nil {
			p.plain[kind] = plain
		}
		return plain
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
