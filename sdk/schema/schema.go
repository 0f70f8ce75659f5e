// Package schema reads schema.yaml, which describes the calls, events and types of librookery.
// The library converts values by it, and the SDKs' types are generated from it.
package schema

import (
	_ "embed"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

//go:embed schema.yaml
var source []byte

// Schema is the whole file.
type Schema struct {
	Errors Map[string] // the meaning of each code
	Enums  Map[Enum]
	Types  Map[Record]
	Unions Map[Union]
	Calls  Map[Call]
}

// Enum is a string with a list of values. The library writes "unknown" for any other.
type Enum struct {
	Doc    string
	Values []string
}

// Record is a JSON object.
type Record struct {
	Doc    string
	Fields Map[Field]
}

// Union is one of several records. The object's "type" is the Tag of its variant.
type Union struct {
	Doc      string
	Variants Map[Record]
}

// Call is a request to the library.
type Call struct {
	Doc      string
	Args     Map[Field]
	Returns  *Field
	Progress bool // the call can report a transfer's progress
	Internal bool // an SDK does not offer the call to applications
}

// Field is a record's field, an argument or a result.
type Field struct {
	// Type is string, bool, int, float, bytes, time, duration, json, or the name of an enum, a
	// record, a union or a variant.
	Type      string
	List      bool
	Nullable  bool // "?": left out means no value
	Defaulted bool // "=": left out means false, zero or empty
	Doc       string
}

// Required reports whether the field is always present.
func (f Field) Required() bool { return !f.Nullable && !f.Defaulted }

// UnmarshalText reads a field such as "string[]?; Its meaning."
func (f *Field) UnmarshalText(text []byte) error {
	f.Type, f.Doc, _ = strings.Cut(string(text), "; ")
	f.Type, f.Nullable = strings.CutSuffix(f.Type, "?")
	f.Type, f.Defaulted = strings.CutSuffix(f.Type, "=")
	f.Type, f.List = strings.CutSuffix(f.Type, "[]")
	return nil
}

// Map is a YAML mapping in the file's order.
type Map[T any] []Entry[T]

// Entry is one key of a Map.
type Entry[T any] struct {
	Name  string
	Value T
}

// UnmarshalYAML reads a mapping.
func (m *Map[T]) UnmarshalYAML(node *yaml.Node) error {
	for i := 0; i+1 < len(node.Content); i += 2 {
		entry := Entry[T]{Name: node.Content[i].Value}
		if err := node.Content[i+1].Decode(&entry.Value); err != nil {
			return fmt.Errorf("%s: %w", entry.Name, err)
		}
		*m = append(*m, entry)
	}
	return nil
}

// Get returns the value of a key.
func (m Map[T]) Get(name string) (value T, ok bool) {
	for _, entry := range m {
		if entry.Name == name {
			return entry.Value, true
		}
	}
	return value, false
}

// Tag names a variant in JSON: "text" for TextContent, "stateChanged" for StateChanged.
func Tag(union, variant string) string {
	return strings.ToLower(variant[:1]) + strings.TrimSuffix(variant[1:], union)
}

// Load parses the schema.
func Load() (*Schema, error) {
	s := &Schema{}
	if err := yaml.Unmarshal(source, s); err != nil {
		return nil, fmt.Errorf("read schema.yaml: %w", err)
	}
	return s, nil
}
