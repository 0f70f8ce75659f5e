package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/rookery-im/rookery/bench/report"
)

func (o *options) show(out io.Writer, r *report.Result) error {
	if o.verbose {
		return report.Table(out, r)
	}
	return report.Screen(out, r)
}

// saveFailure writes a result that has the error and no measurements. The result overwrites any output files of an
// earlier run, which could be mistaken for this run's.
func (o *options) saveFailure(p Program, name string, why error) error {
	r := report.New(name)
	r.Incomplete, r.Valid, r.Command, r.Version = why.Error(), false, p.Command, p.Version
	r.Load, r.Part = o.load, o.part
	r.Require(o.required)
	return o.save(r)
}

func (o *options) save(r *report.Result) error {
	var err error
	if o.json != "" {
		err = o.writeJSON(r)
	}
	if o.html != "" {
		err = errors.Join(err, writeHTML(o.html, r))
	}
	return err
}

func (o *options) writeJSON(r *report.Result) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	if data = append(data, '\n'); o.jsonOut != nil {
		_, err = o.jsonOut.Write(data)
	} else {
		err = os.WriteFile(o.json, data, 0o644)
	}
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	return nil
}

func writeHTML(path string, r *report.Result) error {
	f, err := os.Create(path)
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	return errors.Join(report.HTML(f, r), f.Close())
}
