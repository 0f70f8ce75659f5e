package raftlog_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/rookery-im/rookery/persistence/raftlog"
	"github.com/rookery-im/rookery/persistence/raftlog/faultdisk"
)

// A follower that was offline for a while is served entries from before the checkpoint, up to the
// retention limit, also after a restart. A group with no other replica retains nothing.
func TestEntriesAreRetained(t *testing.T) {
	const segment, retained = 16 << 10, 64 << 10
	for _, c := range []struct {
		name        string
		voters      []uint64
		bound       int
		most, least int // segments
	}{
		{"three replicas", []uint64{1, 2, 3}, retained, 6, 4},
		{"one replica", []uint64{1}, retained, 2, 1},
		{"no bound", []uint64{1, 2, 3}, -1, 2, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := faultdisk.New(1)
			cfg := raftlog.InLine(raftlog.Config{Disk: d, SegmentBytes: segment, RetainBytes: c.bound})
			l := mustOpen(t, cfg)
			data := strings.Repeat("x", 1000)
			conf := &raftpb.ConfState{Voters: c.voters}
			last := uint64(0)
			for range 20 {
				for range 10 {
					last++
					must(t, l.Append([]raftlog.Update{{Group: 1, HardState: hardState(1, 1, last), Entries: []*raftpb.Entry{entry(last, 1, data)}}}))
				}
				must(t, l.SaveCheckpoints([]raftlog.Checkpoint{{Group: 1, Index: last, Term: 1, ConfState: conf}}))
			}
			if n := l.Stats().Segments; n > c.most || n < c.least {
				t.Errorf("%d segments, want %d to %d", n, c.least, c.most)
			}
			before, err := l.RaftGroup(1).FirstIndex()
			must(t, err)
			for range 2 {
				first, err := l.RaftGroup(1).FirstIndex()
				must(t, err)
				if kept := int(last + 1 - first); c.least > 1 && (kept < 30 || first != before) || c.least == 1 && kept > 16 {
					t.Errorf("first entry %d of %d", first, last)
				}
				if _, err := l.RaftGroup(1).Entries(first-1, last+1, noLimit); !errors.Is(err, raft.ErrCompacted) {
					t.Errorf("entry %d: %v", first-1, err)
				}
				if first <= last {
					ents, err := l.RaftGroup(1).Entries(first, last+1, noLimit)
					if must(t, err); len(ents) != int(last-first+1) {
						t.Errorf("%d entries from %d on", len(ents), first)
					}
					if term, err := l.RaftGroup(1).Term(first - 1); term != 1 || err != nil {
						t.Errorf("term before the first: %d, %v", term, err)
					}
				}
				must(t, l.Close())
				l = mustOpen(t, cfg)
			}
			must(t, l.Close())
		})
	}
}

// If retained entries cannot be read, followers get a snapshot and nothing else fails. The
// next checkpoint, or Close, drops the segment, which would otherwise fail the next Open.
func TestRetainedCannotBeRead(t *testing.T) {
	for _, more := range []int{0, 1} {
		retainedCannotBeRead(t, more)
	}
}

func retainedCannotBeRead(t *testing.T, more int) {
	t.Helper()
	d := faultdisk.New(1)
	cfg := raftlog.InLine(raftlog.Config{Disk: d, SegmentBytes: 16 << 10, RetainBytes: 64 << 10})
	l := mustOpen(t, cfg)
	last := uint64(0)
	write := func(n int) {
		for range n {
			last++
			must(t, l.Append([]raftlog.Update{{Group: 1, HardState: hardState(1, 1, last), Entries: []*raftpb.Entry{entry(last, 1, strings.Repeat("x", 1000))}}}))
		}
		must(t, l.SaveCheckpoints([]raftlog.Checkpoint{{Group: 1, Index: last, Term: 1, ConfState: &raftpb.ConfState{Voters: []uint64{1, 2, 3}}}}))
	}
	for range 10 {
		write(10)
	}
	first, err := l.RaftGroup(1).FirstIndex()
	must(t, err)
	names, err := d.List()
	must(t, err)
	slices.Sort(names)
	oldest := names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".seg") })]
	for i := 600; i < 16<<10; i += 512 {
		d.Bytes(oldest)[i]++
	}
	if _, err := l.RaftGroup(1).Entries(first, last+1, noLimit); !errors.Is(err, raft.ErrCompacted) {
		t.Fatal(err)
	}
	now, err := l.RaftGroup(1).FirstIndex()
	if must(t, err); now <= first || now > last-20 {
		t.Errorf("the first entry is %d, and was %d of %d", now, first, last)
	}
	ents, err := l.RaftGroup(1).Entries(now, last+1, noLimit)
	if must(t, err); len(ents) != int(last+1-now) {
		t.Errorf("%d entries from %d on", len(ents), now)
	}
	if more > 0 {
		write(more)
	}
	must(t, l.Close())
	must(t, mustOpen(t, cfg).Close())
}

