package leasehold

// The JSON of results and payloads. encoding/json omits content and rounds numbers without an error.

import (
	"bytes"
	"encoding"
	"encoding/json"
	"io"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
)

// encode returns nil for a value without JSON. It drops the error, which may quote a secret.
func encode(value any) []byte {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	if encoder.SetEscapeHTML(false); encoder.Encode(value) != nil || !utf8.Valid(text.Bytes()) {
		return nil
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n"))
}

// decode is [json.Unmarshal], but each number in an interface becomes a [json.Number].
func decode(text []byte, target any) bool {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return json.Valid(text) && decoder.Decode(target) == nil
}

// restoreFloats turns each [json.Number] in an interface into a float64, unless its digits would change.
func restoreFloats(v reflect.Value) {
	if !v.IsValid() || decodesItself(v) {
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		if !v.CanSet() {
			return
		}
		if number, ok := v.Interface().(json.Number); !ok {
			restoreFloats(v.Elem())
		} else if float, isExact := exactFloat(number.String()); isExact {
			v.Set(reflect.ValueOf(float))
		}
	case reflect.Pointer:
		restoreFloats(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len(); i++ {
			restoreFloats(v.Index(i))
		}
	case reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			restoreFloats(v.Field(i))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			element := reflect.New(v.Type().Elem()).Elem()
			element.Set(v.MapIndex(key))
			restoreFloats(element)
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

// ignoresAllMembers reports whether text is an object, of whose members a struct has read none.
func ignoresAllMembers(decoded any, text []byte) bool {
	v := reflect.Indirect(reflect.ValueOf(decoded))
	var members map[string]json.RawMessage
	if v.Kind() != reflect.Struct || v.NumField() == 0 || !v.IsZero() || decodesItself(v) || json.Unmarshal(text, &members) != nil {
		return false
	}
	for name := range members {
		decoder := json.NewDecoder(bytes.NewReader(encode(map[string]any{name: nil})))
		decoder.DisallowUnknownFields()
		if decoder.Decode(reflect.New(v.Type()).Interface()) == nil {
			return false
		}
	}
	return len(members) > 0
}

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeOf(new(I)).Elem()) }

func encodesItself(v reflect.Value) bool {
	t := v.Type()
	if v.CanAddr() && v.Kind() != reflect.Pointer {
		t = reflect.PointerTo(t)
	}
	return implements[json.Marshaler](t) || implements[encoding.TextMarshaler](t)
}

func decodesItself(v reflect.Value) bool {
	t := reflect.PointerTo(v.Type())
	return implements[json.Unmarshaler](t) || implements[encoding.TextUnmarshaler](t)
}

// omissions names content of a value that its JSON lacks.
type omissions struct {
	opaque  string // a type of which JSON has no content at all
	partial string // a part that JSON lacks beside other content; it may be a mere cache

	isCustom func(reflect.Value) bool
	seen     map[reflect.Value]bool // a field that JSON skips may close a cycle
}

// omissionsOf takes encodesItself or decodesItself, for the direction.
func omissionsOf(value any, isCustom func(reflect.Value) bool) omissions {
	o := omissions{isCustom: isCustom, seen: map[reflect.Value]bool{}}
	o.visit(reflect.ValueOf(value))
	return o
}

func (o *omissions) visit(v reflect.Value) {
	switch kind := v.Kind(); {
	case kind == reflect.Invalid:
	case kind == reflect.Pointer || kind == reflect.Interface:
		o.visit(v.Elem())
	case o.isCustom(v):
		if hasPromotedEncoding(v) {
			o.partial = "the fields beside the embedded type of " + v.Type().String()
		}
	case kind == reflect.String && !utf8.ValidString(v.String()):
		o.partial = "the bytes of a string that is not UTF-8"
	case kind == reflect.Struct:
		shows, hides := o.visitFields(v)
		if hides && !shows || implements[io.Reader](reflect.PointerTo(v.Type())) && (hides || !shows) {
			o.opaque = v.Type().String()
		}
	case kind == reflect.Slice || kind == reflect.Array:
		for i := 0; i < v.Len(); i++ {
			o.visit(v.Index(i))
		}
	case kind == reflect.Map:
		for entries := v.MapRange(); entries.Next(); {
			o.visit(entries.Key())
			o.visit(entries.Value())
		}
	}
}

// visitFields reports whether a struct has fields that JSON shows, and fields that it hides.
func (o *omissions) visitFields(v reflect.Value) (shows, hides bool) {
	if o.seen[v] {
		return true, false
	}
	o.seen[v] = true
	defer delete(o.seen, v)
	// A message of Protocol Buffers has three unexported fields for its bookkeeping.
	_, isMessage := v.Type().FieldByName("sizeCache")
	for i := 0; i < v.NumField(); i++ {
		about, value := v.Type().Field(i), v.Field(i)
		tag := about.Tag.Get("json")
		switch kind := strings.TrimPrefix(about.Type.String(), "*"); {
		case tag == "-" || about.Name == "_" || about.Type.Size() == 0:
		case kind == "sync.Mutex" || kind == "sync.RWMutex" || kind == "sync.Once":
		case isMessage && (about.Name == "state" || about.Name == "sizeCache" || about.Name == "unknownFields"):
		case about.Anonymous && reflect.Indirect(value).Kind() == reflect.Struct:
			innerShows, innerHides := o.visitFields(reflect.Indirect(value))
			shows, hides = shows || innerShows, hides || innerHides
		case about.IsExported():
			if shows = true; !strings.Contains(tag, ",omitzero") || !value.IsZero() {
				o.visit(value)
			}
		default:
			if hides = true; !value.IsZero() {
				o.partial = "the unexported field " + v.Type().String() + "." + about.Name
			}
		}
	}
	return shows, hides
}

// hasPromotedEncoding reports whether an embedded type, such as time.Time, encodes the whole struct.
func hasPromotedEncoding(v reflect.Value) bool {
	if v.Kind() != reflect.Struct || v.NumField() < 2 || !v.CanInterface() {
		return false
	}
	for i := 0; i < v.NumField(); i++ {
		if inner := v.Field(i); v.Type().Field(i).Anonymous && inner.CanInterface() && encodesItself(inner) {
			return bytes.Equal(encode(inner.Interface()), encode(v.Interface()))
		}
	}
	return false
}
