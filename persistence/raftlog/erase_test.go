package raftlog_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/rookery-im/rookery/persistence/raftlog"
	"github.com/rookery-im/rookery/persistence/raftlog/faultdisk"
)

// Nothing from before Rotate stays in any file: retained, free, prepared or reused. The
// lengths vary so that Rotate meets each state of the next segment. Group 2 has no quorum, and
// keeps its one entry without keeping the segments.
func TestErase(t *testing.T) {
	const marker = "planted-marker"
	for old := 100; old < 120; old += 2 {
		t.Run(fmt.Sprint(old, " entries"), func(t *testing.T) {
			d := faultdisk.New(1)
			cfg := raftlog.InLine(raftlog.Config{Disk: d, SegmentBytes: 16 << 10, RetainBytes: 32 << 10})
			l := mustOpen(t, cfg)
			last := uint64(0)
			write := func(n int, data string) {
				for range n {
					last++
					must(t, l.Append([]raftlog.Update{{Group: 1, HardState: hardState(1, 1, last), Entries: []*raftpb.Entry{entry(last, 1, data)}}}))
				}
				must(t, l.SaveCheckpoints([]raftlog.Checkpoint{{Group: 1, Index: last, Term: 1, ConfState: &raftpb.ConfState{Voters: []uint64{1, 2, 3}}}}))
			}
			holders := func() (names []string) {
				for _, name := range d.Names() {
					if bytes.Contains(d.Bytes(name), []byte(marker)) {
						names = append(names, name)
					}
				}
				return names
			}
			write(80, strings.Repeat(marker, 70))
			write(old-80, strings.Repeat(marker, 70))
			must(t, l.Append([]raftlog.Update{{Group: 2, HardState: hardState(1, 1, 0), Entries: []*raftpb.Entry{entry(1, 1, "uncommitted")}}}))
			if len(holders()) < 3 {
				t.Fatalf("the marker is only in %v", holders())
			}

			segment, err := l.Rotate(t.Context())
			must(t, err)
			write(3, "recent")
			must(t, l.Erase(segment))
			d.PowerCut(faultdisk.Keep(0))
			if left := holders(); len(left) > 0 {
				t.Errorf("the marker is still in %v", left)
			}
			l = mustOpen(t, cfg)
			if ents, err := l.RaftGroup(2).Entries(1, 2, noLimit); err != nil || string(ents[0].GetData()) != "uncommitted" {
				t.Errorf("the uncommitted entry: %v, %v", ents, err)
			}
			if _, err := l.RaftGroup(1).Entries(last-1, last+1, noLimit); err != nil {
				t.Errorf("entries since Rotate are not retained: %v", err)
			}
		})
	}
}
