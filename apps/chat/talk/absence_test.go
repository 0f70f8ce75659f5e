package talk

import (
	"slices"
	"testing"
)

func postedIDs(effects []Effect) (ids []string) {
	for _, f := range effects {
		if p, ok := f.(Post); ok {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// Lines wait for an absent user across a restart. They leave in order, unless his key was reset meanwhile.
func TestLinesWaitForAnAbsentUser(t *testing.T) {
	for name, c := range map[string]struct {
		before string
		back   Returned
		want   []string
	}{
		"the same key":         {"111", Returned{"bob", "111", nil}, []string{"a1", "a2", "a3"}},
		"the first key":        {"", Returned{"bob", "111", nil}, []string{"a1", "a2", "a3"}},
		"a file has expired":   {"111", Returned{"bob", "111", []string{"a2"}}, []string{"a1", "a3"}},
		"the key was replaced": {"111", Returned{"bob", "222", nil}, nil},
	} {
		m := online()
		m.Step(Submitted{"bob", "a1", "at four", at(1)})
		m.Step(Absent{"bob", c.before})
		later := slices.Concat(
			m.Compose(Composed{Conversation: "bob", ID: "a2", At: at(2), Body: Body{Kind: "image"}}),
			m.Step(Submitted{"bob", "a3", "and milk", at(3)}),
			m.Step(Submitted{"carol", "c1", "hello", at(4)}),
			m.Step(Absent{"bob", c.back.Number}), // a late refusal must not replace the number
		)
		if got := postedIDs(later); !slices.Equal(got, []string{"c1"}) {
			t.Errorf("%s: posted %v while bob is absent", name, got)
		}

		m = compacted(m)
		if m.Held() != 3 || m.InFlight() != 1 {
			t.Errorf("%s: %d held and %d in flight after a restart", name, m.Held(), m.InFlight())
		}
		if got := postedIDs(m.Step(c.back)); !slices.Equal(got, c.want) {
			t.Errorf("%s: posted %v, want %v", name, got, c.want)
		}
		if lines, _ := m.Unfinished(); lines != 4 || m.Held() != 0 || m.Unsent() != len(c.want)+1 {
			t.Errorf("%s: %d lines are left, %d held and %d unsent", name, lines, m.Held(), m.Unsent())
		}
	}
}

// The SDK fails a line along with the one before, so that the line cannot pass a refusal which the model has yet to hear of.
func TestLineNamesTheUnsettledOneBefore(t *testing.T) {
	m := online()
	for _, id := range []string{"a1", "a2", "a3"} {
		m.Step(Submitted{"bob", id, "text", at(1)})
	}
	m.Step(Settled{Conversation: "bob", ID: "a2", Refusal: "too long"})
	if c := m.Conversation("bob"); c.UnsettledBefore("a1") != "" || c.UnsettledBefore("a3") != "a1" {
		t.Errorf("a1 follows %q, and a3 %q", c.UnsettledBefore("a1"), c.UnsettledBefore("a3"))
	}
}

// Taking back the last waiting line ends the wait, and leaves a draft that a logout would destroy.
func TestWaitingLineIsTakenBack(t *testing.T) {
	m := online()
	m.Step(Submitted{"bob", "a1", "at four", at(1)})
	m.Step(Absent{"bob", "111"})
	m.Step(TookBack{"bob", "a1"})
	if lines, drafts := m.Unfinished(); lines != 0 || drafts != 1 || m.Conversation("bob").IsAbsent() {
		t.Errorf("%d lines, %d drafts, absent: %v", lines, drafts, m.Conversation("bob").IsAbsent())
	}
}

// The key can change after Returned, so the lines keep the number of their wait until they have a result.
func TestLinesStayBoundToTheNumberOfTheirWait(t *testing.T) {
	m := online()
	m.Step(Submitted{"bob", "a1", "at four", at(1)})
	m.Step(Absent{"bob", "111"})
	m.Step(Returned{"bob", "111", nil})
	m.Step(Submitted{"bob", "a2", "and milk", at(2)})
	m.Step(Absent{"bob", "222"})
	m.Step(Returned{"bob", "222", nil})
	m.Step(Submitted{"bob", "a3", "welcome back", at(3)})

	for _, m := range []*Model{m, compacted(m)} {
		var numbers []string
		for _, p := range m.Conversation("bob").Unsettled() {
			numbers = append(numbers, p.SafetyNumber)
		}
		if !slices.Equal(numbers, []string{"111", "222", ""}) || m.Held() != 0 {
			t.Errorf("the lines are bound to %q, and %d are held", numbers, m.Held())
		}
	}
}
