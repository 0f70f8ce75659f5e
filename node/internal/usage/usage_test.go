package usage

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// shardWith returns a shard whose actors each have an account and the given number of entries.
// The shard fails after the given number of scans.
func shardWith(t *testing.T, entries map[string]int, scans int) map[uint32]Scan {
	space := mailbox.Space{Shard: 1}
	var keys [][]byte
	for actor, n := range entries {
		keys = append(keys, space.Key(actor, mailbox.Account), space.Key(actor, mailbox.Mailbox))
		for seq := range n {
			keys = append(keys, space.Key(actor, mailbox.Entry, mailbox.U64(uint64(seq))...))
		}
	}
	slices.SortFunc(keys, bytes.Compare)

	return map[uint32]Scan{1: func(_ context.Context, actor string, rest []byte, visit func(key, value []byte) bool) error {
		if scans--; scans < 0 {
			return context.DeadlineExceeded
		}
		from, _ := slices.BinarySearchFunc(keys, append(space.User(actor), rest...), bytes.Compare)
		for i := from; i < len(keys) && visit(keys[i], nil); i++ {
			if i-from >= limits.UsageStepRows {
				t.Fatal("one read occupies its worker for too many rows")
			}
		}
		return nil
	}}
}

// Counts are exact across the steps of a scan, and a group's log does not count as a mailbox.
func TestFindMailboxes(t *testing.T) {
	entries := map[string]int{"ann": 5000, "bob": 2001, "g_family": 9000, "b:g_family": 9000}
	for i := range 100 {
		entries[fmt.Sprintf("u%02d", i)] = i
	}
	drained := observe.Mailbox{User: "u00", Shard: 1, Bytes: 1 << 30}
	found, err := findMailboxes(t.Context(), shardWith(t, entries, 100), []observe.Mailbox{drained, {User: "bob", Shard: 1}, {User: "far", Shard: 2}})

	var got string
	for _, m := range found {
		got += fmt.Sprint(m.User, ":", m.Entries, " ")
	}
	if want := "ann:5000 bob:2001 u99:99 u98:98 u97:97 u96:96 u95:95 u94:94 u93:93 u92:92 "; got != want || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
}

// Even if a store is too large to scan in full, the mailboxes that look largest in its table indexes are counted.
func TestCandidatesComeFirst(t *testing.T) {
	shards := shardWith(t, map[string]int{"g_a": 9000, "zebedee": 3000}, 3)
	found, err := findMailboxes(t.Context(), shards, []observe.Mailbox{{User: "zebedee", Shard: 1}})
	if err == nil || len(found) != 1 || found[0].Entries != 3000 {
		t.Errorf("got %v, %v", found, err)
	}
}

// Each file is counted exactly once, including files in a second event loop's directories and files behind a symlink.
func TestMeasureDisk(t *testing.T) {
	const unit = 1 << 16
	data, elsewhere := t.TempDir(), t.TempDir()
	if err := os.Symlink(elsewhere, filepath.Join(data, "log-1")); err != nil {
		t.Fatal(err)
	}
	for name, units := range map[string]int{
		"log/1.seg": 5, "log-1/1.seg": 6, "store/1.sst": 4, "store-1/1.sst": 4, "store/1.mem": 3, "media/ab/file": 7, "media/uploads/part": 4, "view": 1,
	} {
		path := filepath.Join(data, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, bytes.Repeat([]byte{1}, units*unit), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	m := &Meter{Data: data, Media: filepath.Join(data, "media"), MediaBytes: func() int64 { return 7 * unit }}
	var got string
	for _, k := range m.measureDisk(map[string]int64{"history": 3, mailboxes: 1}).Kinds {
		got += fmt.Sprint(k.Kind, ":", k.Bytes/unit, " ")
	}
	if want := "raft log:11 media files:7 history:6 unfinished uploads:4 store buffers:3 mailboxes:2 other:1 "; got != want {
		t.Errorf("got %s", got)
	}
}
