package presence

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// The lists are linked by hand, so they are compared with slices, for short and long ids.
func TestTableAgreesWithSlices(t *testing.T) {
	const limit = 6
	rng, table, model := rand.New(rand.NewPCG(1, 1)), New(), map[string][]uint64{}
	id := func(n uint64) string { return fmt.Sprintf("%0*d", 1+n%2*40, n) }
	for range 3000 {
		of, conn := id(rng.Uint64N(20)), rng.Uint64N(12)
		ended := func(c uint64) bool { return c%6 == conn%6 }
		switch n := rng.IntN(100); {
		case n == 0:
			for next := uint32(1); next != 0; {
				next = table.DropSome(next, 7, ended)
			}
			for of := range model {
				model[of] = slices.DeleteFunc(model[of], ended)
			}
		case n < 30:
			table.Drop(of, ended)
			model[of] = slices.DeleteFunc(model[of], ended)
		default:
			if !slices.Contains(model[of], conn) && len(model[of]) < limit {
				model[of] = append(model[of], conn)
			}
			if added := table.Add(of, Watcher{conn, id(conn), true}, limit); added != slices.Contains(model[of], conn) {
				t.Fatalf("Add of %d to %v returned %v", conn, model[of], added)
			}
		}
		same := func(w Watcher, conn uint64) bool { return w == Watcher{conn, id(conn), true} }
		if got := table.Shown(of); !slices.EqualFunc(got, model[of], same) {
			t.Fatalf("%s has the watchers %v, want %v", of, got, model[of])
		}
	}

	all, before := func(uint64) bool { return true }, table.Len()
	if table.DropSome(1, 2, all); before-table.Len() > 2*limit {
		t.Errorf("a step of 2 records dropped %d watches", before-table.Len())
	}
	if table.DropSome(1, 1000, all); table.Len()+table.names.Long.Len()+table.first.Len() != 0 {
		t.Errorf("%d watches, %d names and %d lists are left", table.Len(), table.names.Long.Len(), table.first.Len())
	}
}
