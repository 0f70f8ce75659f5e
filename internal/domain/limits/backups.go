package limits

import "time"

// The defaults of scheduled backups.
const (
	BackupEvery = 24 * time.Hour
	BackupKeep  = 7
)
