package store

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// held is a row of the model.
type held struct {
	value string
	state state
}

// With one leaf or many, an overlay iterates like a sorted map from any starting key, holds the
// last value put, and knows its size.
func TestOverlayIsAnOrderedMap(t *testing.T) {
	splits := map[string]func([]byte) int{
		"one bucket": func([]byte) int { return 0 },
		"buckets": func(key []byte) int {
			if len(key) < 2 {
				return 0
			}
			return 2
		},
	}
	for name, split := range splits {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(r *rapid.T) {
				o, model := newOverlay(split), make(map[string]held)
				many := rapid.SampledFrom([]int{0, 0, leafRows - 1, leafRows, 3 * leafRows}).Draw(r, "many")
				step := rapid.SampledFrom([]int{1, 7, 1023}).Draw(r, "step") // ascending, or all over the place
				for i := range many {
					change(o, model, fmt.Sprintf("bb%04d", i*step%1024), "v", fresh)
				}
				key := rapid.OneOf(rapid.StringMatching(`[abc]{2}[abc]{0,3}`), rapid.StringMatching(`bb0[0-9]{3}`), rapid.StringMatching(`[abc]{2}longer-than-a-head-[abc]`))
				for range rapid.IntRange(0, 120).Draw(r, "changes") {
					value := strings.Repeat(rapid.StringMatching(`[x-z]`).Draw(r, "letter"), rapid.SampledFrom([]int{0, 1, 9, 40, 300, leafBytes / 3, leafBytes, 5 * leafBytes}).Draw(r, "size"))
					as := state(rapid.IntRange(0, 4).Draw(r, "what"))
					change(o, model, key.Draw(r, "key"), value, as)
				}
				for range rapid.SampledFrom([]int{0, 2 * many / 3, many}).Draw(r, "fewer") {
					many--
					change(o, model, fmt.Sprintf("bb%04d", many*step%1024), "", 3)
				}
				prefix := rapid.OneOf(rapid.StringMatching(`[abc]{0,3}`), rapid.StringMatching(`bb0[0-9]?`)).Draw(r, "prefix")
				from := max(prefix, rapid.OneOf(rapid.StringMatching(`[abcd]{0,4}`), rapid.StringMatching(`bb0[0-9]{0,3}`)).Draw(r, "from"))
				compareOverlay(r, o, model, prefix, from)
			})
		})
	}
}

// change applies one change to the overlay and the model. what is a row state, or a higher value
// for a delete; the first such value deletes a row that is in no lower layer.
func change(o *overlay, model map[string]held, key, value string, what state) {
	old, ok := model[key]
	if what <= fresh {
		if ok && old.state != what {
			what = map[state]state{kept: kept, fresh: fresh, dead: kept}[old.state]
		}
		scratch := []byte(key + value)
		o.put(scratch[:len(key)], scratch[len(key):], what)
		clear(scratch) // it was the caller's
		model[key] = held{value, what}
		return
	}
	absent := leaveTombstone
	if what == 3 {
		absent = leaveNothing
	}
	o.delete([]byte(key), absent)
	switch {
	case ok && old.state == fresh, !ok && absent == leaveNothing:
		delete(model, key)
	default:
		model[key] = held{"", dead}
	}
}

func compareOverlay(r *rapid.T, o *overlay, model map[string]held, prefix, from string) {
	var got, want []string
	var c cursor
	for c.seek(o, []byte(prefix), []byte(from)); c.ok; c.next() {
		got = append(got, fmt.Sprintf("%s=%s %v", c.key, c.row.value, c.row.state))
	}
	for _, k := range slices.Sorted(maps.Keys(model)) {
		if strings.HasPrefix(k, prefix) && k >= from {
			want = append(want, fmt.Sprintf("%s=%s %v", k, model[k].value, model[k].state))
		}
		if row, ok := o.get([]byte(k)); !ok || string(row.value) != model[k].value || row.state != model[k].state {
			r.Fatalf("%s is %+v, want %v", k, row, model[k])
		}
	}
	if !slices.Equal(got, want) {
		r.Fatalf("prefix %q from %q: %v, want %v", prefix, from, got, want)
	}
	size, rows := len(o.buckets)*bucketOverhead, 0
	for _, b := range o.buckets {
		size += (len(b.leaves) - 1) * leafOverhead
		for _, l := range b.leaves {
			size += l.bytes()
			rows += int(l.rows)
			checkLeaf(r, &l)
		}
	}
	if o.bytes != size || o.rows != len(model) || rows != len(model) {
		r.Fatalf("%d bytes in %d rows, want %d in %d; there are %d", o.bytes, o.rows, size, len(model), rows)
	}
}

