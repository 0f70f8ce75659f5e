package settings

import (
	"errors"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
)

const styleDoc = "Where a request names the bucket: in the path, or in the host. With auto, it is the host for AWS, Google and Alibaba, and the path for others"

func media() []Setting {
	return []Setting{{
		Name: "media-size", Scope: Service, Doc: "Largest image, video or audio file",
		kind: scalar(func(c *Config) *int64 { return &c.Node.Media.MaxBytes }, within(size[int64](), 1, limits.MediaBytesMax)),
	}, {
		Name: "media-document-size", Scope: Service, Doc: "Largest document",
		kind: scalar(func(c *Config) *int64 { return &c.Node.Media.DocumentMaxBytes }, within(size[int64](), 1, limits.MediaBytesMax)),
	}, {
		Name: "media-quota", Scope: Service, Doc: "What one user may upload on one day (UTC)",
		kind: scalar(func(c *Config) *int64 { return &c.Node.Media.Quota }, within(size[int64](), 1, 1<<50)),
	}, {
		Name: "vault-size", Scope: Service, Doc: "Total size of the media files that one user's vault may keep from expiring",
		kind: scalar(func(c *Config) *int64 { return &c.Node.Media.VaultBytes }, within(size[int64](), 1, 1<<50)),
	}, {
		Name: "media-reserve", Scope: Machine, Doc: "Disk space that media leaves free for messages, in addition to disk-reserve",
		kind: scalar(func(c *Config) *int64 { return &c.Node.Media.Reserve }, within(size[int64](), 1<<20, 1<<50)),
	}, {
		Name: "media-public-url", Scope: Service, Doc: "Where signed links point, such as a CDN that forwards /v1/media/ to the nodes. By default, the host that the client asked",
		kind: endpoint(func(c *Config) *string { return &c.Node.Media.PublicURL }, "an http:// or https:// URL", "http", "https"),
	}, {
		Name: "media-sweep-every", Scope: Machine, Doc: "Interval at which a node deletes unused media files, and repairs missing and damaged ones",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.Media.SweepEvery }, least(duration(), time.Second)),
	}, {
		Name: "media-store", Scope: Service, Doc: "Bucket that keeps the media files. By default, they are in the data directory",
		kind: respelled(text(func(c *Config) *string { return &c.Node.Media.S3.URL }, "s3://bucket/prefix"), withoutCredentials),
	}, {
		Name: "media-s3-endpoint", Scope: Service, Doc: "Address of the S3 service, without the bucket",
		kind: respelled(endpoint(func(c *Config) *string { return &c.Node.Media.S3.Endpoint }, "an http:// or https:// URL", "http", "https"), withoutCredentials),
	}, {
		Name: "media-s3-region", Scope: Service, Doc: "Region of the bucket",
		kind: required(func(c *Config) *string { return &c.Node.Media.S3.Region }, "a name"),
	}, {
		Name: "media-s3-style", Scope: Service, Doc: styleDoc,
		kind: choice(func(c *Config) *string { return &c.Node.Media.S3.Style }, "auto", "path", "host"),
	}, {
		Name: "media-s3-access-key-file", Scope: ServiceFile, Doc: "Access key id for the bucket. Read at start",
		kind: file(func(c *Config) *string { return &c.Node.Media.S3.AccessKeyFile }),
	}, {
		Name: "media-s3-secret-file", Scope: ServiceFile, Doc: "Secret access key for the bucket. Read at start",
		kind: file(func(c *Config) *string { return &c.Node.Media.S3.SecretFile }),
	}}
}

// withoutCredentials refuses a URL that may hold a secret, and does not quote it.
func withoutCredentials(url string) (string, error) {
	if strings.ContainsAny(url, "@?") {
		return "", errors.New("the URL must not contain credentials or a query; use media-s3-access-key-file and media-s3-secret-file")
	}
	return url, nil
}
