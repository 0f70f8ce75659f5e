package node

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/internal/clock"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// MaxBackupKeep is the most backups that a schedule keeps.
const MaxBackupKeep = 10_000

// backupProbe is how long a first start or a check waits for the destination of backups.
const backupProbe = 5 * time.Second

// BackupConfig configures scheduled backups. A zero field means its default.
type BackupConfig struct {
	// To is a directory or s3://bucket/prefix. If it is empty, the node makes no backups.
	To    string
	Every time.Duration
	Keep  int
	// KeyFile, if set, holds the key that encrypts the backups.
	KeyFile string
	// S3 says how to reach the bucket. Its URL is unused. Without an endpoint, that of media applies.
	S3 S3Config
}

func (c BackupConfig) withDefaults() BackupConfig {
	c.Every, c.Keep = cmp.Or(c.Every, limits.BackupEvery), cmp.Or(c.Keep, limits.BackupKeep)
	c.S3.Region, c.S3.Style = cmp.Or(c.S3.Region, defaultS3Region), cmp.Or(c.S3.Style, "auto")
	return c
}

func (c BackupConfig) check(check func(ok bool, settings, problem string, args ...any)) {
	unset := BackupConfig{}.withDefaults()
	c = c.withDefaults()
	check(c.Every >= time.Second, "backup-every", "%v is below 1s", c.Every)
	check(c.Keep >= 1 && c.Keep <= MaxBackupKeep, "backup-keep", "%d is not from 1 to %d", c.Keep, MaxBackupKeep)
	_, err := backup.ParseLocation(c.To)
	check(c.To == "" || err == nil, "backup-to", "%v", err)
	check(c.To != "" || c.Every == unset.Every && c.Keep == unset.Keep && c.KeyFile+c.S3.Endpoint == "",
		"backup-to,backup-every,backup-keep,backup-key-file,backup-s3-endpoint", "these settings have no effect without backup-to")
	check(c.S3.Endpoint != "" || c.S3 == unset.S3, "backup-s3-endpoint,backup-s3-region,backup-s3-style,backup-s3-access-key-file,backup-s3-secret-file",
		"these settings have no effect without backup-s3-endpoint")
}

// scheduledBackups keeps the schedule at the settings in force.
type scheduledBackups struct {
	service *backup.Service // nil until it is open
	disk    *diskSpace
	keyName *string // see live.backupKey

	plan       *backup.Schedule                // nil if this node makes no backups
	onDataDisk atomic.Pointer[backup.Schedule] // the last one that was found to share the data's disk
}

// build plans no backups on a node that lacks one of their files: without the key they would not be encrypted.
func (s *scheduledBackups) build(c *liveConfig) error {
	s.plan, *s.keyName = nil, ""
	if !c.Place.isDataNode() && c.Backup.To != "" && c.fromCluster()["backup-to"] == "" {
		c.Log.Warn("this node ignores backup-to, because only data nodes make scheduled backups")
	}
	if !c.Place.isDataNode() || c.Backup.To == "" || c.lacks.Stops("backup-to") {
		return nil
	}

	plan, err := c.backupPlan()
	if err != nil {
		return err
	}
	s.guardDisk(plan)
	s.plan, *s.keyName = plan, plan.KeyName()
	return nil
}

// backupPlan ignores an endpoint beside a directory, unless both are the node's own.
func (c *liveConfig) backupPlan() (*backup.Schedule, error) {
	cfg, values := c.Config, c.fromCluster()
	if !strings.HasPrefix(cfg.Backup.To, "s3://") && values["backup-to"]+values["backup-s3-endpoint"] != "" {
		cfg.Backup.S3.Endpoint = ""
	}
	return cfg.backupSchedule()
}

// follow starts no schedule before the first view, which may tell of a drill or a key.
func (s *scheduledBackups) follow(c *liveConfig) {
	if s.service != nil && c.hasView {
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

// backupSchedule reads the files that the settings name.
func (c Config) backupSchedule() (*backup.Schedule, error) {
	b := c.Backup.withDefaults()
	fault := func(err error) error { return &Fault{[]string{"backup-to"}, err.Error()} }
	dir, err := backup.ParseLocation(b.To)
	if err != nil {
		return nil, fault(err)
	}
	if dir == "" && b.S3.Endpoint == "" {
		b.S3 = c.Media.S3
	}
	if dir != "" {
		if b.To, err = filepath.Abs(dir); err != nil {
			return nil, fault(err)
		}
	}
	o := backup.Options{Endpoint: b.S3.Endpoint, Region: b.S3.Region, Style: b.S3.Style, AccessKeyFile: b.S3.AccessKeyFile, SecretFile: b.S3.SecretFile, Prefix: "backup-"}
	if b.KeyFile != "" {
		o.KeyFile = &b.KeyFile
	}
	plan := &backup.Schedule{To: b.To, Every: b.Every, Keep: b.Keep}
	if plan.Folder, plan.Key, err = o.Resolve(b.To); err != nil {
		return nil, err
	}
	return plan, nil
}

// checkBackupPlace refuses a directory in the data directory. One that hangs is on another file system.
func (c Config) checkBackupPlace(plan *backup.Schedule) error {
	if _, isDir := plan.Folder.(backup.Directory); !isDir {
		return nil
	}
	const wait = time.Second // the first loop calls this too, and must not miss an election timeout
	err := c.files.unlessHung(plan.To, wait, func() error {
		if datadir.Contains(c.Data, plan.To) {
			return &Fault{[]string{"backup-to", "data"}, plan.To + " is inside the data directory, and would be lost with it; choose a place on another disk"}
		}
		return nil
	})
	if errors.Is(err, errHangs) {
		return nil
	}
	return err
}

// probeBackups lists the destination.
func probeBackups(plan *backup.Schedule) error {
	ctx, cancel := context.WithTimeoutCause(context.Background(), backupProbe, errHangs)
	defer cancel()
	_, err := plan.Folder.List(ctx, 1)
	return settingError("backup-to: "+plan.To, err)
}
