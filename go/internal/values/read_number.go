package values

import (
	"bytes"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"strings"
)

// The largest float64 has 309 digits. A longer number is not converted, because the time for that grows faster than its length.
const numberBytesMax = 400

// reviewNumber checks the number that the cursor has just read against the type that will hold it.
func (r *reader) reviewNumber(number []byte, kind reflect.Type) error {
	if kind != reflect.TypeFor[big.Int]() && (kind.Kind() < reflect.Int || kind.Kind() > reflect.Uintptr) {
		return r.checkFloat(string(number), kind)
	}
	// Python writes a whole float as 3.0, and JavaScript a large integer as 1e+21.
	if bytes.ContainsAny(number, ".eE") {
		if whole, isWhole := wholeForm(string(number)); isWhole {
			r.replace(number, whole)
		}
	}
	return nil
}

// wholeForm returns a number without its fraction and exponent, if that does not change it.
func wholeForm(number string) (string, bool) {
	if isZero(number) {
		return "0", true
	}
	// ParseFloat also rejects a huge exponent, which would be slow to expand below.
	if near, err := strconv.ParseFloat(number, 64); err != nil || math.Abs(near) < 1 || len(number) > numberBytesMax {
		return "", false
	}
	exact, isValid := new(big.Rat).SetString(number)
	if !isValid || !exact.IsInt() {
		return "", false
	}
	return exact.Num().String(), true
}

func isZero(number string) bool {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(mantissa, "-0.") == ""
}

// checkFloat refuses a number that a float would change. A fraction such as 0.1 has no exact float, so every language means the nearest
// float64 by it.
func (r *reader) checkFloat(number string, kind reflect.Type) error {
	if kind.Kind() != reflect.Float32 && kind.Kind() != reflect.Float64 {
		return nil
	}
	read, err := strconv.ParseFloat(number, kind.Bits())
	if err != nil {
		// encoding/json refuses this number itself.
		return nil
	}
	isKept := true
	switch {
	case read == 0:
		isKept = isZero(number)
	case !strings.ContainsAny(number, ".eE"):
		// Writers give a large float either all its digits, or the fewest that identify it.
		isKept = number == strconv.FormatFloat(read, 'f', -1, kind.Bits()) || number == strconv.FormatFloat(read, 'f', 0, kind.Bits())
	case kind.Kind() == reflect.Float32:
		meant, _ := strconv.ParseFloat(number, 64)
		shortest, _ := strconv.ParseFloat(strconv.FormatFloat(read, 'g', -1, 32), 64)
		isKept = meant == read || meant == shortest
	}
	if isKept {
		return nil
	}
	return r.errorf(": a %v would round %.40s; use a type that holds it, such as json.Number", kind, number)
}
