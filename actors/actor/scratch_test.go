package actor

import "testing"

// Two mutations of one step must not share memory, and none may inherit a field from an earlier step.
func TestSpareIsGivenOnceInAStep(t *testing.T) {
	var scratch Scratch
	spare := Reuse[Spare[int]](&scratch)
	first := spare.Take()
	*first = 1
	if spare.Take() == first {
		t.Error("one step got the same value twice")
	}

	Reuse[string](&scratch) // a step of another kind
	spare = Reuse[Spare[int]](&scratch)
	spare.Release()
	if next := spare.Take(); next != first || *next != 0 {
		t.Errorf("the next step got %d at %p, want 0 at %p", *next, next, first)
	}
}