// The state of a row after a failed generation is merged back below the live one.
func TestLay(t *testing.T) {
	const absent = state(9)
	for _, c := range []struct{ below, above, want state }{
		{absent, kept, kept}, {absent, fresh, fresh}, {absent, dead, dead},
		{kept, absent, kept}, {fresh, absent, fresh}, {dead, absent, dead},
		{kept, kept, kept}, {kept, fresh, kept}, {kept, dead, dead},
		{fresh, kept, fresh}, {fresh, fresh, fresh}, {fresh, dead, absent},
		{dead, kept, kept}, {dead, fresh, kept}, {dead, dead, dead},
	} {
		for _, extra := range []string{"below", "above"} { // whichever is larger is kept
			older, newer := newOverlay(func([]byte) int { return 0 }), newOverlay(func([]byte) int { return 0 })
			lay := func(o *overlay, value string, as state) {
				if as == dead {
					value = ""
				}
				o.insert(o.bucketFor(nil), row{[]byte("k"), []byte(value), as})
			}
			if c.below != absent {
				lay(older, "old", c.below)
			}
			want := "old"
			if c.above != absent {
				lay(newer, "new", c.above)
				want = "new"
			}
			if c.want == dead {
				want = ""
			}
			for i := range 3 {
				map[string]*overlay{"below": older, "above": newer}[extra].put(fmt.Append(nil, "x", i), nil, kept)
			}
			got := older.join(newer)
			r, ok := got.get([]byte("k"))
			if ok != (c.want != absent) || ok && (r.state != c.want || string(r.value) != want) {
				t.Errorf("%d below, %d above, more %s: %+v, want %d with %q", c.below, c.above, extra, r, c.want, want)
			}
		}
	}
}

// checkLeaf checks a leaf's invariants, and that it holds little more memory than its rows need.
func checkLeaf(r *rapid.T, l *leaf) {
	used, all := 0, 0
	for i, s := range l.slots {
		all += l.capacity(s)
		if i >= int(l.rows) {
			continue
		}
		used += l.capacity(s)
		if row := l.row(i); !suits(l.capacity(s), recordSize(row.suffix, row.value)) {
			r.Fatalf("a row of %d bytes has %d", len(row.value), l.capacity(s))
		}
	}
	if used != int(l.used) || all != len(l.data) || cap(l.data) > 4*used+leafSlack || l.rows > 1 && used > leafBytes*3/2 {
		r.Fatalf("%d rows use %d bytes, %d by count, with holes %d, of %d and %d", l.rows, used, l.used, all, len(l.data), cap(l.data))
	}
}

// Suffixes of equal heads and tags are told apart.
func TestLeafOfEqualTags(t *testing.T) {
	var alike [][]byte
	for i := 0; len(alike) <= leafRows; i++ {
		if s := fmt.Appendf(nil, "peer-of-some-length-%06d", i); tagOf(s) == 7 {
			alike = append(alike, s)
		}
	}
	var l leaf
	for _, s := range slices.Backward(alike[:leafRows]) {
		l.insert(row{suffix: s})
	}
	for i, s := range alike {
		if at, ok := l.find(s); ok != (i < leafRows) || ok && at != i {
			t.Errorf("%s is at %d, %v", s, at, ok)
		}
	}
}

// Leaves are at least half full for any order of keys, even an adversarial one.
func TestLeavesFill(t *testing.T) {
	const rows = 5000
	for name, key := range map[string]func(i int) int{
		"up": func(i int) int { return i }, "down": func(i int) int { return rows - i },
		"down behind a full one": func(i int) int { return i + min(i/leafRows, 1)*2*(rows-i) },
	} {
		o := newOverlay(func([]byte) int { return 0 })
		for i := range rows {
			o.put(fmt.Appendf(nil, "%05d", key(i)), nil, kept)
		}
		if n := len(o.last.leaves); n > 2*rows/leafRows+2 {
			t.Errorf("%s: %d leaves", name, n)
		}
	}
}

// Short-lived entries reuse each other's space.
func TestPassingRowsAllocateNothing(t *testing.T) {
	o := newOverlay(func([]byte) int { return 0 })
	key, old, other, value := []byte("e0"), []byte("e0"), []byte("m"), make([]byte, 200)
	pass := func() {
		for range 1000 {
			key[1]++
			o.put(key, value, fresh)
			o.put(other, value[:key[1]%20], kept)
			old[1] = key[1] - 8
			o.delete(old, leaveNothing)
		}
	}
	if n := testing.AllocsPerRun(3, pass); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
