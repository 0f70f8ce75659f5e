// Package strictjson splits a JSON object into its members. It rejects input that two parsers
// could read differently: duplicate names, data after the object, and invalid UTF-8.
// encoding/json accepts all three.
package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// Errors about the whole input rather than one field.
var (
	ErrSyntax = errors.New("not valid JSON")
	ErrObject = errors.New("not a JSON object")
	// ErrMembers is returned together with the first members, so that the caller can name an
	// unknown one among them.
	ErrMembers = fmt.Errorf("an object of more than %d fields", Members)
)

// Members limits the members of an object. It is several times what any request has, and keeps
// checking them cheap.
const Members = 256

// nameShown limits how much of a client's field name an error repeats.
const nameShown = 64

// FieldError names the field at fault.
type FieldError struct {
	Field   string
	Problem string
}

func (e *FieldError) Error() string { return e.Field + ": " + e.Problem }

// Member is one name and its value, as it was written.
type Member struct {
	Name  string
	Value json.RawMessage
}

// lenient leaves duplicate names and invalid UTF-8 to Object. A strict decoder would also refuse
// them deep inside a value that the caller ignores, such as an unknown claim of a token.
var lenient = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// newDecoder returns a decoder that reads data in place.
func newDecoder(data []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewBuffer(data), lenient...)
}

// Object splits an object into its members, in the order given. The error is
// a *SyntaxError, ErrObject, ErrMembers or a *FieldError. The values alias data.
// A fault inside a nested object or array is reported when that value is read.
func Object(data []byte) ([]Member, error) {
	if !jsontext.Value(data).IsValid(lenient...) {
		return nil, Syntax(data)
	}
	d := newDecoder(data)
	if open, _ := d.ReadToken(); open.Kind() != '{' {
		return nil, ErrObject
	}
	next := func() []byte {
		value, _ := d.ReadValue() // data is valid
		end := int(d.InputOffset())
		return data[end-len(value) : end : end]
	}

	var members []Member
	seen := make(map[string]bool)
	for d.PeekKind() == '"' {
		if len(members) == Members {
			return members, ErrMembers
		}
		name, err := String(next())
		value := next()
		switch {
		case err != nil:
			return nil, &FieldError{Field: "a field's name", Problem: err.Error()}
		case seen[name]:
			return nil, &FieldError{Field: Shown(name), Problem: "is given twice"}
		case isString(value) && !utf8.Valid(value):
			return nil, &FieldError{Field: Shown(name), Problem: ErrUTF8.Error()}
		}
		seen[name] = true
		members = append(members, Member{Name: name, Value: value})
	}
	return members, nil
}

// Errors of String. They complete a sentence that begins with a field's name.
var (
	ErrString    = errors.New("must be a string")
	ErrUTF8      = errors.New("is not valid UTF-8")
	ErrSurrogate = errors.New("has half of a surrogate pair, as when a text is cut inside an emoji")
)

// String reads a string. Unlike encoding/json, it replaces no character.
func String(value []byte) (string, error) {
	text, err := jsontext.AppendUnquote(nil, value)
	switch {
	case err == nil:
		return string(text), nil
	case !utf8.Valid(value):
		return "", ErrUTF8
	case isString(value):
		return "", ErrSurrogate
	}
	return "", ErrString
}

// IsObject reports whether the value is an object, by its first byte.
func IsObject(value []byte) bool { return jsontext.Value(value).Kind() == '{' }

func isString(value []byte) bool { return jsontext.Value(value).Kind() == '"' }

// IsNull reports whether the value is null, which protobuf's JSON mapping
// reads as left out.
func IsNull(value []byte) bool { return string(bytes.TrimSpace(value)) == "null" }

// Depth returns how deeply arrays and objects nest, up to the first syntax error and to at most
// 10,000. It does not recurse, so it can protect parsers that do.
func Depth(data []byte) (deepest int) {
	for d := newDecoder(data); ; deepest = max(deepest, d.StackDepth()) {
		if _, err := d.ReadToken(); err != nil {
			return deepest
		}
	}
}

// Shown formats a client's field name for an error. It truncates a long name, and quotes one
// that holds anything but letters, digits, _ and -.
func Shown(name string) string {
	if len(name) > nameShown {
		return strconv.QuoteToASCII(name[:nameShown]) + "..."
	}
	for i := range len(name) {
		c := name[i]
		plain := c == '_' || c == '-' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		if !plain {
			return strconv.QuoteToASCII(name)
		}
	}
	if name == "" {
		return `""`
	}
	return name
}
