package balance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// group parses replicas such as "a! b c- +d +e?". The first that ends in "!" leads. "+" is a
// learner, "-" is dead, "?" is behind, and "~" has just failed to take over leadership.
func group(text string) RaftGroup {
	g := RaftGroup{Last: 1000}
	for i, word := range strings.Fields(text) {
		r := Replica{ID: uint64(i + 1), Active: true, Match: 1000}
		node := strings.Trim(word, "+!-?~")
		r.Node, r.Learner = node, strings.HasPrefix(word, "+")
		switch {
		case strings.HasSuffix(word, "!"):
			g.Self = r.ID
		case strings.HasSuffix(word, "-"):
			r.Active = false
		case strings.HasSuffix(word, "?"):
			r.Match = 10
		case strings.HasSuffix(word, "~"):
			r.InCooldown = true
		}
		g.Replicas = append(g.Replicas, r)
	}
	return g
}

func TestNext(t *testing.T) {
	for _, c := range []struct{ group, wanted, want string }{
		{"a!", "a", "done"},
		{"a!", "", "done"},
		{"a!", "a b c", "add b"},
		{"a! +b?", "a b c", "add c"},
		{"a! +b +c?", "a b c", "wait"}, // with two voters, losing either would stop the group
		{"a! +b", "a b", "swap a,b"},   // even counts are undesirable, but allowed
		{"a! +b +c", "a b c", "swap a,b,c"},
		{"a! b +c", "a b c", "swap a,b,c"},
		{"a! b c", "a b c", "done"},
		{"a! b c", "b a c", "transfer b"},
		{"a! b- c", "b a c", "wait"},
		{"a! b? c", "b a c", "wait"},
		{"a! b~ c", "b a c", "wait"},
		{"a! b~ c d", "b c d", "transfer c"},
		{"a! b c", "a b d", "add d"},
		{"a! b c +d?", "a b d", "wait"},
		{"a! b c +d", "a b d", "swap a,b,d"},
		{"a! b c d", "a b d", "swap a,b,d"},
		{"a! b +c d", "a b d", "remove c"},
		{"a! b c +d", "b c d", "transfer b"},
		{"a! b c- +d +e?", "a d e", "swap a,d,b"}, // the repair does not wait for e
		{"a! b c +d +e", "a d e", "swap a,d,e"},
		{"a! b c +d", "d", "swap a,d,b"},
		{"a! b c- +d?", "a b d", "wait"},
		{"a! b c- +d", "a b d", "swap a,b,d"},
		{"a! b c- d", "a b d", "swap a,b,d"},
		{"a! b- c- +d", "a b d", "wait"}, // nothing can be committed
		{"a! b +d", "a b d", "swap a,b,d"},
		{"a! b- c +d", "a b d", "wait"}, // without b, the group would depend on d
		{"a! b- c-", "a d e", "add d"},
		{"a! b c d", "b c d", "transfer b"},
		{"a! b- c d", "b c d", "transfer c"},
		{"b! a c d", "b c d", "swap b,c,d"},
		{"a! b c +d", "a b c", "remove d"},
		{"a! b c +d- +e?", "a d e", "wait"},
		{"a! b c", "a", "swap a"},
		{"a! c", "a", "swap a"},
		{"a! +b", "b", "swap a,b"},
		{"a! b", "b", "transfer b"},
		{"b! a", "b", "swap b"},
		{"a! b c", "a a b c", "done"},
		{"a! b c", "a b x", "wait"}, // x is not alive
		{"a! b c", "a x y", "add y"},
		{"x! a b-", "a b d", "transfer a"}, // x is no longer a member, so it gets no updates
		{"x! a? b", "a d e", "transfer b"}, // b is not wanted, but it can serve meanwhile
		{"x! a? c", "a d c", "transfer c"},
		{"x! a +b", "a b c", "transfer a"},
		{"x! a b", "x a d", "add d"}, // x is wanted, so it is about to be a member
	} {
		s := Next(group(c.group), strings.Fields(c.wanted), func(node string) bool { return node != "x" })
		got := strings.TrimSpace(s.Kind.String() + " " + s.Node)
		if got != c.want {
			t.Errorf("%q to %q: %s, want %s", c.group, c.wanted, got, c.want)
		}
	}
	busy := group("a! b c")
	busy.Changing = true
	if s := Next(busy, []string{"b"}, nil); s.Kind != Wait {
		t.Errorf("while a change is under way: %v", s)
	}
}

// world runs groups through steps, intents and crashes.
type world struct {
	RaftGroup
	dead map[string]bool
	out  map[string]bool // nodes that are no longer members
	next uint64
}

func (w *world) look() {
	for i := range w.Replicas {
		w.Replicas[i].Active = !w.dead[w.Replicas[i].Node]
	}
}

