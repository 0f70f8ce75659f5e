// Package table holds the rows that features keep for one user.
//
// A step reads a row when it needs it: from memory, or else from the store. A row that was read,
// written or deleted stays in memory and is never read again, because the store may lag behind this
// activation's writes. So nothing declares its reads.
//
// A read returns no error. If it fails, the step goes on as if there were no such row, and the
// user's actor returns [Cache.Err] in place of all mutations and effects.
package table

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Spec declares a kind of row that a feature owns. The actor deletes these rows when their
// owner goes, so that none passes to the next owner of the name.
type Spec struct {
	Kind mailbox.Kind
	// PerDevice rows have keys that begin with DeviceKey, and go when that device
	// is unlinked. All rows go when the account is deleted.
	PerDevice bool
	// InUse, if set, reports whether the table may have rows. Otherwise the mailbox's header says so.
	InUse func(*storepb.AccountRow) bool
}

// DeviceKey begins the keys of a device's rows.
func DeviceKey(device uint32) string { return string(mailbox.U32(device)) }

// Of is one user's rows of a kind, whose values are the protobuf message T.
type Of[T any] struct {
	cache *Cache // not an interface, which would move the keys of a message's reads to the heap
	kind  mailbox.Kind
}

// New returns a table. It reads and allocates nothing.
func New[T any](cache *Cache, kind mailbox.Kind) Of[T] { return Of[T]{cache, kind} }

// Has reports whether a row exists.
func (t Of[T]) Has(key string) bool {
	_, ok := t.cache.Get(t.kind, key)
	return ok
}

// Get returns a copy of a row, or nil.
func (t Of[T]) Get(key string) *T {
	if !t.Has(key) {
		return nil
	}
	return t.GetOrEmpty(key)
}

// GetOrEmpty returns a copy of a row, or an empty value.
func (t Of[T]) GetOrEmpty(key string) *T {
	value := new(T)
	t.Decode(key, any(value).(interface{ UnmarshalVT(data []byte) error }).UnmarshalVT)
	return value
}

// Decode is GetOrEmpty into a value of the caller, which can then stay on the stack.
func (t Of[T]) Decode(key string, unmarshal func(data []byte) error) {
	data, _ := t.cache.Get(t.kind, key)
	err := unmarshal(data)
	invariant.Check(err == nil, "user: row of kind %q: %v", rune(t.kind), err)
}

// Load reads the whole table in one scan, which is cheaper than a read for each of many keys.
func (t Of[T]) Load() { t.cache.All(t.kind) }

// Count reads the whole table.
func (t Of[T]) Count() int { return t.cache.All(t.kind).Len() }

// Keys reads the whole table, and returns its keys in order.
func (t Of[T]) Keys() []string { return slices.Sorted(t.cache.All(t.kind).Keys) }

// Set writes a row.
func (t Of[T]) Set(key string, value *T) {
	t.cache.markKnown(t.kind, key)
	t.cache.Keep(t.kind, key, t.cache.Writer.Put(t.kind, key, any(value).(proto.Message)))
}

// Delete deletes a row, without reading it.
func (t Of[T]) Delete(key string) {
	t.cache.Writer.Delete(t.kind, key)
	t.cache.remove(t.kind, key)
}

// DeleteAll reads the whole table, and deletes the rows whose keys begin with prefix.
func (t Of[T]) DeleteAll(prefix string) {
	for _, key := range t.Keys() {
		if strings.HasPrefix(key, prefix) {
			t.Delete(key)
		}
	}
}

// ReadStored decodes one row straight from the store, as a query must. It returns nil if there is none.
func ReadStored[T any, R interface {
	*T
	UnmarshalVT(data []byte) error
}](rows actor.Rows, kind mailbox.Kind, suffix []byte) (R, error) {
	data, ok, err := rows.Get(byte(kind), suffix)
	if !ok || err != nil {
		return nil, err
	}
	value := R(new(T))
	return value, value.UnmarshalVT(data)
}
