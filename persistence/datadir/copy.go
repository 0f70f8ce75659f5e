package datadir

import (
	"errors"
	"fmt"
)

const copyName = "refused-copy"

// ErrCopy means that another process was running as this directory's node.
var ErrCopy = errors.New("this data directory is a copy of a node that was still running")

// RefuseAsCopy makes Begin fail from now on, and returns that error. Otherwise a copy that is
// restarted again and again would take the original's place, with old data, at its next restart.
func (d *Dir) RefuseAsCopy(evidence string) error {
	return errors.Join(d.copyError(evidence), replace(d.path, copyName, []byte(evidence)))
}

func (d *Dir) checkNoCopy() error {
	evidence, err := d.read(copyName)
	if err != nil || evidence == nil {
		return err
	}
	return d.copyError(string(evidence))
}

func (d *Dir) copyError(evidence string) error {
	return fmt.Errorf("%w (%s). To add a node, empty %s and join the cluster. "+
		"To move the node, stop it, empty %[3]s, and copy its directory again", ErrCopy, evidence, d.path)
}
