// Package strictjson takes one JSON object apart and accepts nothing that two
// readers could understand differently: no duplicate names, nothing after the
// object, no bytes that are not UTF-8. encoding/json lets all three through.
package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"
)

// What is wrong with the whole, rather than with one field.
var (
	ErrSyntax = errors.New("not valid JSON")
	ErrObject = errors.New("not a JSON object")
	// ErrMembers comes with the first of the members: whoever knows all names that there
	// may be finds one among them that is none.
	ErrMembers = fmt.Errorf("an object of more than %d fields", Members)
)

// Members that an object may have: several times what any of ours does, and few enough
// to look at all of them.
const Members = 256

// nameShown bounds what an error repeats of a name that somebody sent.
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
// ErrSyntax, ErrObject, ErrMembers or a *FieldError. The values alias data.
func Object(data []byte) ([]Member, error) {
	if !json.Valid(data) {
		return nil, ErrSyntax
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

// What follows reads only what json.Valid has passed: a long body costs one look of the
// library and one of these, where its decoder would take four.

// skip white space, the byte where it comes next, and white space again.
func skip(data []byte, c byte) []byte {
	data = bytes.TrimLeft(data, space)
	if data[0] == c {
		data = bytes.TrimLeft(data[1:], space)
	}
	return data
}

const space = " \t\r\n"

// valueEnd is how many bytes the value has that data begins with.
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
			if depth == 0 { // a number or a word stood last in its object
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

// StringEnd is where the quote stands that ends the string which begins at i, in any
// text; len(data) where none does.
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
		// What a nested object holds is named when that object is taken apart.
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

// Depth is how deeply arrays and objects nest. It reads anything, valid JSON
// or not, in one pass without recursion, so that it can stand guard before
// parsers that recurse.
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

// Shown makes a name that a client sent fit for an error: bounded, and quoted
// where it holds more than letters, digits, _ and -.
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
