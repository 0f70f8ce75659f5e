package report

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// Compare writes two results side by side and lists differences in their setup.
func Compare(w io.Writer, a, b *Result) error {
	if a.Scenario != b.Scenario {
		return fmt.Errorf("report: %s and %s are not the same scenario", a.Scenario, b.Scenario)
	}
	var s strings.Builder
	fmt.Fprintf(&s, "%s: A started at %s, B at %s\n\n", a.Scenario, a.Started.Format("2006-01-02 15:04"), b.Started.Format("2006-01-02 15:04"))
	if differences := LoadDifferences(a, b); differences != nil {
		fmt.Fprintf(&s, "The loads differ. In B:\n  %s\n\n", strings.Join(differences, "\n  "))
	}
	t := tabwriter.NewWriter(&s, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "\tA\tB\tB / A\t")
	inA := map[string]Figure{}
	for _, f := range Figures(a) {
		inA[f.Name] = f
	}
	seen := map[string]bool{}
	for _, f := range Figures(b) {
		seen[f.Name] = true
		before, ok := inA[f.Name]
		if !ok {
			fmt.Fprintf(t, "%s\t-\t%s\t\t%s\n", f.Name, cell(b, f), unitOf(f))
			continue
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%.2f%s\t%s\n", f.Name, cell(a, before), cell(b, f), f.Value/before.Value, verdict(a, b, before, f), unitOf(f))
	}
	for _, f := range Figures(a) {
		if !seen[f.Name] {
			fmt.Fprintf(t, "%s\t%s\t-\t\t%s\n", f.Name, cell(a, f), unitOf(f))
		}
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("report: compare: %w", err)
	}
	for i, r := range []*Result{a, b} {
		if r.Bottleneck != nil {
			fmt.Fprintf(&s, "\n%c: %s", 'A'+i, r.Bottleneck.Sentence)
		}
	}
	for _, n := range unfair(a, b) {
		fmt.Fprintf(&s, "\nwarning: %s", n)
	}
	s.WriteString("\n")
	_, err := io.WriteString(w, s.String())
	return err
}

// measuredNothing reports whether r comes from a run or a merge that failed before the first phase. In that case,
// fields such as r.Load, r.Machine and r.Node may be unset.
func (r *Result) measuredNothing() bool { return r.Incomplete != "" && len(r.Phases) == 0 }

// LoadDifferences describes how the load of b differs from the load of a, if both results have a load.
func LoadDifferences(a, b *Result) []string {
	if a.measuredNothing() || b.measuredNothing() {
		return nil
	}
	all := Differences(a.Load, b.Load)
	if a.TLS != b.TLS {
		all = append(all, fmt.Sprintf("TLS is %v, not %v", b.TLS, a.TLS))
	}
	share := func(r *Result) string {
		if r.Part == nil {
			return "the whole run"
		}
		return r.Part.String()
	}
	if share(a) != share(b) {
		all = append(all, fmt.Sprintf("the result covers %s, not %s", share(b), share(a)))
	}
	// An incomplete run may have ended before it counted its sessions.
	bothFinished := a.Incomplete == "" && b.Incomplete == ""
	// Up to release 0.9, a run could connect fewer sessions than its flags requested.
	if all == nil && bothFinished && a.Sessions != b.Sessions {
		all = append(all, fmt.Sprintf("%d sessions were connected, not %d", b.Sessions, a.Sessions))
	}
	return all
}

func cell(r *Result, f Figure) string {
	if spread := r.spreadOf(f); spread != "" {
		return fmt.Sprintf("%s (%s)", quantity(f.Value, f.Unit), spread)
	}
	return quantity(f.Value, f.Unit)
}

// unitOf returns the text of the table's unit column. It omits the "B" of a size, because each size has its own unit,
// such as kB or MB.
func unitOf(f Figure) string { return strings.TrimPrefix(f.Unit, "B") }

// verdict reports a difference only if the spreads do not overlap. Single runs have no spread.
func verdict(a, b *Result, before, after Figure) string {
	sa, okA := a.Spread[before.Name]
	sb, okB := b.Spread[after.Name]
	if !okA || !okB || before.Better == Neither {
		return ""
	}
	up, down := sb[0] > sa[1], sb[1] < sa[0]
	switch {
	case !up && !down:
		return " ~"
	case up == (before.Better == Higher):
		return " better"
	default:
		return " worse"
	}
}

func setupDifferences(a, b *Result) (out []string) {
	if a.measuredNothing() || b.measuredNothing() {
		return nil
	}
	differ := func(what string, x, y any) {
		if x != y {
			out = append(out, fmt.Sprintf("%s differs: %v, %v", what, x, y))
		}
	}
	differ("the load generator's machine", a.Machine.String(), b.Machine.String())
	if a.Population != "" && b.Population != "" {
		differ("the population", a.Population, b.Population)
	}
	differ("the checkpoint interval", a.Node.CheckpointEvery, b.Node.CheckpointEvery)
	if a.FileSystem != nil && b.FileSystem != nil {
		differ("the file system", a.FileSystem.Name, b.FileSystem.Name)
	}
	differ("the list of overridden limits", strings.Join(a.Node.Lifted, "; "), strings.Join(b.Node.Lifted, "; "))
	differ("the command", flags(a.Command), flags(b.Command))
	return out
}

func unfair(a, b *Result) []string {
	out := setupDifferences(a, b)
	for i, r := range []*Result{a, b} {
		name := string(rune('A' + i))
		if r.Incomplete != "" {
			out = append(out, name+" is incomplete: "+r.Incomplete)
		} else if !r.Valid {
			out = append(out, name+" is not valid: "+strings.Join(r.Invalid, "; "))
		}
		if err := r.Failed(); err != nil {
			out = append(out, name+" failed: "+err.Error())
		}
		if len(r.Runs) < 3 {
			out = append(out, name+" has fewer than three runs: its run-to-run variation is unknown")
		}
	}
	return out
}

// flags of a command, but for where its output goes.
func flags(command []string) string {
	var out []string
	for i := 0; i < len(command); i++ {
		name, _, inline := strings.Cut(strings.TrimLeft(command[i], "-"), "=")
		if i == 0 {
			continue // the binary's path
		}
		if strings.HasPrefix(command[i], "-") && (name == "json" || name == "html") {
			if !inline {
				i++
			}
			continue
		}
		out = append(out, command[i])
	}
	return strings.Join(out, " ")
}