func (w *world) works(dies string) bool {
	n, all := 0, 0
	for _, r := range w.Replicas {
		if r.Learner {
			continue
		}
		if all++; !w.dead[r.Node] && r.Node != dies {
			n++
		}
	}
	return n > all/2
}

// elect picks a new leader if the leader is gone.
func (w *world) elect() {
	at := func(id uint64) *Replica {
		for i := range w.Replicas {
			if w.Replicas[i].ID == id {
				return &w.Replicas[i]
			}
		}
		return nil
	}
	if r := at(w.Self); r != nil && !w.dead[r.Node] {
		return
	}
	for _, r := range w.Replicas {
		if !r.Learner && !w.dead[r.Node] && r.Match == w.Last {
			w.Self = r.ID
			return
		}
	}
}

func (w *world) take(s Change) {
	i := slices.IndexFunc(w.Replicas, func(r Replica) bool { return r.ID == s.Replica })
	switch s.Kind {
	case Add:
		w.next++
		w.Replicas = append(w.Replicas, Replica{ID: w.next, Node: s.Node, Learner: true})
	case Swap:
		for i, r := range w.Replicas {
			w.Replicas[i].Learner = !slices.Contains(s.Voters, r.ID)
		}
	case Transfer:
		w.Self = s.Replica
	case Remove:
		w.Replicas = slices.Delete(w.Replicas, i, i+1)
	}
}

func (w *world) String() string {
	var b strings.Builder
	for _, r := range w.Replicas {
		fmt.Fprintf(&b, "%+v ", r)
	}
	return fmt.Sprintf("led by %d, dead %v: %s", w.Self, w.dead, b.String())
}

// For any wanted placements and crashes, a step never stops a working group. Once
// all wanted nodes are up, the steps end.
func TestStepsKeepTheGroup(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		nodes := []string{"a", "b", "c", "d", "e", "f"}
		w := &world{RaftGroup: RaftGroup{Self: 1, Last: 1000, Replicas: []Replica{{ID: 1, Node: "a", Match: 1000}}}, dead: map[string]bool{}, out: map[string]bool{}, next: 1}
		alive := func(n string) bool { return !w.dead[n] && !w.out[n] }
		wanted := []string{"a"}
		step := func() Kind {
			w.look()
			w.elect()
			if !w.works("") {
				return Wait
			}
			s := Next(w.RaftGroup, wanted, alive)
			was := w.String()
			w.take(s)
			if !w.works("") {
				rt.Fatalf("%v %s stops the group\n%s\n%v", s.Kind, s.Node, was, w)
			}
			return s.Kind
		}
		for range rapid.IntRange(1, 80).Draw(rt, "events") {
			switch rapid.SampledFrom([]string{"step", "step", "step", "catch up", "write", "crash", "back", "out", "intent"}).Draw(rt, "event") {
			case "step":
				step()
			case "catch up":
				for i := range w.Replicas {
					if !w.dead[w.Replicas[i].Node] && rapid.Bool().Draw(rt, "this") {
						w.Replicas[i].Match = w.Last
					}
				}
			case "write":
				if w.works("") {
					w.Last += 100
					for i := range w.Replicas { // all live voters, for simplicity
						if r := &w.Replicas[i]; !r.Learner && !w.dead[r.Node] {
							r.Match = w.Last
						}
					}
				}
			case "crash":
				w.dead[rapid.SampledFrom(nodes).Draw(rt, "node")] = true
			case "back":
				delete(w.dead, rapid.SampledFrom(nodes).Draw(rt, "node"))
			case "out":
				w.out[rapid.SampledFrom(nodes).Draw(rt, "node")] = true
			case "intent":
				clear(w.out)
				wanted = rapid.SampledFrom([][]string{{"a"}, {"a", "b", "c"}, {"c", "b", "d"}, {"d", "e", "f"}, {"f", "a", "b"}, {"e"}}).Draw(rt, "wanted")
			}
		}
		clear(w.dead)
		clear(w.out)
		for range 40 {
			for i := range w.Replicas {
				w.Replicas[i].Match = w.Last
			}
			if step() == Done {
				break
			}
		}
		var have []string
		for _, r := range w.Replicas {
			if r.Learner {
				rt.Fatalf("a learner is left: %v", w)
			}
			have = append(have, r.Node)
		}
		slices.Sort(have)
		want := slices.Sorted(slices.Values(wanted))
		if leads, _ := (&plan{RaftGroup: w.RaftGroup}).byID(w.Self); !slices.Equal(have, want) || leads.Node != wanted[0] {
			rt.Fatalf("wanted %v, and there is %v", wanted, w)
		}
	})
}
