package change

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/internal/strictjson"
)

// shape describes one object of a change.
type shape struct {
	fields map[string]valueType
	// main are the fields that carry the change. Without any, an unknown field is taken for a misspelling.
	main []string
	// misplaced are parts of a message that readers would ignore here.
	misplaced []string
}

type valueType string

const (
	aString  valueType = "a string"
	anObject valueType = "an object"
	seconds  valueType = "a whole number of seconds, from 0 to 4294967295"
)

// shapes are by path.
var shapes = map[string]shape{
	"edit": {
		fields: map[string]valueType{"text": aString, "custom": anObject}, main: []string{"text", "custom"},
		misplaced: []string{"type", "data", "caption", "media", "location", "contact"},
	},
	"edit.custom": {fields: map[string]valueType{"type": aString, "data": anObject, "text": aString}, main: []string{"data"}},
	"reaction":    {fields: map[string]valueType{"emoji": aString}, main: []string{"emoji"}},
	"timer":       {fields: map[string]valueType{"seconds": seconds}, main: []string{"seconds"}},
}

// otherContent cannot stand beside a change.
var otherContent = []string{"text", "media", "location", "contact", "custom"}

// checkFields checks the change with a name in a payload's top object.
func checkFields(name string, top object) error {
	if forms[name] == "" || !strictjson.IsObject(top[name]) {
		return fmt.Errorf("%s: must be written as in %s", name, forms[strings.ToLower(name)])
	}
	for _, other := range top.given() {
		if isContent := forms[other] != "" || slices.Contains(otherContent, other); isContent && other != name {
			return fmt.Errorf("%s: cannot be combined with %s; a payload has one change, such as %s", other, name, forms[name])
		}
	}
	if name == "edit" && strictjson.IsObject(top["data"]) {
		return errors.New("data: would be ignored; use edit.custom.data")
	}
	return checkObject(name, top[name])
}

func checkObject(path string, value json.RawMessage) error {
	s, described := shapes[path]
	if !described {
		return nil
	}
	var o object
	if err := json.Unmarshal(value, &o); err != nil {
		return fmt.Errorf("%s: must be %s", path, anObject)
	}

	names := o.given()
	hasMain := slices.ContainsFunc(s.main, func(name string) bool { return slices.Contains(names, name) })
	for _, name := range names {
		field, want := path+"."+strictjson.Shown(name), s.fields[name]
		switch {
		case want == "" && s.fields[strings.ToLower(name)] != "":
			return fmt.Errorf("%s: must be written in lower case", field)
		case want == "" && (!hasMain || slices.Contains(s.misplaced, name)):
			return fmt.Errorf("%s: would be ignored; use %s.%s", field, path, strings.Join(s.main, " or "+path+"."))
		case !want.admits(o[name]):
			return fmt.Errorf("%s: must be %s", field, want)
		}
		if err := checkObject(field, o[name]); err != nil {
			return err
		}
	}
	return nil
}

// admits is true for any value of an unknown field.
func (t valueType) admits(value json.RawMessage) bool {
	switch t {
	case aString:
		return value[0] == '"'
	case anObject:
		return strictjson.IsObject(value)
	case seconds:
		return Read(fmt.Appendf(nil, `{"timer":{"seconds":%s}}`, value)) != nil
	}
	return true
}
