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

// Object splits an object into its members, in the order given. The error is
// a *SyntaxError, ErrObject, ErrMembers or a *FieldError. The values alias data.
func Object(data []byte) ([]Member, error) {
	if !json.Valid(data) {
		return nil, Syntax(data)
	}
	if !IsObject(data) {
		return nil, ErrObject
	}
	var members []Member
	seen := make(map[string]struct{})
	for rest := skip(data, '{'); rest[0] != '}'; rest = skip(rest, ',') {
		end := valueEnd(rest)
		var name string
		if err := json.Unmarshal(rest[:end], &name); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrSyntax, err)
		}
		if len(members) == Members {
			return members, ErrMembers
		}
		if _, again := seen[name]; again {
			return nil, &FieldError{Field: Shown(name), Problem: "is given twice"}
		}
		seen[name] = struct{}{}
		rest = skip(rest[end:], ':')
		end = valueEnd(rest)
		members = append(members, Member{Name: name, Value: rest[:end:end]})
		rest = rest[end:]
	}
	if err := checkUTF8(data, members); err != nil {
		return nil, err
	}
	return members, nil
}

// The helpers below assume input that json.Valid has accepted. That makes two passes over a
// long body, where json.Decoder would make four.

// skip skips white space, then c if it comes next, then white space again.
func skip(data []byte, c byte) []byte {
	data = bytes.TrimLeft(data, space)
	if data[0] == c {
		data = bytes.TrimLeft(data[1:], space)
	}
	return data
}

const space = " \t\r\n"

// valueEnd returns the length of the value at the start of data.
func valueEnd(data []byte) int {
	depth := 0
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			i = StringEnd(data, i)
			if depth == 0 {
				return i + 1
			}
		case '{', '[':
			depth++
		case '}', ']':
			if depth == 0 { // a number or literal was the object's last value
				return i
			}
			if depth--; depth == 0 {
				return i + 1
			}
		case ',', ' ', '\t', '\r', '\n':
			if depth == 0 {
				return i
			}
		}
	}
	return len(data)
}

// StringEnd returns the index of the quote that closes the string starting at i, or len(data)
// if there is none. data need not be valid JSON.
func StringEnd(data []byte, i int) int {
	for from := i + 1; ; {
		next := bytes.IndexByte(data[i+1:], '"')
		if next < 0 {
			return len(data)
		}
		i += 1 + next
		escapes := 0
		for at := i - 1; at >= from && data[at] == '\\'; at-- {
			escapes++
		}
		if escapes%2 == 0 {
			return i
		}
	}
}

func checkUTF8(data []byte, members []Member) error {
	if utf8.Valid(data) {
		return nil
	}
	for _, m := range members {
		// An error inside a nested object is reported when that object is split.
		if !utf8.Valid(m.Value) && !IsObject(m.Value) && !isArray(m.Value) {
			return &FieldError{Field: Shown(m.Name), Problem: "is not valid UTF-8"}
		}
	}
	for _, m := range members {
		if !utf8.Valid(m.Value) {
			return nil
		}
	}
	return &FieldError{Field: "a field's name", Problem: "is not valid UTF-8"}
}

// IsObject reports whether the value is an object, by its first byte.
func IsObject(value []byte) bool { return first(value) == '{' }

func isArray(value []byte) bool { return first(value) == '[' }

func first(value []byte) byte {
	if value = bytes.TrimLeft(value, " \t\r\n"); len(value) == 0 {
		return 0
	}
	return value[0]
}

// IsNull reports whether the value is null, which protobuf's JSON mapping
// reads as left out.
func IsNull(value []byte) bool { return string(bytes.TrimSpace(value)) == "null" }

// Depth returns how deeply arrays and objects nest. It accepts any input and does not recurse,
// so it can protect parsers that do.
func Depth(data []byte) int {
	depth, deepest, inString := 0, 0, false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case inString && c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '{' || c == '[':
			depth++
			deepest = max(deepest, depth)
		case c == '}' || c == ']':
			depth--
		}
	}
	return deepest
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
