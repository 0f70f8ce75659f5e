package report

import (
	"reflect"
	"testing"
)

// fill sets every float that a value holds or points to.
func fill(v reflect.Value) {
	switch kind := v.Kind(); {
	case !v.CanSet(), v.Type() == reflect.TypeFor[*Result](): // a result can hold another
	case kind == reflect.Float64:
		v.SetFloat(1)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	}
}

// A new figure must not reach the page under its JSON name.
func TestEveryFigureHasALabel(t *testing.T) {
	var r Result
	fill(reflect.ValueOf(&r).Elem())
	all := Figures(&r)
	if len(all) < len(labels) {
		t.Fatalf("only %d figures", len(all))
	}
	for _, f := range all {
		if f.Label() == f.Name {
			t.Errorf("%s has no label", f.Name)
		}
	}
}
