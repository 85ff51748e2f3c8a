package values

// What encoding/json does with a Go type. The writer, the reader and the schema all take their facts from here.

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"unicode"

	"google.golang.org/protobuf/proto"
)

// shape has the facts about one type, without those of the types in it.
type shape struct {
	// writesItself is true for a type with MarshalJSON or MarshalText. If only the pointer has that method, encoding/json calls it only for
	// a value with an address, which the values in a map or an interface lack.
	writesItself, pointerWritesItself bool
	readsJSON, readsText              bool
	// members are those of a struct, with the fields of embedded structs in their place.
	members []member
	indexes map[string]int
	// loss says what encoding/json would drop when it writes or reads the type without a method of the type.
	loss error
	// writingMethodLoss and readingMethodLoss say what the type's method would drop.
	writingMethodLoss, readingMethodLoss error
}

// member is a field of a struct that JSON has.
type member struct {
	reflect.StructField
	name string
	// isOptional is true if the member can be missing or null.
	isOptional bool
	// isQuoted is true for a number, bool or string that the tag's option "string" puts into a string.
	isQuoted bool
}

var shapes sync.Map

func shapeOf(kind reflect.Type) *shape {
	if known, isKnown := shapes.Load(kind); isKnown {
		return known.(*shape)
	}
	pointer := reflect.PointerTo(kind)
	s := &shape{
		writesItself: hasWritingMethod(kind), pointerWritesItself: hasWritingMethod(pointer),
		readsJSON: pointer.Implements(reflect.TypeFor[json.Unmarshaler]()), readsText: pointer.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()),
	}
	switch kind.Kind() {
	case reflect.Struct:
		s.indexes = map[string]int{}
		s.addFields(kind, member{}, nil)
		if s.loss == nil && len(s.members) == 0 && isError(kind) {
			s.loss = errorLoss(kind)
		}
		s.writingMethodLoss, s.readingMethodLoss = promotionLoss(kind, writingMethod), promotionLoss(kind, readingMethod)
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

func hasWritingMethod(kind reflect.Type) bool {
	return kind.Implements(reflect.TypeFor[json.Marshaler]()) || kind.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

func isError(kind reflect.Type) bool { return kind.Implements(reflect.TypeFor[error]()) }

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
		name, rest, _ := strings.Cut(field.Tag.Get("json"), ",")
		if strings.ContainsFunc(name, isInvalidInName) {
			name = ""
		}
		options, target := strings.Split(rest, ","), withoutPointer(field.Type)
		field.Index = slices.Concat(outer.Index, field.Index)
		added := member{StructField: field, name: name, isOptional: outer.isOptional || field.Type.Kind() == reflect.Pointer}
		isEmbeddedStruct := field.Anonymous && target.Kind() == reflect.Struct
		if isEmbeddedStruct && name == "" {
			s.addFields(target, added, append(embedders, kind))
			continue
		}
		if !field.IsExported() && !isEmbeddedStruct {
			lose("JSON would drop the unexported field %s of %v; export the field, tag it `json:\"-\"`, or give the type MarshalJSON and UnmarshalJSON",
				field.Name, kind)
			continue
		}
		if name == "" {
			added.name = field.Name
		}
		if _, isTaken := s.indexes[added.name]; isTaken {
			lose("JSON would drop a field, because %s of %v is the second one with the name %q; give one another name, or tag it `json:\"-\"`",
				field.Name, kind, added.name)
			continue
		}
		added.isOptional = added.isOptional || target.Kind() == reflect.Interface || slices.Contains(options, "omitempty") || slices.Contains(options, "omitzero")
		added.isQuoted = slices.Contains(options, "string") && (target.Kind() <= reflect.Float64 || target.Kind() == reflect.String)
		s.indexes[added.name] = len(s.members)
		s.members = append(s.members, added)
	}
}

func isInvalidInName(letter rune) bool {
	return !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", letter) && !unicode.IsLetter(letter) && !unicode.IsDigit(letter)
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

// writingMethod returns the type's MarshalJSON or MarshalText. It passes only constants to MethodByName, because the linker would otherwise
// keep every exported method of the user's program.
func writingMethod(kind reflect.Type) (reflect.Method, bool) {
	if method, exists := kind.MethodByName("MarshalJSON"); exists {
		return method, true
	}
	return kind.MethodByName("MarshalText")
}

func readingMethod(kind reflect.Type) (reflect.Method, bool) {
	if method, exists := kind.MethodByName("UnmarshalJSON"); exists {
		return method, true
	}
	return kind.MethodByName("UnmarshalText")
}

// promotionLoss finds a struct such as struct{ time.Time; Note string }. It gets the method of its embedded field, which knows nothing of the
// other fields.
func promotionLoss(kind reflect.Type, methodOf func(reflect.Type) (reflect.Method, bool)) error {
	method, exists := methodOf(kind)
	if !exists {
		method, exists = methodOf(reflect.PointerTo(kind))
	}
	if !exists {
		return nil
	}
	// Reflection does not say where a method is declared. The compiler makes a wrapper without a source file for a promoted one.
	if file, _ := runtime.FuncForPC(method.Func.Pointer()).FileLine(method.Func.Pointer()); file != "<autogenerated>" {
		return nil
	}
	var embedded reflect.Type
	var others []string
	for field := range kind.Fields() {
		_, ofValue := methodOf(field.Type)
		if _, ofPointer := methodOf(reflect.PointerTo(field.Type)); embedded == nil && field.Anonymous && (ofValue || ofPointer) {
			embedded = withoutPointer(field.Type)
		} else if !isWithoutContent(kind, field) {
			others = append(others, field.Name)
		}
	}
	switch {
	case embedded == nil:
		return nil
	case len(others) > 0:
		return fmt.Errorf("JSON would drop the field %s of %v, which has the %s of the embedded %v; give the embedded field a name",
			others[0], kind, method.Name, embedded)
	case embedded.Kind() == reflect.Struct:
		return promotionLoss(embedded, methodOf)
	default:
		return nil
	}
}

// isBytes is true for a slice that JSON has as a string in Base64.
func isBytes(kind reflect.Type) bool {
	return kind.Kind() == reflect.Slice && kind.Elem().Kind() == reflect.Uint8 && !shapeOf(kind.Elem()).pointerWritesItself
}
