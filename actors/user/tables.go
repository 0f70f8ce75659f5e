package user

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// table declares a kind of row that a feature owns. The actor loads these rows
// and deletes them when their owner goes, so that none passes to the next owner
// of the name.
type table struct {
	kind mailbox.Kind
	// perDevice rows have keys that begin with devicePrefix, and go when that device
	// is unlinked. All rows go when the account is deleted.
	perDevice bool
	// onDemand tables can be large, so activation does not read them; see prepareTables.
	onDemand bool
	// severalDevices tables are empty unless the user has had two devices, which saves a read.
	severalDevices bool
	// explicit onDemand tables are read whole only by a handler's reads.
	explicit bool
	// inUse, if set, reports whether the table may have rows, which saves a read.
	inUse func(*storepb.AccountRow) bool
}

// tables holds the rows of all features: encoded values by kind and key. It is
// nil for a user without such rows.
type tables map[mailbox.Kind]map[string][]byte

func devicePrefix(device uint32) string { return string(mailbox.U32(device)) }

// row returns the encoded value of a feature's row.
func (s *State) row(kind mailbox.Kind, key string) (value []byte, ok bool) {
	invariant.Check(s.hasRead(kind, key), "user: a row of kind %q was not read", rune(kind))
	value, ok = s.tables[kind][key]
	return value, ok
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

func (s *State) rowCount(kind mailbox.Kind) int { return len(s.wholeTable(kind)) }

// rowKeys returns the sorted keys of a feature's rows.
func (s *State) rowKeys(kind mailbox.Kind) []string {
	return slices.Sorted(maps.Keys(s.wholeTable(kind)))
}

func (s *State) cacheRow(kind mailbox.Kind, key string, value []byte) {
	if s.tables == nil {
		s.tables = tables{}
	}
	if s.tables[kind] == nil {
		s.tables[kind] = map[string][]byte{}
	}
	s.tables[kind][key] = value
}

func (s *State) loadTables(l *loader) {
	for _, tb := range s.kind.tables {
		if tb.severalDevices && s.account.GetLastDevice() < 2 || tb.inUse != nil && !tb.inUse(s.account) {
			continue
		}
		if tb.onDemand {
			s.probeTable(l, tb.kind)
			continue
		}
		l.each(tb.kind, nil, func(key, value []byte) error {
			s.cacheRow(tb.kind, string(key), bytes.Clone(value))
			return nil
		})
	}
}

// setRow writes a feature's row.
func (t *stepper) setRow(kind mailbox.Kind, key string, value proto.Message) {
	declared := slices.ContainsFunc(t.kind.tables, func(tb table) bool { return tb.kind == kind })
	invariant.Check(declared, "user: no feature declares row kind %q", rune(kind))
	t.noteKey(kind, key)
	t.cacheRow(kind, key, t.writeRow(kind, []byte(key), value))
}

// deleteRow deletes a feature's row.
func (t *stepper) deleteRow(kind mailbox.Kind, key string) {
	t.writeRow(kind, []byte(key), nil)
	t.noteKey(kind, key)
	delete(t.tables[kind], key)
	if len(t.tables[kind]) == 0 {
		delete(t.tables, kind)
	}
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
