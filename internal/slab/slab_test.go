package slab

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

type record struct{ key, value uint64 }

// table is how a slab and an index are used together.
type table struct {
	Slab[record]
	index *Index
	bits  uint // hash bits that are not forced to 0
}

func newTable(bits uint) *table {
	t := &table{bits: bits}
	t.index = NewIndex(func(n uint32) uint32 { return t.hash(t.At(n).key) })
	return t
}

func (t *table) hash(key uint64) uint32 {
	return uint32(key*0x9E3779B97F4A7C15>>32) << (32 - t.bits)
}

func (t *table) find(key uint64) uint32 {
	return t.index.Find(t.hash(key), func(n uint32) bool { return t.At(n).key == key })
}

func (t *table) put(key, value uint64) {
	n, r := t.Take()
	*r = record{key, value}
	t.index.Add(n)
}

func (t *table) drop(n uint32) {
	t.index.Remove(n)
	t.Give(n)
}

// A table behaves like a map under any puts, lookups and deletes, even if most hashes collide.
func TestLikeAMap(t *testing.T) {
	for _, bits := range []uint{32, 12, 3, 1} {
		seed := seedtest.Seed(t)
		rng := rand.New(rand.NewPCG(seed, 0))
		steps, keys := 60_000, uint64(20_000)
		if bits < 32 {
			steps, keys = 10_000, 2000
		}
		got, want := newTable(bits), map[uint64]uint64{}
		for i := range steps {
			key := rng.Uint64N(keys)
			n := got.find(key)
			value, ok := want[key]
			if (n != 0) != ok || ok && got.At(n).value != value {
				t.Fatalf("seed %d, %d bits, step %d: key %d is record %d, want %d (%t)", seed, bits, i, key, n, value, ok)
			}
			switch {
			case n == 0:
				value = rng.Uint64()
				got.put(key, value)
				want[key] = value
			case rng.IntN(3) == 0:
				got.drop(n)
				delete(want, key)
			}
			if got.Len() != len(want) || got.index.Len() != len(want) {
				t.Fatalf("seed %d, %d bits, step %d: %d records, %d in the index, want %d", seed, bits, i, got.Len(), got.index.Len(), len(want))
			}
		}
		for key, value := range want {
			if n := got.find(key); n == 0 || got.At(n).value != value {
				t.Fatalf("seed %d, %d bits: key %d is lost", seed, bits, key)
			}
		}
	}
}

// A freed record is zero when it is reused, and pointers stay valid while other records are added.
func TestRecordsStay(t *testing.T) {
	var s Slab[record]
	n, first := s.Take()
	first.value = 7
	for range 10 * pageLen {
		s.Take()
	}
	if s.At(n) != first || first.value != 7 || n != 1 || int(s.Last()) != 10*pageLen+1 {
		t.Errorf("record %d moved, of %d", n, s.Last())
	}
	s.Give(n)
	if again, r := s.Take(); again != n || *r != (record{}) {
		t.Errorf("record %d with %v, want %d and zero", again, *r, n)
	}
}

// The index's overhead for each record is bounded, and no call moves more than one part.
func TestIndexBudget(t *testing.T) {
	tab := newTable(32)
	for i := range uint64(200_000) {
		tab.put(i, i)
	}
	if each := float64(tab.index.Bytes()) / 200_000; each < 4 || each > 11.5 {
		t.Errorf("%.1f bytes for each record", each)
	}
	for _, p := range tab.index.parts {
		if len(p.slots) > partLen {
			t.Fatalf("a part has %d slots", len(p.slots))
		}
	}
}

// The slowest call while a million records are added.
func BenchmarkIndexGrow(b *testing.B) {
	for range b.N {
		tab, longest := newTable(32), time.Duration(0)
		for i := range uint64(1_000_000) {
			begin := time.Now()
			tab.put(i, i)
			longest = max(longest, time.Since(begin))
		}
		b.ReportMetric(float64(longest.Microseconds()), "max-us")
	}
}

func BenchmarkFind(b *testing.B) {
	tab := newTable(32)
	for i := range uint64(1_000_000) {
		tab.put(i, i)
	}
	b.ReportAllocs()
	for i := range b.N {
		if tab.find(uint64(i*7919)%1_000_000) == 0 {
			b.Fatal("lost")
		}
	}
}

// The free list shrinks as its numbers are reused.
func TestSlabForgetsWhatWasFree(t *testing.T) {
	var s Slab[int]
	const n = 10*pageLen + 3
	for range 2 {
		for range n {
			s.Take()
		}
		if pages := len(s.free); pages > 2 || s.Last() != n {
			t.Fatalf("%d pages for %d free numbers, of %d", pages, s.spare, s.Last())
		}
		for i := uint32(1); i <= n; i++ {
			s.Give(i)
		}
		if s.Len() != 0 {
			t.Fatalf("%d are taken", s.Len())
		}
	}
}

// Short-lived allocations while a slab grows leave no holes around its pages.
func TestPagesLieApart(t *testing.T) {
	const pages, pageBytes = 2000, 32 * pageLen
	inUse := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapInuse
	}
	before := inUse()
	s := Of(&Source[[32]byte]{})
	var storm [][]byte
	for range pages {
		for range pageLen {
			s.Take()
		}
		for range 3 {
			storm = append(storm, make([]byte, pageBytes))
		}
	}
	runtime.KeepAlive(storm)
	if each := float64(inUse()-before) / pages; each > 1.2*pageBytes {
		t.Errorf("a page of %d bytes holds %.0f", pageBytes, each)
	}
	runtime.KeepAlive(&s)
}

// Slabs that share a source never share a record, whether in pages, pieces or blocks of several.
// Their cost to the garbage collector and their wasted memory are bounded.
func TestSlabsShareASource(t *testing.T) {
	const slabs, records, size = 64, 1_100_000, 40
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	all := grownSlabs(slabs, records)
	runtime.GC()
	runtime.ReadMemStats(&after)
	for i := range records {
		if got := all[i%slabs].At(uint32(i/slabs + 1))[0]; got != uint64(i) {
			t.Fatalf("record %d holds %d", i, got)
		}
	}
	if pointers := len(all[0].pages) + len(all[0].pieces); pointers > records/slabs/500 {
		t.Errorf("%d pointers to %d records", pointers, all[0].Len())
	}
	if objects := int64(after.HeapObjects - before.HeapObjects); objects > records/2000 {
		t.Errorf("%d objects for %d records", objects, records)
	}
	if each := float64(after.HeapAlloc-before.HeapAlloc) / records; each > 1.1*size {
		t.Errorf("a record of %d bytes takes %.1f", size, each)
	}
}

// grownSlabs returns slabs that share a source and have grown side by side, like those of a node's
// shards.
func grownSlabs(slabs, records int) []Slab[[5]uint64] {
	source, all := &Source[[5]uint64]{}, make([]Slab[[5]uint64], slabs)
	for i := range all {
		all[i] = Of(source)
	}
	for i := range records {
		_, r := all[i%slabs].Take()
		r[0] = uint64(i)
	}
	return all
}

// A garbage collection with a million live records.
func BenchmarkCollect(b *testing.B) {
	all := grownSlabs(64, 1_000_000)
	for b.Loop() {
		runtime.GC()
	}
	runtime.KeepAlive(all)
}
