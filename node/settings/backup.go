package settings

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/datadir"
)

func backupRows() []Setting {
	return []Setting{{
		Name: "backup-to", Scope: Service, Doc: "Destination of scheduled backups. Each backup is written to a separate subdirectory (see docs/operators/backup.md). If empty, no backups are scheduled",
		kind: respelled(text(func(c *Config) *string { return &c.Backup.To }, "a directory or s3://bucket/prefix"), withoutBackupCredentials), check: checkLocation, checkShared: isAbsolute,
		usedBy: dataNodes, safer: service.Given, failsSafely: true, isOffInDrill: true, isComparedApart: true, try: tryBackups,
	}, {
		Name: "backup-every", Scope: Service, Doc: "Interval between scheduled backups, measured from the start of one to the start of the next",
		kind: scalar(func(c *Config) *time.Duration { return &c.Backup.Every }, least(duration(), time.Second)), byDefault: limits.BackupEvery, zero: isDefault, isStrict: true,
		usedBy: dataNodes, safer: service.Larger, deletes: true, failsSafely: true, feature: "backup-to",
	}, {
		Name: "backup-keep", Scope: Service, Doc: "Number of scheduled backups to keep. Older backups are deleted after each successful backup",
		kind: scalar(func(c *Config) *int { return &c.Backup.Keep }, within(number[int](), 1, MaxBackupKeep)), byDefault: limits.BackupKeep, zero: isDefault, isStrict: true,
		usedBy: dataNodes, safer: service.Larger, deletes: true, failsSafely: true, feature: "backup-to",
	}, {
		Name: "backup-key-file", Scope: ServiceFile, Doc: "File with the key that encrypts scheduled backups. The key is one line of at least 16 characters. The file is read at startup",
		kind: file(func(c *Config) *string { return &c.Backup.KeyFile }), content: checkBackupKey,
		usedBy: dataNodes, safer: service.Given, feature: "backup-to", inherited: alone, isComparedApart: true,
		needed: by(dataNodes, "backup-to", when{Setting: "backup-key-file"}),
	}, {
		Name: "backup-s3-endpoint", Scope: Service, Doc: "URL of the S3 service for backups, without the bucket name. If empty, backups use the endpoint, region, style and credentials from the media-s3 settings",
		kind:   respelled(endpoint(func(c *Config) *string { return &c.Backup.S3.Endpoint }, "an http:// or https:// URL", "http", "https"), withoutBackupCredentials),
		usedBy: dataNodes, safer: service.Given, failsSafely: true, feature: "backup-to", triesFeature: true,
	}, {
		Name: "backup-s3-region", Scope: Service, Doc: "Region of the backup bucket",
		kind: required(func(c *Config) *string { return &c.Backup.S3.Region }, "a name"), byDefault: defaultS3Region, zero: isDefault,
		usedBy: dataNodes, safer: service.Given, failsSafely: true, feature: "backup-s3-endpoint", triesFeature: true,
	}, {
		Name: "backup-s3-style", Scope: Service, Doc: styleDoc,
		kind: choice(func(c *Config) *string { return &c.Backup.S3.Style }, "auto", "path", "host"), byDefault: "auto", zero: isDefault,
		usedBy: dataNodes, safer: service.Given, failsSafely: true, feature: "backup-s3-endpoint", triesFeature: true,
	}, {
		Name: "backup-s3-access-key-file", Scope: ServiceFile, Doc: "File with the access key id for the backup bucket. The file is read at startup",
		kind: file(func(c *Config) *string { return &c.Backup.S3.AccessKeyFile }), content: checkCredential,
		feature: "backup-s3-endpoint",
		needed:  by(dataNodes, "backup-to", when{Setting: "backup-to", Has: `"s3://`}, when{Setting: "backup-s3-endpoint"}),
	}, {
		Name: "backup-s3-secret-file", Scope: ServiceFile, Doc: "File with the secret access key for the backup bucket. The file is read at startup",
		kind: file(func(c *Config) *string { return &c.Backup.S3.SecretFile }), content: checkCredential,
		feature: "backup-s3-endpoint",
		needed:  by(dataNodes, "backup-to", when{Setting: "backup-to", Has: `"s3://`}, when{Setting: "backup-s3-endpoint"}),
	}}
}

func withoutBackupCredentials(url string) (string, error) {
	if !strings.HasPrefix(url, "/") && strings.Contains(url, ":") && strings.ContainsAny(url, "@?") {
		return "", errors.New("a URL must not contain credentials or a query; use backup-s3-access-key-file and backup-s3-secret-file")
	}
	return url, nil
}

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

func (c BackupConfig) check(check func(ok bool, settings, problem string, args ...any)) {
	unset := DefaultConfig().Backup
	check(c.To != "" || c.Every == unset.Every && c.Keep == unset.Keep && c.KeyFile+c.S3.Endpoint == "",
		"backup-to,backup-every,backup-keep,backup-key-file,backup-s3-endpoint", "these settings have no effect without backup-to")
	check(c.S3.Endpoint != "" || c.S3 == unset.S3, "backup-s3-endpoint,backup-s3-region,backup-s3-style,backup-s3-access-key-file,backup-s3-secret-file",
		"these settings have no effect without backup-s3-endpoint")
}

// BackupPlan ignores an endpoint beside a directory, unless both are the node's own.
func (c *InForce) BackupPlan() (*backup.Schedule, error) {
	cfg, values := c.Config, c.FromCluster()
	if !strings.HasPrefix(cfg.Backup.To, "s3://") && values["backup-to"]+values["backup-s3-endpoint"] != "" {
		cfg.Backup.S3.Endpoint = ""
	}
	return cfg.backupSchedule()
}

// backupSchedule reads the files that the settings name.
func (c Config) backupSchedule() (*backup.Schedule, error) {
	b := c.Backup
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

// CheckBackupPlace refuses a directory in the data directory. One that hangs is on another file system.
func (c Config) CheckBackupPlace(plan *backup.Schedule) error {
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

// ProbeBackups lists the destination.
func ProbeBackups(plan *backup.Schedule) error {
	ctx, cancel := context.WithTimeoutCause(context.Background(), backupProbe, errHangs)
	defer cancel()
	_, err := plan.Folder.List(ctx, 1)
	return Blame("backup-to: "+plan.To, err)
}

func checkLocation(to string) error {
	_, err := backup.ParseLocation(to)
	return err
}

func isAbsolute(to string) error {
	if !strings.Contains(to, "://") && !filepath.IsAbs(to) {
		return errors.New("each node has its own working directory; give an absolute path")
	}
	return nil
}

func checkBackupKey(_, path string) error {
	_, _, err := (&backup.Options{KeyFile: &path, Prefix: "backup-"}).Resolve(".")
	return err
}
