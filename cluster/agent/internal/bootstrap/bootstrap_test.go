package bootstrap

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
)

// world holds every state that each node has published.
type world struct {
	history [][]Node
	winners map[int]bool
}

func newWorld(nodes, expect int) *world {
	w := &world{winners: map[int]bool{}}
	for i := range nodes {
		w.history = append(w.history, []Node{{ID: fmt.Sprint("id", i), Name: fmt.Sprint("pod", i), Expect: expect}})
	}
	return w
}

// step lets node i decide. Of each other node's n states it sees number see(n), or none if that is negative.
func (w *world) step(i int, see func(n int) int) {
	var others []Node
	for j, states := range w.history {
		if k := see(len(states)); j != i && k >= 0 {
			others = append(others, states[k])
		}
	}
	self := w.history[i][len(w.history[i])-1]
	switch d := Decide(self, others); {
	case w.winners[i], d.Won:
		w.winners[i] = true
	case d.Ballot != self.Ballot:
		self.Ballot = d.Ballot
		w.history[i] = append(w.history[i], self)
	}
}

func latest(n int) int { return n - 1 }

func (w *world) settle() {
	for i := range 5 * len(w.history) {
		w.step(i%len(w.history), latest)
	}
}

// Partitions and restarts show a node any subset of the others, with ballots of any age.
// Fewer than twice the expected nodes must still elect exactly one.
func TestExactlyOneWins(t *testing.T) {
	for seed := range uint64(3000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		expect := 1 + rng.IntN(4)
		nodes := expect + rng.IntN(expect)
		w := newWorld(nodes, expect)
		for range rng.IntN(200) {
			w.step(rng.IntN(nodes), func(n int) int { return []int{-1, rng.IntN(n), n - 1}[rng.IntN(3)] })
		}
		if w.settle(); len(w.winners) != 1 {
			t.Fatalf("seed %d: %d nodes that expect %d elected %v", seed, nodes, expect, w.winners)
		}
	}
}

// A candidate that is merely absent may have won. Only its successor releases the votes.
func TestVotesOutliveTheCandidate(t *testing.T) {
	w := newWorld(4, 3)
	for i := range 3 {
		w.step(i, latest)
	}
	w.history = slices.Delete(w.history, 0, 1)
	if w.settle(); len(w.winners) != 0 {
		t.Fatalf("without the candidate: %v", w.winners)
	}
	w.history = append(w.history, []Node{{ID: "wiped", Name: "pod0", Expect: 3}})
	if w.settle(); len(w.winners) != 1 {
		t.Fatalf("with its successor: %v", w.winners)
	}
}

// A node that expects fewer nodes than its peers do must not go ahead without them.
func TestExpectMustAgree(t *testing.T) {
	d := Decide(Node{ID: "a", Expect: 1}, []Node{{ID: "b", Name: "pod1", Expect: 3}})
	if d.Ballot != (Ballot{}) || !strings.Contains(d.Wait, "1 here and 3 on pod1") {
		t.Errorf("%+v", d)
	}
}

// A stored ballot stays readable, and a truncated one is never taken for no vote.
func TestStoredBallot(t *testing.T) {
	data, err := os.ReadFile("testdata/ballot-v1")
	if err != nil {
		t.Fatal(err)
	}
	if b, err := DecodeBallot(data); err != nil || b != (Ballot{2, Candidacy{"id0", "pod0", 1}}) {
		t.Errorf("%+v, %v", b, err)
	}
	for n := range data {
		if _, err := DecodeBallot(data[:n]); err == nil {
			t.Errorf("the first %d bytes were accepted", n)
		}
	}
}
