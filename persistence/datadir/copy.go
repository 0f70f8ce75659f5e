package datadir

import (
	"errors"
	"fmt"
)

const copyName = "refused-copy"

// ErrCopy means that this directory's node has run from another directory, or has newer data.
var ErrCopy = errors.New("this data directory is marked as a copy")

// RefuseAsCopy makes Begin fail from now on, and returns that error. Otherwise a copy that is
// restarted again and again would take the original's place, with old data, at its next restart.
// Any goroutine may call it.
func (d *Dir) RefuseAsCopy(evidence string) error {
	d.marking.Lock()
	defer d.marking.Unlock()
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
	return fmt.Errorf("%w (%s). First check that node %d is running from its other directory, and that `rookery ctl status` on another member says OK. "+
		"If this directory has the node's newest data instead, stop the other process and delete %s, which removes the mark; doing so "+
		"with older data can lose messages. If the other process is the healthy member, empty %s to join as a new node. "+
		"If there is no other process, replace the node (docs/operators/repair.md)", ErrCopy, evidence, d.Number(), d.part(copyName), d.path)
}
