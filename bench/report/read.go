package report

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
)

// Parse reads the JSON of a result, of this release or an earlier one.
func Parse(data []byte) (*Result, error) {
	r := new(Result)
	var fields map[string]any
	if err := json.Unmarshal(data, r); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(data, &fields); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !fieldByJSONName(reflect.ValueOf(*r), name).IsValid() {
			r.keepRetired(name, fields[name])
		}
	}
	return r, nil
}

// keepRetired adds all numbers in a JSON field to r.retired. It is for fields that only earlier releases write.
func (r *Result) keepRetired(path string, value any) {
	switch value := value.(type) {
	case float64:
		r.retired = append(r.retired, Figure{Name: path, Value: value})
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			r.keepRetired(path+"."+name, value[name])
		}
	case []any:
		for i, item := range value {
			r.keepRetired(path+"."+strconv.Itoa(i), item)
		}
	}
}
