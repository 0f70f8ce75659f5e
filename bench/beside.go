package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/scenario"
	"github.com/rookery-im/rookery/bench/target"
)

// besideScenarios have the flag --beside. Their phases are known in advance, and all wait for the other side.
var besideScenarios = []string{"groups", "pairs", "peak", "phones", "quick"}

// checkBeside finds a wrong --beside before the other side has been set up.
func checkBeside(binary string) error {
	if _, err := exec.LookPath(binary); err != nil {
		return fmt.Errorf("beside: must be a rookery binary: %w", err)
	}
	return nil
}

// onceBeside makes one run on each of two binaries at the same time, and returns the result of the
// first with its ratios to the second. Whatever slows the machine then slows both alike.
func (o *options) onceBeside(ctx context.Context, p Program, s scenario.Scenario) (*report.Result, error) {
	ours := *o
	ours.probe = 0 // each probe would measure the other side
	theirs := ours
	theirs.binary = o.beside
	ours.side, theirs.side = scenario.NewSides()
	labelled := p
	labelled.progress = &prefixWriter{w: p.progress, prefix: "beside: "}

	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	once := func(o *options, p Program) (*report.Result, error) {
		defer o.side.Leave()
		r, err := o.once(ctx, p, s)
		if err != nil {
			end(scenario.ErrOtherSideEnded)
		}
		return r, err
	}

	var other *report.Result
	var otherErr error
	var running sync.WaitGroup
	running.Go(func() { other, otherErr = once(&theirs, labelled) })
	r, err := once(&ours, p)
	running.Wait()

	err = errorOfBoth(err, otherErr, o.beside)
	switch {
	case r == nil:
	case err != nil:
		r.Incomplete, r.Valid = cmp.Or(r.Incomplete, err.Error()), false
	default:
		r.SetBeside(o.beside, other)
	}
	return r, err
}

// errorOfBoth returns the error of the side that has ended the run. It also keeps that of the other
// binary's node if it has died, because no other copy of its log is left.
func errorOfBoth(ours, theirs error, binary string) error {
	if theirs == nil {
		return ours
	}
	theirs = fmt.Errorf("--beside %s: %w", binary, theirs)
	switch {
	case ours == nil, errors.Is(ours, scenario.ErrOtherSideEnded):
		return theirs
	case errors.Is(theirs, target.ErrEnded):
		return errors.Join(ours, theirs)
	}
	return ours
}

// prefixWriter labels every line. Each Write must hold whole lines.
type prefixWriter struct {
	w      io.Writer
	prefix string
}

func (p *prefixWriter) Write(b []byte) (int, error) {
	lines := slices.Collect(strings.Lines(string(b)))
	if _, err := io.WriteString(p.w, p.prefix+strings.Join(lines, p.prefix)); err != nil {
		return 0, err
	}
	return len(b), nil
}
