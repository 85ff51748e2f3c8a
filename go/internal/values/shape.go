package values

// What encoding/json does with a Go type. The writer, the reader and the schema all take their facts from here.

import (
	"bytes"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"reflect"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"
)

// shape has the facts about one type, without those of the types in it.
type shape struct {
	// encoding/json calls the writing methods of the pointer only for a value with an address, which the values in a map or an interface lack.
	writing, pointerWriting calling
	readsJSON, readsText    bool
	// mayDeclineToRead is true if the only reading method is UnmarshalJSONFrom.
	mayDeclineToRead bool
	// members are those of a struct, with the fields of embedded structs in their place.
	members []member
	indexes map[string]int
	// rest is the map or jsontext.Value with the tag option "embed". It holds all other members of the object.
	rest *reflect.StructField
	// loss says what encoding/json would drop when it writes or reads the type without a method of the type.
	loss error
	// These say what the type's method would drop.
	writingMethodLoss, pointerWritingMethodLoss, readingMethodLoss error
}

// member is a field of a struct that JSON has.
type member struct {
	reflect.StructField
	name string
	// isOptional is true if the member can be missing or null.
	isOptional bool
	// isQuoted is true for a number, bool or string that the tag's option "string" puts into a string.
	isQuoted bool
	// isCaseStrict is true if only the exact name is read.
	isCaseStrict bool
}

var shapes sync.Map

func shapeOf(kind reflect.Type) *shape {
	if known, isKnown := shapes.Load(kind); isKnown {
		return known.(*shape)
	}
	pointer := reflect.PointerTo(kind)
	readsAll, readsFrom := implements[json.Unmarshaler](pointer), implements[jsonv2.UnmarshalerFrom](pointer)
	s := &shape{
		writing: writingOf(kind), pointerWriting: writingOf(pointer),
		readsJSON: readsAll || readsFrom, readsText: implements[encoding.TextUnmarshaler](pointer),
	}
	s.mayDeclineToRead = readsFrom && !readsAll && !s.readsText && kind != numberType
	switch kind.Kind() {
	case reflect.Struct:
		s.indexes = map[string]int{}
		s.addFields(kind, member{}, nil)
		if s.loss == nil && len(s.members) == 0 && s.rest == nil && isError(kind) {
			s.loss = errorLoss(kind)
		}
		s.writingMethodLoss, s.pointerWritingMethodLoss = promotionLoss(kind, false, writingMethod), promotionLoss(kind, true, writingMethod)
		s.readingMethodLoss = promotionLoss(kind, true, readingMethod)
	case reflect.Interface:
		if isError(kind) {
			s.loss = errorLoss(kind)
		}
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		s.loss = fmt.Errorf("JSON has no form for a %v; tag the field `json:\"-\"` to leave it out", kind)
	}
	shapes.Store(kind, s)
	return s
}

func isError(kind reflect.Type) bool { return implements[error](kind) }

func errorLoss(kind reflect.Type) error {
	return fmt.Errorf("JSON would drop the text of an error; use a string in place of %v", kind)
}

