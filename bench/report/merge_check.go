package report

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// File is a result, together with the file name that the user passed.
type File struct {
	Name string
	*Result
}

// identity is what all parts of one run have in common.
func (f File) identity() map[string]string {
	id := map[string]string{
		"the scenario": f.Scenario, "the number of parts": fmt.Sprint(f.Part.Of), "--start-at": f.Part.StartAt.UTC().Format(time.RFC3339Nano),
	}
	maps.Copy(id, f.Load)
	return id
}

// Differences describes each key whose value differs between a and b, sorted by key.
func Differences(a, b map[string]string) (all []string) {
	names := slices.Concat(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b)))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if a[name] != b[name] {
			all = append(all, fmt.Sprintf("%s is %s, not %s", name, cmp.Or(b[name], "unset"), cmp.Or(a[name], "unset")))
		}
	}
	return all
}

// foreignTo describes the differences that show that two parts belong to different runs, or returns nil.
func (f File) foreignTo(other File) []string {
	if f.Scenario != other.Scenario { // report only the scenario, because the flags of different scenarios differ too
		return []string{fmt.Sprintf("the scenario is %s, not %s", f.Scenario, other.Scenario)}
	}
	ours, theirs := f.identity(), other.identity()
	if f.Part.Cluster != "" && other.Part.Cluster != "" {
		ours["the cluster"], theirs["the cluster"] = f.Part.Cluster, other.Part.Cluster
	}
	return Differences(theirs, ours)
}

// mostTypical returns one part of the run that has the most parts in the list. The list may mix several runs by
// mistake.
func mostTypical(parts []File) File {
	peers := map[*Result]int{}
	for _, a := range parts {
		for _, b := range parts {
			if a.foreignTo(b) == nil {
				peers[a.Result]++
			}
		}
	}
	return slices.MaxFunc(parts, func(a, b File) int { return peers[a.Result] - peers[b.Result] })
}

func (r *Result) isPart() bool {
	return r.Part != nil && r.Part.Index >= 1 && r.Part.Index <= r.Part.Of && r.Part.Of <= PartsMax
}

// inOrder returns the parts of one run, sorted by index. Its error lists each part that is missing, late, duplicated, incomplete or from
// another run.
func inOrder(files []File) ([]File, error) {
	var errs []error
	fail := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	var parts []File
	for _, f := range files {
		if f.isPart() {
			parts = append(parts, f)
		} else {
			fail("%s is not a part: it was run without --part", f.Name)
		}
	}
	if len(parts) == 0 {
		return nil, errors.Join(append(errs, errors.New("there is no part to merge"))...)
	}

	typical := mostTypical(parts)
	ordered := make([]File, typical.Part.Of)
	for _, f := range parts {
		if differences := f.foreignTo(typical); differences != nil {
			fail("%s in %s is not from the same run as %s: %s", f.Part, f.Name, typical.Name, strings.Join(differences, "; "))
		} else if first := ordered[f.Part.Index-1]; first.Result != nil {
			fail("%s is repeated, in %s and %s", f.Part, first.Name, f.Name)
		} else {
			ordered[f.Part.Index-1] = f
		}
	}

	for i, f := range ordered {
		switch {
		case f.Result == nil:
			fail("%s is missing", Part{Index: i + 1, Of: len(ordered)})
		case f.Part.LateSeconds > 0:
			fail("%s in %s is late: it was ready %.0f s after --start-at", f.Part, f.Name, f.Part.LateSeconds)
		case f.Incomplete != "":
			why, _, _ := strings.Cut(f.Incomplete, "\n")
			fail("%s in %s ended early: %s", f.Part, f.Name, why)
		}
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}

	for _, f := range ordered {
		if !slices.EqualFunc(f.Phases, typical.Phases, func(a, b Phase) bool { return a.Name == b.Name && a.Histograms != nil }) {
			fail("%s in %s is not from the same run as %s: it has different phases, or lacks their histograms", f.Part, f.Name, typical.Name)
		}
	}
	return ordered, errors.Join(errs...)
}
