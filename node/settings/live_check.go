package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// inUse clears what the node's roles do not use, and the details of each feature that is off. Unlike at a
// start, those are no faults, because an operator sets them one at a time and turns the feature on last.
func (c Config) inUse() Config {
	used := c
	for _, s := range rows() {
		if !s.isInUse(&c) {
			s.reset(&used)
		}
	}
	return used
}

// dropFaulty drops the cluster's values that the first fault names, and reports whether any was
// dropped. A value that fails safely stays in force, and only its problem is recorded.
func (c *InForce) dropFaulty() (dropped bool) {
	c.faults = faultsOf(c.inUse().validate())

	for _, f := range c.faults {
		for _, name := range f.Settings {
			if c.Applied[name] != "" && !row(name).failsSafely {
				c.drop(name, f.Error())
				dropped = true
			}
		}
		if dropped {
			return true
		}
	}
	for _, f := range c.faults {
		for _, name := range f.Settings {
			if c.Applied[name] != "" {
				c.problems[name] = f.Error()
			}
		}
	}
	return false
}

func faultsOf(err error) (faults []*Fault) {
	for _, err := range each(err) {
		if f, ok := errors.AsType[*Fault](err); ok {
			faults = append(faults, f)
		}
	}
	return faults
}

// Check implements agent.Settings. It refuses only what the change itself breaks.
func (v *Live) Check(values map[string]string) string {
	was := v.Load()
	if maps.Equal(values, was.Stored.GetValues()) {
		return ""
	}
	from := was.sources
	from.Stored = &controlpb.Settings{Values: values, Drill: from.Stored.GetDrill()}
	c := overlay(*v.own, from)

	for _, name := range slices.Sorted(maps.Keys(c.problems)) {
		if key := keyOfSetting(name); was.problems[name] == "" || was.Stored.GetValues()[key] != values[key] {
			return c.problems[name]
		}
	}
	for _, need := range c.Lacks {
		if !slices.Contains(was.Lacks, need) {
			return fmt.Sprintf("%v is missing; restart the node with that file first", need)
		}
	}
	for _, f := range c.faults {
		if !slices.ContainsFunc(was.faults, func(old *Fault) bool { return old.Error() == f.Error() }) {
			return f.Error()
		}
	}

	// Witnesses send no values, every few seconds, and must not make the loop read files.
	if len(values) > 0 {
		if err := c.tryFiles(); err != nil && was.tryFiles() == nil {
			return err.Error()
		}
	}
	if len(values) > 0 && c.Backup.To != was.Backup.To { // only then, because the loop would wait for a mount that hangs
		if err := c.tryBackupPlace(); err != nil {
			return err.Error()
		}
	}
	return ""
}

func (c *InForce) tryBackupPlace() error {
	if c.inUse().Backup.To == "" {
		return nil
	}
	plan, err := c.WithoutPipes().BackupPlan()
	if err != nil {
		return nil //nolint:nilerr // tryFiles has judged that
	}
	return c.CheckBackupPlace(plan)
}

// tryFiles reads the files of the features that are on. It calls no other service.
func (c *InForce) tryFiles() error {
	used := c.WithoutPipes().inUse()
	var errs []error
	if used.Media.S3.URL != "" && !c.Lacks.Stops("media-store") {
		bucket, err := used.Media.S3.bucket()
		if errs = append(errs, err); err == nil {
			bucket.Close()
		}
	}
	if used.Backup.To != "" && !c.Lacks.Stops("backup-to") {
		_, err := c.WithoutPipes().BackupPlan()
		errs = append(errs, err)
	}
	_, err := used.Push.senders()
	return errors.Join(append(errs, err, used.checkServiceFiles())...)
}
