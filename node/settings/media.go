package settings

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

const styleDoc = "S3 addressing style, which puts the bucket name either in the URL's path or in its host name. The value `auto` selects the `host` style for AWS, Google and Alibaba, and the `path` style for other providers"

func mediaRows() []Setting {
	return []Setting{{
		Name: "media-size", Scope: Service, Doc: "Maximum size of an image, video or audio file",
		kind: scalar(func(c *Config) *int64 { return &c.Media.MaxBytes }, within(size[int64](), 1, limits.MediaBytesMax)), byDefault: limits.MediaBytes, zero: isDefault, isStrict: true,
		usedBy: allNodes, safer: service.Smaller,
	}, {
		Name: "media-document-size", Scope: Service, Doc: "Maximum size of a document",
		kind: scalar(func(c *Config) *int64 { return &c.Media.DocumentMaxBytes }, within(size[int64](), 1, limits.MediaBytesMax)), byDefault: limits.MediaDocumentBytes, zero: isDefault, isStrict: true,
		usedBy: allNodes, safer: service.Smaller,
	}, {
		Name: "media-quota", Scope: Service, Doc: "Maximum total size of the files that one user may upload per day (UTC)",
		kind: scalar(func(c *Config) *int64 { return &c.Media.Quota }, within(size[int64](), 1, 1<<50)), byDefault: int64(limits.MediaQuota), zero: isDefault,
		usedBy: dataNodes, safer: service.Smaller,
	}, {
		Name: "vault-size", Scope: Service, Doc: "Maximum total size of the media files that one user's vault (encrypted backup) refers to. These files do not expire",
		kind: scalar(func(c *Config) *int64 { return &c.Media.VaultBytes }, within(size[int64](), 1, 1<<50)), byDefault: int64(limits.VaultBytes), zero: isDefault,
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "media-reserve", Scope: Machine, Doc: "Disk space that is reserved for messages, and that media files may not use. It is reserved in addition to disk-reserve",
		kind: scalar(func(c *Config) *int64 { return &c.Media.Reserve }, within(size[int64](), 1<<20, 1<<50)), byDefault: int64(limits.MediaReserve), zero: isDefault,
	}, {
		Name: "media-public-url", Scope: Service, Doc: "Base URL of signed media links, such as the URL of a CDN that forwards /v1/media/ to the nodes. The default is the host to which the client sent its request",
		kind:   endpoint(func(c *Config) *string { return &c.Media.PublicURL }, "an http:// or https:// URL", "http", "https"),
		usedBy: gateways, safer: service.Given, failsSafely: true,
	}, {
		Name: "media-sweep-every", Scope: Machine, Doc: "How often a node deletes unused media files and repairs missing or damaged files",
		kind: scalar(func(c *Config) *time.Duration { return &c.Media.SweepEvery }, least(duration(), time.Second)), byDefault: limits.MediaSweepEvery, zero: isDefault,
	}, {
		Name: "media-store", Scope: Service, Doc: "S3 bucket in which media files are stored. By default, media files are stored in the data directory",
		kind: respelled(text(func(c *Config) *string { return &c.Media.S3.URL }, "s3://bucket/prefix"), withoutCredentials), check: checkBucketURL,
		usedBy: allNodes, safer: service.Given, failsSafely: true, isOffInDrill: true, try: tryBucket,
	}, {
		Name: "media-s3-endpoint", Scope: Service, Doc: "URL of the S3 service for media files, without the bucket name",
		kind:   respelled(endpoint(func(c *Config) *string { return &c.Media.S3.Endpoint }, "an http:// or https:// URL", "http", "https"), withoutCredentials),
		usedBy: allNodes, safer: service.Given, failsSafely: true, feature: "media-store", triesFeature: true,
	}, {
		Name: "media-s3-region", Scope: Service, Doc: "Region of the media bucket",
		kind: required(func(c *Config) *string { return &c.Media.S3.Region }, "a name"), byDefault: defaultS3Region, zero: isDefault,
		usedBy: allNodes, safer: service.Given, failsSafely: true, feature: "media-store", triesFeature: true,
	}, {
		Name: "media-s3-style", Scope: Service, Doc: styleDoc,
		kind: choice(func(c *Config) *string { return &c.Media.S3.Style }, "auto", "path", "host"), byDefault: "auto", zero: isDefault,
		usedBy: allNodes, safer: service.Given, failsSafely: true, feature: "media-store", triesFeature: true,
	}, {
		Name: "media-s3-access-key-file", Scope: ServiceFile, Doc: "File with the access key id for the media bucket. The file is read at startup",
		kind: file(func(c *Config) *string { return &c.Media.S3.AccessKeyFile }), content: checkCredential,
		feature: "media-store",
		needed:  by(allNodes, "media-store"),
	}, {
		Name: "media-s3-secret-file", Scope: ServiceFile, Doc: "File with the secret access key for the media bucket. The file is read at startup",
		kind: file(func(c *Config) *string { return &c.Media.S3.SecretFile }), content: checkCredential,
		feature: "media-store",
		needed:  by(allNodes, "media-store"),
	}}
}

