package user

import (
	"slices"
	"testing"

	"github.com/rookery-im/rookery/persistence/mailbox"
)

// Whoever adds a table decides what an export shows of it.
func TestEveryTableIsExported(t *testing.T) {
	known := []mailbox.Kind{
		membershipRow,                                      // the groups describe themselves
		skippedRow, lookupRow, strangersRow, hiddenKeysRow, // counters and digests
		prekeyIndexRow, // it tells who has asked for keys
	}
	for _, table := range exportedTables(0) {
		known = append(known, table.kind)
	}
	for _, table := range newKind(Settings{}, features()).tables {
		if !slices.Contains(known, table.kind) {
			t.Errorf("exportedTables lacks the rows of kind %q", rune(table.kind))
		}
	}
}
