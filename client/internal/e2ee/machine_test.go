package e2ee

import (
	"reflect"
	"testing"
	"time"
)

// A part that newMachine fails to pass to another would be missed only on the path that uses it.
func TestEachPartHasThoseThatItUses(t *testing.T) {
	m := reflect.ValueOf(newMachine(Address{"alice", 1}, time.Now)).Elem()
	for part, value := range m.Fields() {
		if value.Kind() != reflect.Struct {
			continue
		}
		for field, got := range value.Fields() {
			if want := m.FieldByName(field.Name); want.IsValid() && !got.Equal(want.Addr()) {
				t.Errorf("newMachine does not set %s.%s", part.Name, field.Name)
			}
		}
	}
}