// addFields collects the members of a struct by the rules of encoding/json. But where two fields have the same name, and encoding/json
// would silently drop one or both, it records a loss.
func (s *shape) addFields(kind reflect.Type, outer member, embedders []reflect.Type) {
	lose := func(format string, arguments ...any) {
		if s.loss == nil {
			s.loss = fmt.Errorf(format, arguments...)
		}
	}
	if slices.Contains(embedders, kind) {
		lose("%v embeds itself, and JSON would drop the embedded value; give that field a name", kind)
		return
	}
	for field := range kind.Fields() {
		if isWithoutContent(kind, field) {
			continue
		}
		tag, target := parseTag(field), withoutPointer(field.Type)
		field.Index = slices.Concat(outer.Index, field.Index)
		added := member{StructField: field, name: tag.name, isOptional: outer.isOptional || field.Type.Kind() == reflect.Pointer}
		isEmbeddedStruct := field.Anonymous && target.Kind() == reflect.Struct
		isNamedPointer := field.Type.Kind() == reflect.Pointer && field.Type.Name() != ""
		isFlattened := tag.name == "" && (isEmbeddedStruct || tag.options["embed"] && field.IsExported() && !isNamedPointer)
		if isFlattened && target.Kind() == reflect.Struct {
			s.addFields(target, added, append(embedders, kind))
			continue
		}
		if isFlattened && holdsAnyMembers(target) {
			if s.rest != nil {
				lose("JSON would drop a field, because %s of %v is the second one for unknown members; remove its tag option embed", field.Name, kind)
			}
			s.rest = &field
			continue
		}
		if !field.IsExported() && (!isEmbeddedStruct || hasMethods(target)) {
			lose("JSON would drop the unexported field %s of %v; export the field, tag it `json:\"-\"`, or give the type MarshalJSON and UnmarshalJSON",
				field.Name, kind)
			continue
		}
		if tag.name == "" {
			added.name = field.Name
		}
		if _, isTaken := s.indexes[added.name]; isTaken {
			lose("JSON would drop a field, because %s of %v is the second one with the name %q; give one another name, or tag it `json:\"-\"`",
				field.Name, kind, added.name)
			continue
		}
		added.isOptional = added.isOptional || target.Kind() == reflect.Interface || tag.options["omitempty"] || tag.options["omitzero"]
		added.isQuoted = tag.options["string"] && (target.Kind() <= reflect.Float64 || target.Kind() == reflect.String)
		added.isCaseStrict = tag.options["case:strict"] && !tag.options["case:ignore"]
		s.indexes[added.name] = len(s.members)
		s.members = append(s.members, added)
	}
}

var rawType = reflect.TypeFor[jsontext.Value]()

// holdsAnyMembers is true for the types that the tag option "embed" makes the place for a struct's unknown members.
func holdsAnyMembers(kind reflect.Type) bool {
	return kind == rawType || kind.Kind() == reflect.Map && kind.Key().Kind() == reflect.String && !hasMethods(kind.Key())
}

func hasMethods(kind reflect.Type) bool {
	_, writes := writingMethod(reflect.PointerTo(kind))
	_, reads := readingMethod(reflect.PointerTo(kind))
	return writes || reads
}

// restItem returns the type into which an unknown member is read, or nil if it is dropped.
func (s *shape) restItem() reflect.Type {
	if s.rest == nil {
		return nil
	}
	if kind := withoutPointer(s.rest.Type); kind != rawType {
		return kind.Elem()
	}
	return rawType
}

// indexOf returns the position of the member that encoding/json fills for a name, or -1. Without an exact match, it ignores case, and prefers
// the outermost field.
func (s *shape) indexOf(name []byte) int {
	if index, isExact := s.indexes[string(name)]; isExact {
		return index
	}
	found := -1
	for index, m := range s.members {
		if !m.isCaseStrict && bytes.EqualFold([]byte(m.name), name) && (found < 0 || len(m.Index) < len(s.members[found].Index)) {
			found = index
		}
	}
	return found
}

func withoutPointer(kind reflect.Type) reflect.Type {
	if kind.Kind() == reflect.Pointer {
		return kind.Elem()
	}
	return kind
}

var (
	lockTypes      = []reflect.Type{reflect.TypeFor[sync.Mutex](), reflect.TypeFor[sync.RWMutex](), reflect.TypeFor[sync.Once](), reflect.TypeFor[sync.WaitGroup]()}
	protobufFields = []string{"state", "sizeCache", "unknownFields"}
)

// isWithoutContent is true for a field that the user has left out, and for one whose loss changes no data.
func isWithoutContent(owner reflect.Type, field reflect.StructField) bool {
	if field.Tag.Get("json") == "-" || slices.Contains(lockTypes, withoutPointer(field.Type)) {
		return true
	}
	return !field.IsExported() && (field.Name == "_" || field.Type.Size() == 0 ||
		slices.Contains(protobufFields, field.Name) && reflect.PointerTo(owner).Implements(reflect.TypeFor[proto.Message]()))
}

// isBytes is true for a slice that JSON has as a string in Base64.
func isBytes(kind reflect.Type) bool {
	return kind.Kind() == reflect.Slice && kind.Elem().Kind() == reflect.Uint8 && shapeOf(kind.Elem()).pointerWriting == never
}
