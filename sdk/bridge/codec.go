package bridge

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/sdk/schema"
)

// codec converts one Go type to and from the JSON of one type of the schema.
type codec struct {
	encode func(b []byte, v reflect.Value) []byte
	decode func(j any, into reflect.Value) error // j is what encoding/json has parsed
}

// compiler makes codecs. It panics where the schema and a Go type differ, which every test would show.
type compiler struct{ *schema.Schema }

func (c compiler) field(f schema.Field, t reflect.Type) *codec {
	if !f.List {
		return c.named(f.Type, t)
	}
	element := c.named(f.Type, t.Elem())
	return &codec{
		encode: func(b []byte, v reflect.Value) []byte {
			b = append(b, '[')
			for i := range v.Len() {
				b = element.encode(separate(b), v.Index(i))
			}
			return append(b, ']')
		},
		decode: func(j any, v reflect.Value) error {
			list, err := expect[[]any](j, "a list")
			v.Set(reflect.MakeSlice(t, len(list), len(list)))
			for i, item := range list {
				if err := element.decode(item, v.Index(i)); err != nil {
					return fmt.Errorf("item %d: %w", i, err)
				}
			}
			return err
		},
	}
}

// separate adds a comma, unless a list or an object has just begun.
func separate(b []byte) []byte {
	if last := b[len(b)-1]; last == '[' || last == '{' {
		return b
	}
	return append(b, ',')
}

func (c compiler) named(name string, t reflect.Type) *codec {
	for _, f := range views {
		if view := reflect.ValueOf(f); view.Type().In(0) == t {
			inner := c.named(name, view.Type().Out(0))
			return &codec{encode: func(b []byte, v reflect.Value) []byte { return inner.encode(b, view.Call([]reflect.Value{v})[0]) }}
		}
	}
	if t.Kind() == reflect.Pointer {
		inner := c.named(name, t.Elem())
		return &codec{
			encode: func(b []byte, v reflect.Value) []byte { return inner.encode(b, v.Elem()) },
			decode: func(j any, v reflect.Value) error {
				v.Set(reflect.New(t.Elem()))
				return inner.decode(j, v.Elem())
			},
		}
	}
	if e, ok := c.Enums.Get(name); ok {
		return enum(e.Values, enums[name], t)
	}
	if r, ok := c.Types.Get(name); ok {
		return c.record("{", r.Fields, t)
	}
	for _, u := range c.Unions {
		if u.Name == name {
			return c.union(u)
		}
		if r, ok := u.Value.Variants.Get(name); ok {
			return c.record(fmt.Sprintf(`{"type":%q`, schema.Tag(u.Name, name)), r.Fields, t)
		}
	}
	s := scalar(name, t)
	invariant.Check(s != nil, "the schema's %s does not fit %v", name, t)
	return s
}

func enum(names []string, values []any, t reflect.Type) *codec {
	invariant.Check(len(names) == len(values) && reflect.TypeOf(values[0]) == t, "the schema's %v do not fit %v", names, t)
	return &codec{
		encode: func(b []byte, v reflect.Value) []byte {
			if i := slices.Index(values, v.Interface()); i >= 0 {
				return appendString(b, names[i])
			}
			return appendString(b, "unknown")
		},
		decode: func(j any, v reflect.Value) error {
			i, err := oneOf(j, names)
			if err == nil {
				v.Set(reflect.ValueOf(values[i]))
			}
			return err
		},
	}
}

func oneOf(j any, names []string) (int, error) {
	name, _ := j.(string)
	if i := slices.Index(names, name); i >= 0 {
		return i, nil
	}
	return 0, errors.New("must be one of " + strings.Join(names, ", "))
}

func (c compiler) record(start string, fields schema.Map[schema.Field], t reflect.Type) *codec {
	paths := make([][]int, len(fields))
	for i, f := range fields {
		paths[i] = goField(t, f.Name)
	}
	return c.object(start, fields, t, paths)
}

// goField returns the index of the struct's field that has the name in any case, or one of its goNames.
func goField(t reflect.Type, name string) []int {
	for _, want := range append([]string{name}, goNames[name]...) {
		if f, ok := t.FieldByNameFunc(func(have string) bool { return strings.EqualFold(have, want) }); ok {
			return f.Index
		}
	}
	invariant.Check(false, "%v has no field %s", t, name)
	return nil
}

// object is the codec of a struct that has each field at its path.
func (c compiler) object(start string, fields schema.Map[schema.Field], t reflect.Type, paths [][]int) *codec {
	codecs, keys := make([]*codec, len(fields)), make([]string, len(fields))
	for i, f := range fields {
		codecs[i], keys[i] = c.field(f.Value, t.FieldByIndex(paths[i]).Type), `"`+f.Name+`":`
	}
	return &codec{
		encode: func(b []byte, v reflect.Value) []byte {
			b = append(b, start...)
			for i, f := range fields {
				if value := v.FieldByIndex(paths[i]); f.Value.Required() || !value.IsZero() {
					b = codecs[i].encode(append(separate(b), keys[i]...), value)
				}
			}
			return append(b, '}')
		},
		decode: func(j any, v reflect.Value) error {
			object, err := objectOf(j)
			if err != nil {
				return err
			}
			for name := range object {
				if _, ok := fields.Get(name); !ok {
					return fmt.Errorf("%.40q is not a known field", name)
				}
			}
			for i, f := range fields {
				if value := object[f.Name]; value != nil {
					err = codecs[i].decode(value, v.FieldByIndex(paths[i]))
				} else if f.Value.Required() {
					err = errors.New("is missing")
				}
				if err != nil {
					return fmt.Errorf("%s: %w", f.Name, err)
				}
			}
			return nil
		},
	}
}

// union is the codec of an interface.
func (c compiler) union(u schema.Entry[schema.Union]) *codec {
	var tags []string
	var types []reflect.Type
	var codecs []*codec
	for _, v := range u.Value.Variants {
		t := reflect.TypeOf(variants[v.Name])
		tags, types, codecs = append(tags, schema.Tag(u.Name, v.Name)), append(types, t), append(codecs, c.named(v.Name, t))
	}
	return &codec{
		encode: func(b []byte, v reflect.Value) []byte {
			return codecs[slices.Index(types, v.Elem().Type())].encode(b, v.Elem())
		},
		decode: func(j any, v reflect.Value) error {
			if text, ok := j.(string); ok {
				j = map[string]any{"type": "text", "text": text}
			}
			object, err := expect[map[string]any](j, "a string or a JSON object")
			if err != nil {
				return err
			}
			i, err := oneOf(object["type"], tags)
			if err != nil {
				return fmt.Errorf("type: %w", err)
			}
			delete(object, "type")
			value := reflect.New(types[i]).Elem()
			err = codecs[i].decode(object, value)
			v.Set(value)
			return err
		},
	}
}
