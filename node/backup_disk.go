package node

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/persistence/store"
)

// DataDisk is what a backup on a node's machine must know of the node's disk. GET /v1/about has it.
type DataDisk struct {
	Data string `json:"data"`
	// KeepFree is how many bytes must stay free for the node to work without a problem.
	KeepFree int64 `json:"keepFree"`
}

// Room fails if a backup in dir is on the data's disk, and would take the node's reserve by growing.
func (d DataDisk) Room(dir string, bytes int) error {
	free, shared := d.sharedWith(dir)
	if !shared || free-int64(bytes) >= d.KeepFree {
		return nil
	}
	return fmt.Errorf("the backup does not fit on the node's data disk, where %d MiB must stay free "+
		"(see disk-reserve and media-reserve); free some space, or keep backups on another disk", d.KeepFree>>20)
}

// sharedWith reports whether dir, which need not exist yet, takes its space from the data's disk.
// It compares free bytes, because subvolumes and datasets of one pool have different device numbers.
func (d DataDisk) sharedWith(dir string) (free int64, shared bool) {
	const writtenMeanwhile = 1 << 20
	there, err := store.FreeBytes(dir)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return d.sharedWith(parent)
	}
	free, dataErr := store.FreeBytes(d.Data)
	return free, err == nil && dataErr == nil && max(free-there, there-free) < writtenMeanwhile
}

// guardDisk protects a schedule whose destination is a directory.
func (s *scheduledBackups) guardDisk(plan *backup.Schedule) {
	dir, isDir := plan.Folder.(backup.Directory)
	if !isDir {
		return
	}
	last, err := s.disk.dir.BackupDirectory()
	if err != nil { // not worth refusing to start
		s.disk.cfg.Log.Warn("cannot read the backup directory of the previous run; trusting backup-to", "err", err)
	}
	plan.Disk = &backup.Disk{
		Dir: dir, Marked: last == plan.To,
		Remember: func() error { return s.disk.dir.SetBackupDirectory(plan.To) },
		Room:     func(bytes int) error { return DataDisk{s.disk.cfg.Data, s.disk.keepFree()}.Room(plan.To, bytes) },
		Present: func() {
			if _, shared := (DataDisk{Data: s.disk.cfg.Data}).sharedWith(plan.To); shared {
				settings.LogWarning(s.disk.cfg.Log, sameDiskWarning)
				s.onDataDisk.Store(plan)
			}
		},
	}
}

var sameDiskWarning = status.Problem{
	Kind:  "backup-disk",
	Cause: "backup-to is on the same disk as its data, and would be lost with it",
	Next:  "Choose another disk or S3, or copy the backups elsewhere.",
}

func (s *scheduledBackups) diskWarning() *status.Problem {
	if plan := s.onDataDisk.Load(); plan == nil || plan != s.service.Schedule() {
		return nil
	}
	return &sameDiskWarning
}