// A removed replica leaves only its tombstone. The group's next replica starts without its votes.
func TestGroupIsReset(t *testing.T) {
	cfg := raftlog.Config{Dir: t.TempDir(), SegmentBytes: 64 << 10}
	l := mustOpen(t, cfg)
	must(t, l.Append([]raftlog.Update{{Group: 3, HardState: hardState(7, 5, 9), Entries: entries(3, 1, 9, 7)}}))
	must(t, l.SaveCheckpoints([]raftlog.Checkpoint{{Group: 3, Index: 6, Term: 7, ConfState: &raftpb.ConfState{Voters: []uint64{5}}}}))
	if err := l.SaveCheckpoints([]raftlog.Checkpoint{{Group: 3, Data: []byte("gone")}}); err == nil {
		t.Error("a checkpoint went back without a reset")
	}
	must(t, l.SaveCheckpoints([]raftlog.Checkpoint{{Group: 3, Data: []byte("gone"), Reset: true}}))
	for range 2 {
		c, ok := l.Checkpoint(3)
		if !ok || c.Index != 0 || c.Reset || string(c.Data) != "gone" || len(c.ConfState.GetVoters()) != 0 {
			t.Errorf("checkpoint %+v, %v", c, ok)
		}
		if hs, _, _ := l.RaftGroup(3).InitialState(); hs != nil {
			t.Errorf("hard state %v", hs)
		}
		if last, _ := l.RaftGroup(3).LastIndex(); last != 0 || !slices.Equal(l.Groups(), []uint32{3}) {
			t.Errorf("last %d, groups %d", last, l.Groups())
		}
		must(t, l.Close())
		l = mustOpen(t, cfg)
	}
	must(t, l.SaveCheckpoints([]raftlog.Checkpoint{{Group: 3, Index: 4, Term: 2, ConfState: &raftpb.ConfState{Voters: []uint64{8}}}}))
	if hs, _, _ := l.RaftGroup(3).InitialState(); hs.GetTerm() != 2 || hs.GetVote() != 0 || hs.GetCommit() != 4 {
		t.Errorf("hard state %v", hs)
	}
	must(t, l.Close())
}

// afterSync is a disk that runs a hook after a file's sync.
type afterSync struct {
	raftlog.Disk
	then func()
}

func (d *afterSync) Create(name string, size int64) (raftlog.File, error) {
	f, err := d.Disk.Create(name, size)
	return &syncedFile{f, d}, err
}

func (d *afterSync) Open(name string) (raftlog.File, error) {
	f, err := d.Disk.Open(name)
	return &syncedFile{f, d}, err
}

type syncedFile struct {
	raftlog.File
	disk *afterSync
}

func (f *syncedFile) Sync() error {
	err := f.File.Sync()
	if then := f.disk.then; then != nil {
		f.disk.then = nil
		then()
	}
	return err
}

// Entries that are replaced while a checkpoint is being synced must be kept until their
// replacements are durable. Otherwise a power cut would lose both.
func TestReplacedEntriesAreKept(t *testing.T) {
	fault := faultdisk.New(1)
	d := &afterSync{Disk: fault}
	cfg := raftlog.InLine(raftlog.Config{Disk: d, SegmentBytes: 4 << 10, RetainBytes: -1})
	l := mustOpen(t, cfg)
	must(t, l.Append([]raftlog.Update{{Group: 1, HardState: hardState(1, 1, 0), Entries: entries(1, 1, 3, 1)}}))
	last := uint64(0)
	for l.Stats().Segments < 4 {
		last++
		must(t, l.Append([]raftlog.Update{{Group: 2, HardState: hardState(1, 1, last), Entries: entries(2, last, last, 1)}}))
	}
	must(t, l.Sync())
	d.then = func() {
		must(t, l.Append([]raftlog.Update{{Group: 1, HardState: hardState(2, 1, 0), Entries: entries(1, 1, 1, 2)}}))
	}
	must(t, l.SaveCheckpoints([]raftlog.Checkpoint{{Group: 2, Index: last, Term: 1}}))
	fault.PowerCut(faultdisk.Nothing)
	l = mustOpen(t, cfg)
	wantEntries(t, l.RaftGroup(1), entries(1, 1, 3, 1))
	must(t, l.Close())
}
