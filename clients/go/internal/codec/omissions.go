package codec

// This file finds the data that encoding/json silently omits or changes, so that two payloads cannot
// share a hash and a replay cannot differ from its result.

import (
	"encoding"
	"encoding/json"
	"io"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxEmbeddingDepth stops the search in a struct that embeds a pointer to itself.
const maxEmbeddingDepth = 10

// An omissionFinder inspects a value that JSON can encode. All data in a payload counts, whereas a
// result may have private state next to its exported fields.
type omissionFinder struct {
	isPayload bool
	followed  map[uintptr]bool // the pointers that hasData is following, which may form a cycle
}

// FindOmitted describes a part of value that JSON omits or changes, or returns "" if there is none.
func FindOmitted(value any, isPayload bool) string {
	return omissionFinder{isPayload, map[uintptr]bool{}}.find(reflect.ValueOf(value), false)
}

// find inspects v. isUntyped means that v is inside an interface value, so a replay lacks its type.
func (f omissionFinder) find(v reflect.Value, isUntyped bool) (omitted string) {
	switch kind := v.Kind(); {
	case !v.IsValid() || isInfrastructure(v.Type()):
	case kind == reflect.Pointer || kind == reflect.Interface:
		return f.find(v.Elem(), isUntyped || kind == reflect.Interface && !f.isPayload)
	case EncodesItself(v):
		return f.findBesideMarshaler(v)
	case kind == reflect.Struct:
		return f.findInStruct(v, isUntyped)
	case kind == reflect.String && !utf8.ValidString(v.String()):
		return "the invalid UTF-8 in a string"
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		if isUntyped && v.Len() > 0 {
			return "the type of a byte slice"
		}
	case kind == reflect.Slice || kind == reflect.Array:
		for i := 0; i < v.Len() && omitted == ""; i++ {
			omitted = f.find(v.Index(i), isUntyped)
		}
	case kind == reflect.Map:
		for entries := v.MapRange(); omitted == "" && entries.Next(); {
			if key := entries.Key(); isUntyped && (key.CanInt() || key.CanUint()) && !EncodesItself(key) {
				return "the type of an integer key"
			} else if omitted = f.find(key, false); omitted == "" {
				omitted = f.find(entries.Value(), isUntyped)
			}
		}
	}
	return omitted
}

// A member is a field of a struct, or of a struct that it embeds.
type member struct {
	reflect.Value
	name, key  string // in Go and in JSON
	depth      int
	isExported bool
}

func membersOf(v reflect.Value, depth int) (members []member) {
	for i := 0; i < v.NumField() && depth < maxEmbeddingDepth && !isInfrastructure(v.Type()); i++ {
		field, inner := v.Type().Field(i), reflect.Indirect(v.Field(i))
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		isEmbedded := field.Anonymous && inner.Kind() == reflect.Struct
		switch {
		case field.Tag.Get("json") == "-":
		case isEmbedded && key == "":
			members = append(members, membersOf(inner, depth+1)...)
		default:
			if key == "" {
				key = field.Name
			}
			members = append(members, member{v.Field(i), field.Name, key, depth, field.IsExported() || isEmbedded})
		}
	}
	return members
}

func (f omissionFinder) findInStruct(v reflect.Value, isUntyped bool) (omitted string) {
	if f.isPayload && v.Type().Size() > 0 && implements[io.Reader](reflect.PointerTo(v.Type())) {
		return "the contents of a " + v.Type().String()
	}
	members := membersOf(v, 0)
	isOpaque := !slices.ContainsFunc(members, func(m member) bool { return m.isExported })
	for i, m := range members {
		isShadowed := func(other member) bool { return other.isExported && other.key == m.key && other.depth <= m.depth }
		// A result loses a value that has no exported fields, such as an amount. The exception is a
		// private map, which is how the AWS SDK attaches metadata to every response.
		matters := m.isExported || f.isPayload || isOpaque && m.Kind() != reflect.Map
		if m.isExported && !slices.ContainsFunc(members[:i], isShadowed) && !slices.ContainsFunc(members[i+1:], isShadowed) {
			omitted = f.find(m.Value, isUntyped)
		} else if matters && f.hasData(m.Value) && (m.isExported || !isBookkeeping(v.Type(), m.name)) {
			omitted = "the field " + v.Type().String() + "." + m.name
		}
		if omitted != "" {
			break
		}
	}
	return omitted
}

// findBesideMarshaler finds a field that is lost because its struct inherits MarshalJSON from an
// embedded type such as time.Time. Reflection cannot tell an inherited method from the struct's own,
// so this checks which fields survive a round trip.
func (f omissionFinder) findBesideMarshaler(v reflect.Value) string {
	if v.Kind() != reflect.Struct || v.NumField() < 2 || !v.CanInterface() {
		return ""
	}
	mayInherit := false
	for i := 0; i < v.NumField(); i++ {
		mayInherit = mayInherit || v.Type().Field(i).Anonymous && EncodesItself(v.Field(i))
	}
	original, decoded := reflect.New(v.Type()), reflect.New(v.Type())
	if original.Elem().Set(v); !mayInherit || !Decode(Encode(original.Interface()), decoded.Interface()) {
		return ""
	}
	for i := 0; i < v.NumField(); i++ {
		field := v.Type().Field(i)
		if (field.IsExported() || f.isPayload) && field.Tag.Get("json") != "-" && decoded.Elem().Field(i).IsZero() && f.hasData(v.Field(i)) {
			return "the field " + v.Type().String() + "." + field.Name
		}
	}
	return ""
}

// hasData reports whether an omitted value contains anything but zero values, functions and
// channels. It never iterates over a map, which may be a cache that another goroutine is writing.
func (f omissionFinder) hasData(v reflect.Value) bool {
	switch kind := v.Kind(); {
	case !v.IsValid() || isInfrastructure(v.Type()) || kind == reflect.Func || kind == reflect.Chan:
		return false
	case kind == reflect.Pointer:
		if f.followed[v.Pointer()] {
			return false
		}
		f.followed[v.Pointer()] = true
		defer delete(f.followed, v.Pointer())
		fallthrough
	case kind == reflect.Interface:
		return f.hasData(v.Elem())
	case kind == reflect.Slice || kind == reflect.Map:
		return v.Len() > 0
	case kind == reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			if f.hasData(v.Field(i)) {
				return true
			}
		}
		return false
	}
	return !v.IsZero()
}

// isInfrastructure reports whether t is a mutex, a context or a logger, which are never message data.
func isInfrastructure(t reflect.Type) bool {
	return t.PkgPath() == "sync" || t.PkgPath() == "context" || strings.HasSuffix(t.Name(), "Logger")
}

// isBookkeeping reports whether an unexported field belongs to a Protobuf message, or to an Ent or GORM
// entity. These libraries keep all data in exported fields, except with Protobuf's opaque API.
func isBookkeeping(t reflect.Type, name string) bool {
	return !strings.HasPrefix(name, "xxx_hidden_") && slices.ContainsFunc(reflect.VisibleFields(t), func(field reflect.StructField) bool {
		return field.Name == "sizeCache" || field.Name == "selectValues" || field.Name == "loadedTypes" || field.Tag.Get("gorm") != ""
	})
}

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeOf(new(I)).Elem()) }

func EncodesItself(v reflect.Value) bool {
	t := v.Type()
	if v.CanAddr() && v.Kind() != reflect.Pointer && v.Kind() != reflect.Interface {
		t = reflect.PointerTo(t)
	}
	return implements[json.Marshaler](t) || implements[encoding.TextMarshaler](t)
}
