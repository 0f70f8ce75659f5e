package settings

import (
	"errors"
	"strings"
	"time"

	"github.com/rookery-im/rookery/node"
)

func backups() []Setting {
	return []Setting{{
		Name: "backup-to", Scope: Service, Doc: "Where scheduled backups go, each in a folder of its own (see docs/operators/backup.md). By default, there are none",
		kind: respelled(text(func(c *Config) *string { return &c.Node.Backup.To }, "a directory or s3://bucket/prefix"), withoutBackupCredentials),
	}, {
		Name: "backup-every", Scope: Service, Doc: "Time between the starts of two scheduled backups",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.Backup.Every }, least(duration(), time.Second)),
	}, {
		Name: "backup-keep", Scope: Service, Doc: "Number of scheduled backups to keep. Older ones are deleted after each success",
		kind: scalar(func(c *Config) *int { return &c.Node.Backup.Keep }, within(number[int](), 1, node.MaxBackupKeep)),
	}, {
		Name: "backup-key-file", Scope: ServiceFile, Doc: "Key that encrypts scheduled backups: a line of at least 16 characters. Read at start",
		kind: file(func(c *Config) *string { return &c.Node.Backup.KeyFile }),
	}, {
		Name: "backup-s3-endpoint", Scope: Service, Doc: "Address of the S3 service for backups, without the bucket. By default, all media-s3 settings apply",
		kind: respelled(endpoint(func(c *Config) *string { return &c.Node.Backup.S3.Endpoint }, "an http:// or https:// URL", "http", "https"), withoutBackupCredentials),
	}, {
		Name: "backup-s3-region", Scope: Service, Doc: "Region of the bucket for backups",
		kind: required(func(c *Config) *string { return &c.Node.Backup.S3.Region }, "a name"),
	}, {
		Name: "backup-s3-style", Scope: Service, Doc: styleDoc,
		kind: choice(func(c *Config) *string { return &c.Node.Backup.S3.Style }, "auto", "path", "host"),
	}, {
		Name: "backup-s3-access-key-file", Scope: ServiceFile, Doc: "Access key id for the bucket for backups. Read at start",
		kind: file(func(c *Config) *string { return &c.Node.Backup.S3.AccessKeyFile }),
	}, {
		Name: "backup-s3-secret-file", Scope: ServiceFile, Doc: "Secret access key for the bucket for backups. Read at start",
		kind: file(func(c *Config) *string { return &c.Node.Backup.S3.SecretFile }),
	}}
}

func withoutBackupCredentials(url string) (string, error) {
	if !strings.HasPrefix(url, "/") && strings.Contains(url, ":") && strings.ContainsAny(url, "@?") {
		return "", errors.New("a URL must not contain credentials or a query; use backup-s3-access-key-file and backup-s3-secret-file")
	}
	return url, nil
}
