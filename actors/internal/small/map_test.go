package small

import (
	"maps"
	"math/rand/v2"
	"testing"
)

// A key must never be both inline and in the rest, in whichever order entries come and go.
func TestMapBehavesLikeAGoMap(t *testing.T) {
	var m Map[int, int]
	model, random := map[int]int{}, rand.New(rand.NewPCG(1, 2))
	for step := range 2000 {
		if key := random.IntN(3); random.IntN(2) == 0 {
			m.Set(key, step)
			model[key] = step
		} else {
			m.Delete(key)
			delete(model, key)
		}

		if got := maps.Collect(m.All); m.Len() != len(model) || !maps.Equal(got, model) {
			t.Fatalf("step %d: %d entries, %v; want %v", step, m.Len(), got, model)
		}
		for key := range 3 {
			want, exists := model[key]
			if got, ok := m.Lookup(key); got != want || ok != exists {
				t.Fatalf("step %d: key %d has %d, %t; want %v", step, key, got, ok, model)
			}
		}
	}
}
