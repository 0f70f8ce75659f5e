package status

import (
	"time"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Backup is the newest complete backup of the schedule. Its fields are zero until there is one.
type Backup struct {
	// Node is the number of the node that made it. A directory is on that node's machine.
	Node     uint16    `json:"node,omitempty"`
	Location string    `json:"location,omitempty"`
	Started  time.Time `json:"started,omitzero"`
}

// backup is nil if no node that answers has a schedule.
func (rs Reports) backup() *Backup {
	var newest *controlpb.BackupReport
	for _, r := range rs {
		if b := r.GetBackup(); newest == nil || b.GetStarted() > newest.GetStarted() {
			newest = b
		}
	}
	switch {
	case newest == nil:
		return nil
	case newest.GetLocation() == "":
		return &Backup{}
	}
	return &Backup{uint16(newest.GetHolder()), newest.GetLocation(), time.Unix(newest.GetStarted(), 0).UTC()}
}