// withoutCredentials refuses a URL that may hold a secret, and does not quote it.
func withoutCredentials(url string) (string, error) {
	if strings.ContainsAny(url, "@?") {
		return "", errors.New("the URL must not contain credentials or a query; use media-s3-access-key-file and media-s3-secret-file")
	}
	return url, nil
}

// MediaConfig configures media. A zero field means its default.
type MediaConfig struct {
	// MaxBytes limits an image, a video or a recording, and DocumentMaxBytes a document.
	MaxBytes, DocumentMaxBytes int64
	// Quota is how many bytes a user may upload on one day.
	Quota int64
	// VaultBytes limits the files that one vault lists, together.
	VaultBytes int64
	// Reserve is how many bytes media leaves free on the disk, besides Config.DiskReserve.
	Reserve int64
	// PublicURL begins every signed link.
	PublicURL string
	// SweepEvery is the time between two sweeps of the node's files.
	SweepEvery time.Duration
	// S3, if its URL is set, keeps the files instead of the data directory.
	S3 S3Config
}

const defaultS3Region = "us-east-1"

// S3Config names the bucket that keeps the media files.
type S3Config struct {
	// URL is s3://bucket/prefix. If it is empty, the files are in the data directory.
	URL string
	// Endpoint is the http:// or https:// URL of the service.
	Endpoint, Region string
	// Style is "path", "host" or "auto": where a request names the bucket.
	Style string
	// AccessKeyFile and SecretFile hold the credentials.
	AccessKeyFile, SecretFile string
}

func (c S3Config) check(check func(ok bool, settings, problem string, args ...any)) {
	if c.URL == "" {
		check(c.Endpoint+c.AccessKeyFile+c.SecretFile == "", "media-store,media-s3-endpoint,media-s3-access-key-file,media-s3-secret-file",
			"the S3 settings have no effect without media-store")
		return
	}
	u, err := url.Parse(c.Endpoint)
	isWebAddress := err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
	check(isWebAddress && strings.Trim(u.Path, "/") == "",
		"media-store,media-s3-endpoint", "a bucket needs the URL of its service, without a path, such as https://s3.eu-west-1.amazonaws.com")
	check(c.AccessKeyFile != "" && c.SecretFile != "", "media-store,media-s3-access-key-file,media-s3-secret-file",
		"a bucket needs both files; credentials are never taken from the environment")
}

func (c S3Config) bucket() (*media.Bucket, error) {
	key, keyErr := ReadCredential("media-s3-access-key-file", c.AccessKeyFile)
	secret, secretErr := ReadCredential("media-s3-secret-file", c.SecretFile)
	if err := errors.Join(keyErr, secretErr); err != nil {
		return nil, err
	}
	bucket, err := media.NewBucket(media.BucketConfig{URL: c.URL, Endpoint: c.Endpoint, Region: c.Region, Style: c.Style, AccessKey: key, Secret: secret})
	return bucket, Blame("media-s3-endpoint, media-s3-style", err)
}

func (c *Config) ProbeBucket(bucket *media.Bucket) error {
	return Blame(c.Media.S3.describe(), bucket.Check(context.Background()))
}

func (c S3Config) describe() string { return fmt.Sprintf("media-store: %s at %s", c.URL, c.Endpoint) }

func checkBucketURL(url string) error {
	_, _, err := media.ParseBucketURL(url)
	return err
}
