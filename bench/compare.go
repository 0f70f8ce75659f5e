package bench

import (
	"errors"
	"flag"
	"fmt"
	"strings"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/internal/flaghelp"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// parseFiles returns a command's file arguments. Flags may follow the files.
func parseFiles(p Program, fs *flag.FlagSet, usage string, args []string) (paths []string, err error) {
	for ; len(args) > 0; args = fs.Args()[min(1, fs.NArg()):] {
		err := parseFlags(fs, args)
		if errors.Is(err, flag.ErrHelp) {
			fmt.Fprintln(p.Err, "Usage:", fs.Name(), usage)
			flaghelp.Print(p.Err, fs)
		}
		if err != nil {
			return nil, err
		}
		paths = append(paths, fs.Args()[:min(1, fs.NArg())]...)
	}
	return paths, nil
}

// compare shows two results side by side. With --require, it fails unless both results are valid and were measured
// under the same load.
func compare(p Program, args []string) error {
	var required []report.Requirement
	fs := flag.NewFlagSet("rookery bench compare", flag.ContinueOnError)
	requireFlag(fs, &required, "exit with code 1 unless the ratio of a metric (new / old) meets this `threshold`, such as 'deliverMs.p99<1.2'; repeatable")
	paths, err := parseFiles(p, fs, "BEFORE.json AFTER.json", args)
	if err != nil {
		return err
	}
	if len(paths) != 2 {
		return &UsageError{errors.New("bench compare: two files are needed: BEFORE.json AFTER.json")}
	}

	var both [2]report.Result
	var errs []error
	for i, path := range paths {
		if err := readResult(path, &both[i]); err != nil {
			return fmt.Errorf("bench compare: %w", err)
		}
		if both[i].Load == nil {
			both[i].Load = loadOfCommand(&both[i])
		}
		if err := soundness(&both[i]); err != nil && len(required) > 0 {
			errs = append(errs, fmt.Errorf("%s: %w", path, err))
		}
	}
	if err := report.Compare(p.Out, &both[0], &both[1]); err != nil {
		return err
	}
	if differences := report.LoadDifferences(&both[0], &both[1]); differences != nil && len(required) > 0 {
		return errors.Join(append(errs, fmt.Errorf("requirements cannot be checked, because the two runs had different loads: in %s, %s", paths[1], strings.Join(differences, "; ")))...)
	}
	for _, q := range required {
		errs = append(errs, missed(q.CheckRatio(&both[0], &both[1])))
	}
	return errors.Join(errs...)
}

// resultMax bounds the bytes of a result.
const resultMax = 1 << 30

func readResult(path string, into *report.Result) error {
	data, err := plaintext.ReadFile(path, resultMax)
	if err != nil {
		return err
	}
	r, err := report.Parse(data)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if *into = *r; into.Scenario == "" {
		return fmt.Errorf("%s is not a benchmark result; pass a file written by rookery bench --json", path)
	}
	return nil
}
