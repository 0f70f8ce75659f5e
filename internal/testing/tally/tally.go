// Package tally counts how often a test's checks ran, and how often an excuse kept one from running.
// An excuse that is too wide makes a check pass whatever happens, and only such counts show that.
package tally

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// Counts has the cases that checks have met. It is not safe for concurrent use.
type Counts map[outcome]int

type outcome struct {
	check  string
	excuse string // empty if the check ran
	needed bool   // the check would have failed without the excuse
}

// If returns an excuse if it applies, and otherwise the empty string.
func If(applies bool, excuse string) string {
	if applies {
		return excuse
	}
	return ""
}

// Ran counts a case of a check that has no excuses.
func (c Counts) Ran(check string) { c[outcome{check: check}]++ }

// Passes counts a case, and reports whether it holds or is excused. The first excuse that is not empty
// applies. An excused case could not have failed, so it does not count as a run even if it holds.
func (c Counts) Passes(check string, holds bool, excuses ...string) bool {
	excuse := cmp.Or(excuses...)
	c[outcome{check, excuse, excuse != "" && !holds}]++
	return holds || excuse != ""
}

// Add adds other counts to these.
func (c Counts) Add(other Counts) {
	for o, n := range other {
		c[o] += n
	}
}

// String has a line for each check, and below it one for each excuse that applied.
func (c Counts) String() string {
	lines := map[outcome]string{}
	for o := range c {
		ran, spare, needed := outcome{check: o.check}, outcome{o.check, o.excuse, false}, outcome{o.check, o.excuse, true}
		lines[spare] = fmt.Sprintf("%8d     excused, %d of them in need: %s", c[spare]+c[needed], c[needed], o.excuse)
		lines[ran] = fmt.Sprintf("%8d ran: %s", c[ran], o.check)
	}

	byName := func(a, b outcome) int { return cmp.Or(cmp.Compare(a.check, b.check), cmp.Compare(a.excuse, b.excuse)) }
	var text strings.Builder
	for _, o := range slices.SortedFunc(maps.Keys(lines), byName) {
		text.WriteString("\n" + lines[o])
	}
	return text.String()
}

// Floor says that a check must run Runs times for every Seeds seeds. A smaller batch may miss it by chance.
type Floor struct {
	Check       string
	Runs, Seeds int
}

// Require logs the counts of a batch of seeds, and fails the test for each check that is below its floor.
func (c Counts) Require(t testing.TB, seeds int, floors ...Floor) {
	t.Helper()
	t.Logf("the checks of %d seeds:%v", seeds, c)
	for _, f := range floors {
		if ran, least := c[outcome{check: f.Check}], seeds/f.Seeds*f.Runs; ran < least {
			t.Errorf("the check %q ran %d times in %d seeds, and must run at least %d times. An excuse is too wide, or the seeds no longer reach it",
				f.Check, ran, seeds, least)
		}
	}
}
