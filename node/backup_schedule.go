package node

import (
	"sync/atomic"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/clock"
	"github.com/rookery-im/rookery/node/settings"
)

// scheduledBackups keeps the schedule at the settings in force.
type scheduledBackups struct {
	service *backup.Service // nil until it is open
	disk    *diskSpace
	keyName *string // see live.backupKey

	plan       *backup.Schedule                // nil if this node makes no backups
	onDataDisk atomic.Pointer[backup.Schedule] // the last one that was found to share the data's disk
}

// build plans no backups on a node that lacks one of their files: without the key they would not be encrypted.
func (s *scheduledBackups) build(c *settings.InForce) error {
	s.plan, *s.keyName = nil, ""
	if !c.IsDataNode() && c.Backup.To != "" && c.FromCluster()["backup-to"] == "" {
		c.Log.Warn("this node ignores backup-to, because only data nodes make scheduled backups")
	}
	if !c.IsDataNode() || c.Backup.To == "" || c.Lacks.Stops("backup-to") {
		return nil
	}

	plan, err := c.BackupPlan()
	if err != nil {
		return err
	}
	s.guardDisk(plan)
	s.plan, *s.keyName = plan, plan.KeyName()
	return nil
}

// follow starts no schedule before the first view, which may tell of a drill or a key.
func (s *scheduledBackups) follow(c *settings.InForce) {
	if s.service != nil && c.HasView {
		s.service.SetSchedule(s.plan)
	}
}

func (n *Node) backupTerms() backup.Terms {
	b := n.live.Load().Backup
	return backup.Terms{
		Every: b.Every, Keep: b.Keep,
		WrongClock: n.clock.Overruled(), KeepAll: n.clock.Compare().Standing != clock.Agreed,
	}
}
