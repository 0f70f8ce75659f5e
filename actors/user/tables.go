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
	// inUse, if set, reports whether the table may have rows. That saves a read at activation.
	inUse func(*storepb.AccountRow) bool
}

func devicePrefix(device uint32) string { return string(mailbox.U32(device)) }

// row returns the encoded value of a feature's row.
func (s *State) row(kind mailbox.Kind, key string) (value []byte, ok bool) {
	return s.rows.get(kind, key)
}

// decodeRow returns the value of a feature's row, which is empty if there is no row.
func decodeRow[T any, R interface {
	*T
	UnmarshalVT(data []byte) error
}](s *State, kind mailbox.Kind, key string) R {
	data, _ := s.row(kind, key)
	value := R(new(T))
	err := value.UnmarshalVT(data)
	invariant.Check(err == nil, "user: row of kind %q: %v", rune(kind), err)
	return value
}

func (s *State) rowCount(kind mailbox.Kind) int { return len(s.rows.all(kind)) }

// rowKeys returns the sorted keys of a feature's rows.
func (s *State) rowKeys(kind mailbox.Kind) []string {
	return slices.Sorted(maps.Keys(s.rows.all(kind)))
}

// setRow writes a feature's row.
func (t *stepper) setRow(kind mailbox.Kind, key string, value proto.Message) {
	declared := slices.ContainsFunc(t.kind.tables, func(tb tableSpec) bool { return tb.kind == kind })
	invariant.Check(declared, "user: no feature declares row kind %q", rune(kind))
	t.rows.markKnown(kind, key)
	t.rows.keep(kind, key, t.writeRow(kind, []byte(key), value))
}

// deleteRow deletes a feature's row.
func (t *stepper) deleteRow(kind mailbox.Kind, key string) {
	t.writeRow(kind, []byte(key), nil)
	t.rows.remove(kind, key)
}

// deleteDeviceRows deletes what features keep for one device.
func (t *stepper) deleteDeviceRows(device uint32) {
	for _, tb := range t.kind.tables {
		if tb.perDevice {
			t.deleteRows(tb.kind, devicePrefix(device))
		}
	}
}

// deleteAccountRows deletes everything that features keep.
func (t *stepper) deleteAccountRows() {
	for _, deleted := range t.kind.deleted {
		deleted(t)
	}
	for _, tb := range t.kind.tables {
		t.deleteRows(tb.kind, "")
	}
}

func (t *stepper) deleteRows(kind mailbox.Kind, prefix string) {
	for _, key := range t.rowKeys(kind) {
		if strings.HasPrefix(key, prefix) {
			t.deleteRow(kind, key)
		}
	}
}
