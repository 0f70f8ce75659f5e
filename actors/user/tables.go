package user

import (
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// tableSpec declares a kind of row that a feature owns. The actor deletes these rows when their
// owner goes, so that none passes to the next owner of the name.
type tableSpec struct {
	kind mailbox.Kind
	// perDevice rows have keys that begin with devicePrefix, and go when that device
	// is unlinked. All rows go when the account is deleted.
	perDevice bool
	// inUse, if set, reports whether the table may have rows. Otherwise the header says so.
	inUse func(*storepb.AccountRow) bool
}

func devicePrefix(device uint32) string { return string(mailbox.U32(device)) }

// table is one user's rows of a kind, whose values are the protobuf message T. It reads from the
// store what memory lacks; see "Reading rows" in the package comment.
type table[T any] struct {
	u    *State
	kind mailbox.Kind
}

func (t table[T]) has(key string) bool {
	_, ok := t.u.rows.get(t.kind, key)
	return ok
}

// get returns a copy of a row, or nil.
func (t table[T]) get(key string) *T {
	if !t.has(key) {
		return nil
	}
	return t.getOrEmpty(key)
}

func (t table[T]) getOrEmpty(key string) *T {
	data, _ := t.u.rows.get(t.kind, key)
	value := new(T)
	err := any(value).(interface{ UnmarshalVT(data []byte) error }).UnmarshalVT(data)
	invariant.Check(err == nil, "user: row of kind %q: %v", rune(t.kind), err)
	return value
}

// count reads the whole table.
func (t table[T]) count() int { return len(t.u.rows.all(t.kind)) }

// keys reads the whole table, and returns its keys in order.
func (t table[T]) keys() []string { return slices.Sorted(maps.Keys(t.u.rows.all(t.kind))) }

func (t table[T]) set(key string, value *T) {
	invariant.Check(t.u.kind.declares(t.kind), "user: no feature declares row kind %q", rune(t.kind))
	t.u.header.noteRow(t.kind)
	t.u.rows.markKnown(t.kind, key)
	t.u.rows.keep(t.kind, key, t.u.writeRow(t.kind, []byte(key), any(value).(proto.Message)))
}

func (t table[T]) delete(key string) {
	t.u.writeRow(t.kind, []byte(key), nil)
	t.u.rows.remove(t.kind, key)
}

func (t table[T]) deleteAll(prefix string) {
	for _, key := range t.keys() {
		if strings.HasPrefix(key, prefix) {
			t.delete(key)
		}
	}
}

// deleteDeviceRows deletes what features keep for one device.
func (u *State) deleteDeviceRows(device uint32) {
	for _, tb := range u.kind.tables {
		if tb.perDevice {
			table[any]{u, tb.kind}.deleteAll(devicePrefix(device))
		}
	}
}

// deleteAccountRows deletes everything that features keep.
func (u *State) deleteAccountRows() {
	for _, deleted := range u.kind.deleted {
		deleted(u)
	}
	for _, tb := range u.kind.tables {
		table[any]{u, tb.kind}.deleteAll("")
	}
}
