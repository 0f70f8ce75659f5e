package bench

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"

	"github.com/rookery-im/rookery/bench/report"
)

// merge combines the parts of a run into one result.
func merge(p Program, args []string) error {
	var o options
	fs := flag.NewFlagSet("rookery bench merge", flag.ContinueOnError)
	o.outputFlags(fs)
	paths, err := parseFiles(p, fs, "PART.json ...", args)
	if err != nil {
		return err
	}
	if err := errors.Join(o.checkOutputs(), o.checkParts(paths)); err != nil {
		return &UsageError{err}
	}
	if o.json == standardOutput {
		o.jsonOut, p.Out = p.Out, p.Err
	}

	var files []report.File
	var errs []error
	for _, path := range paths {
		f := report.File{Name: path, Result: new(report.Result)}
		if err := readResult(path, f.Result); err != nil {
			errs = append(errs, err)
		} else {
			files = append(files, f)
		}
	}
	r, err := report.Merge(files)
	if err = errors.Join(append(errs, err)...); err != nil {
		name := "merge"
		if len(files) > 0 {
			name = files[0].Scenario
		}
		return errors.Join(fmt.Errorf("bench merge: %w", err), o.saveFailure(p, name, err))
	}
	r.Command = p.Command
	r.Require(o.required)
	return cmp.Or(errors.Join(o.save(r), o.show(p.Out, r)), judge(r))
}

// checkParts prevents the merged result from overwriting the file of a part.
func (o *options) checkParts(paths []string) error {
	if len(paths) == 0 {
		return errors.New("bench merge: pass the --json file of each part")
	}
	for _, path := range paths {
		for _, output := range []string{o.json, o.html} {
			in, inErr := os.Stat(path)
			out, outErr := os.Stat(output)
			if inErr == nil && outErr == nil && os.SameFile(in, out) {
				return fmt.Errorf("bench merge: %s is both an input and an output file", path)
			}
		}
	}
	return nil
}
