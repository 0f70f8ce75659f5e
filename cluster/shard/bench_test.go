package shard

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/persistence/raftlog"
)

// The cost of one entry on the loop, with a varying number of groups sharing a sync, on the real
// log. The machines apply nothing.
func BenchmarkRound(b *testing.B) {
	for name, groups := range map[string]uint32{"1 group": 1, "64 groups": 64} {
		b.Run(name, func(b *testing.B) {
			log, err := raftlog.Open(raftlog.Config{Dir: b.TempDir()})
			if err != nil {
				b.Fatal(err)
			}
			defer log.Close()
			machines := map[uint32]Machine{}
			for id := range groups {
				machines[id] = idle{}
			}
			set, err := New(Config{Log: SegmentLog{log}, Store: newMemStore(&trace{}), InitialGroups: slices.Collect(maps.Keys(machines)), Machine: among(machines),
				Post: func(func()) bool { return false }})
			if err != nil {
				b.Fatal(err)
			}
			defer set.Close()
			if err := set.Round(); err != nil {
				b.Fatal(err)
			}
			data := make([]byte, 200)
			b.ReportAllocs()
			for b.Loop() {
				for _, g := range set.order {
					if err := g.Propose(1, data); err != nil {
						b.Fatal(err)
					}
				}
				for !set.Idle() {
					if err := set.Round(); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(groups), "ns/entry")
		})
	}
}

type idle struct{}

func (idle) Apply(uint64, uint64, []byte) error { return nil }
func (idle) Lead(uint64)                        {}
func (idle) Follow()                            {}
func (idle) Committed(uint64)                   {}
func (idle) Dropped(uint64)                     {}
func (idle) Confirmed(uint64)                   {}

// The cost of three idle nodes with 256 groups: one tick of all of them, with heartbeats and
// responses encoded, delivered and decoded. At ten ticks a second, 10 ms is a tenth of a core.
func BenchmarkIdleTick(b *testing.B) {
	const groups = 256
	type body struct {
		from, to string
		body     []byte
	}
	var queue []body
	names := []string{"a", "b", "c"}
	sets, batchers := map[string]*Set{}, map[string]*Batcher{}
	for i, name := range names {
		c := newClock()
		batchers[name] = NewBatcher(7, 8, func(node string, b []byte) { queue = append(queue, body{name, node, b[1:]}) })
		var found []uint32
		for id := range uint32(groups) {
			found = append(found, id)
		}
		set, err := New(Config{
			Log: newMemLog(&trace{}, c), Store: newMemStore(&trace{}), Node: name, InitialGroups: found, Machine: always(idle{}), Now: c.Now,
			Post: func(func()) bool { return false }, SyncWait: time.Hour, Send: batchers[name].Add,
			Bootstrap: func(uint32) (InitialConfig, error) {
				return InitialConfig{uint64(i + 1), map[uint64]string{1: "a", 2: "b", 3: "c"}}, nil
			},
		})
		if err != nil {
			b.Fatal(err)
		}
		defer set.Close()
		sets[name] = set
	}
	settle := func() {
		for busy := true; busy; {
			for _, name := range names {
				if err := sets[name].Round(); err != nil {
					b.Fatal(err)
				}
				batchers[name].Flush()
			}
			now := queue
			queue = nil
			for _, l := range now {
				if err := sets[l.to].ReceiveRaft(l.from, l.body); err != nil {
					b.Fatal(err)
				}
			}
			busy = len(now) > 0
		}
	}
	for id := range uint32(groups) {
		if err := sets[names[id%3]].RaftGroup(id).Campaign(); err != nil {
			b.Fatal(err)
		}
	}
	settle()
	for id := range uint32(groups) {
		if g := sets[names[id%3]].RaftGroup(id); !g.Leading() {
			b.Fatalf("group %d is %v", id, g.Role())
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		for _, name := range names {
			sets[name].Tick()
		}
		settle()
	}
}
