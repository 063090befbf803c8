// Package codec encodes and decodes idempotency results and payloads as JSON, without rounding numbers.
package codec

import (
	"bytes"
	"encoding"
	"encoding/json"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Encode returns nil if value cannot be encoded. It discards the error, which may contain a secret.
func Encode(value any) []byte {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	if encoder.SetEscapeHTML(false); encoder.Encode(value) != nil || !utf8.Valid(text.Bytes()) {
		return nil
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n"))
}

// Decode is like [json.Unmarshal], but decodes numbers in interface values as [json.Number].
func Decode(text []byte, target any) bool {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return json.Valid(text) && decoder.Decode(target) == nil
}

// SortKeys returns nil if text is not JSON. It round-trips through a map, because encoding/json sorts
// map keys but not struct fields.
func SortKeys(text []byte) []byte {
	var plain any
	if !Decode(text, &plain) {
		return nil
	}
	return Encode(plain)
}

// RestoreFloats converts each [json.Number] in an interface value to a float64, unless that would
// change its digits.
func RestoreFloats(v reflect.Value) {
	if !v.IsValid() || decodesItself(v) {
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		if !v.CanSet() {
			return
		}
		if number, ok := v.Interface().(json.Number); !ok {
			RestoreFloats(v.Elem())
		} else if float, isExact := exactFloat(number.String()); isExact {
			v.Set(reflect.ValueOf(float))
		}
	case reflect.Pointer:
		RestoreFloats(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len(); i++ {
			RestoreFloats(v.Index(i))
		}
	case reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			RestoreFloats(v.Field(i))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			element := reflect.New(v.Type().Elem()).Elem()
			element.Set(v.MapIndex(key))
			RestoreFloats(element)
			v.SetMapIndex(key, element)
		}
	}
}

func exactFloat(number string) (float64, bool) {
	float, err := strconv.ParseFloat(number, 64)
	exact, ok := new(big.Rat).SetString(number)
	if err != nil || !ok {
		return 0, false
	}
	printed, _ := new(big.Rat).SetString(strconv.FormatFloat(float, 'g', -1, 64))
	_, isSameInteger := exact.Float64()
	return float, exact.Cmp(printed) == 0 && (isSameInteger || strings.ContainsAny(number, ".eE"))
}

// IsEmptyReplay reports whether text decoded to a zero struct while some of its fields were
// ignored.
func IsEmptyReplay(decoded any, text string) bool {
	v := reflect.Indirect(reflect.ValueOf(decoded))
	strict := json.NewDecoder(strings.NewReader(text))
	strict.DisallowUnknownFields()
	return v.Kind() == reflect.Struct && v.NumField() > 0 && v.IsZero() && string(Encode(decoded)) != text &&
		strict.Decode(reflect.New(v.Type()).Interface()) != nil
}

func decodesItself(v reflect.Value) bool {
	t := reflect.PointerTo(v.Type())
	return implements[json.Unmarshaler](t) || implements[encoding.TextUnmarshaler](t)
}
