package values

// If encoding/json would drop a part of a type, that type is refused, whatever the value is. A field of the type error, for example, would
// otherwise pass all tests while it is nil, and fail in production when it is set.

import (
	"fmt"
	"reflect"
	"sync"
)

// use is a type together with the way in which it is read or written.
type use struct {
	kind      reflect.Type
	isReading bool
	// isAddressable is false inside a map or an interface.
	isAddressable bool
	// isDeclined is true after the type's method has left a value to the default rules.
	isDeclined bool
}

var losses sync.Map

// CheckWritable fails if [Marshal] refuses all values of a type. The field names the value in the error.
func CheckWritable(field string, kind reflect.Type) error {
	return named(field, lossOf(use{kind: kind, isAddressable: true}))
}

// CheckReadable fails if [Unmarshal] refuses all targets of a type.
func CheckReadable(field string, kind reflect.Type) error {
	return named(field, lossOf(use{kind: kind, isReading: true}))
}

func named(field string, loss error) error {
	if loss == nil {
		return nil
	}
	return fmt.Errorf("%s%w", field, loss)
}

// lossOf returns an error whose text continues a path, such as ".amount: JSON would drop …".
func lossOf(u use) error {
	known, isKnown := losses.Load(u)
	if !isKnown {
		known = u.findLoss(map[use]bool{})
		losses.Store(u, known)
	}
	loss, _ := known.(error)
	return loss
}

func (u use) findLoss(seen map[use]bool) error {
	if seen[u] {
		return nil
	}
	seen[u] = true
	within := func(kind reflect.Type, isAddressable bool) error {
		return use{kind: kind, isReading: u.isReading, isAddressable: isAddressable}.findLoss(seen)
	}
	s := shapeOf(u.kind)
	switch {
	case u.kind.Kind() == reflect.Pointer:
		return within(u.kind.Elem(), true)
	case u.isDeclined:
		if s.loss != nil {
			return named(": ", s.loss)
		}
	case u.isReading && (s.readsJSON || s.readsText):
		return named(": ", s.readingMethodLoss)
	case !u.isReading && u.isAddressable && s.pointerWriting != never:
		return named(": ", s.pointerWritingMethodLoss)
	case !u.isReading && s.writing != never:
		return named(": ", s.writingMethodLoss)
	case s.loss != nil && !u.isReading && s.pointerWriting != never:
		return fmt.Errorf(": JSON would drop the content of a %v in a map or an any, because only its pointer has a method such as MarshalJSON; use a pointer", u.kind)
	case s.loss != nil:
		return named(": ", s.loss)
	}
	switch u.kind.Kind() {
	case reflect.Slice, reflect.Array, reflect.Map:
		return named("[]", within(u.kind.Elem(), u.kind.Kind() == reflect.Slice || u.kind.Kind() == reflect.Array && u.isAddressable))
	}
	for _, member := range s.members {
		if loss := within(member.Type, u.isAddressable); loss != nil {
			return named("."+member.name, loss)
		}
	}
	if item := s.restItem(); item != nil {
		return named(".*", within(item, false))
	}
	return nil
}
