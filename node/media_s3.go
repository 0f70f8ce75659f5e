package node

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/plaintext"
)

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
	_, _, err := media.ParseBucketURL(c.URL)
	check(err == nil, "media-store", "%v", err)
	u, err := url.Parse(c.Endpoint)
	check(err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https") && strings.Trim(u.Path, "/") == "",
		"media-store,media-s3-endpoint", "a bucket needs the URL of its service, without a path, such as https://s3.eu-west-1.amazonaws.com")
	check(c.AccessKeyFile != "" && c.SecretFile != "", "media-store,media-s3-access-key-file,media-s3-secret-file",
		"a bucket needs both files; credentials are never taken from the environment")
}

// mediaBucket holds the bucket of media-store, or nil.
type mediaBucket struct {
	atomic.Pointer[media.Bucket]
	failure atomic.Pointer[status.Problem] // while the bucket does not answer
}

// build replaces the bucket. Without one, files go to the data nodes, which move them there when they can.
func (b *mediaBucket) build(c *liveConfig) (err error) {
	var next *media.Bucket
	if c.Media.S3.URL != "" && !c.lacks.Stops("media-store") {
		next, err = c.Media.S3.bucket()
	}
	if last := b.Swap(next); last != nil {
		last.Close()
	}
	return err
}

func (c S3Config) bucket() (*media.Bucket, error) {
	key, keyErr := readCredential("media-s3-access-key-file", c.AccessKeyFile)
	secret, secretErr := readCredential("media-s3-secret-file", c.SecretFile)
	if err := errors.Join(keyErr, secretErr); err != nil {
		return nil, err
	}
	bucket, err := media.NewBucket(media.BucketConfig{URL: c.URL, Endpoint: c.Endpoint, Region: c.Region, Style: c.Style, AccessKey: key, Secret: secret})
	return bucket, settingError("media-s3-endpoint, media-s3-style", err)
}

func (c *Config) probeBucket(bucket *media.Bucket) error {
	return settingError(c.Media.S3.describe(), bucket.Check(context.Background()))
}

func (c S3Config) describe() string { return fmt.Sprintf("media-store: %s at %s", c.URL, c.Endpoint) }

// watch tries a bucket that is new or has failed until it answers, and reports it meanwhile.
func (b *mediaBucket) watch(ctx context.Context, settings *live) {
	var working *media.Bucket
	for wait := time.Duration(0); pause(ctx, wait); wait = retryMissingEvery {
		c := settings.Load()
		bucket := b.inForce(c)
		var err error
		if bucket != nil && (bucket != working || bucket.Doubted()) {
			err = settingError(c.Media.S3.describe(), bucket.Check(ctx))
		}
		if err == nil || ctx.Err() != nil {
			working = bucket
			b.failure.Store(nil)
			continue
		}

		problem := &status.Problem{Kind: "media-store", Cause: fmt.Sprintf("it cannot use its bucket (%v)", err), Next: "Fix that cause; the node keeps trying."}
		if b.failure.Swap(problem) == nil {
			c.Log.Warn("cannot reach the bucket; media is unavailable until it answers", "err", err)
		}
	}
}

// inForce returns no bucket before the first view, which may tell of a drill.
func (b *mediaBucket) inForce(c *liveConfig) *media.Bucket {
	if !c.hasView || c.stored.GetDrill() {
		return nil
	}
	return b.Load()
}

// readCredential reads a file with one key. Its errors never quote the content.
func readCredential(setting, path string) (string, error) {
	data, err := plaintext.ReadFile(path, 4096)
	if err != nil {
		return "", fmt.Errorf("%s: %w", setting, err)
	}
	key := plaintext.Trim(string(data))
	if key == "" || strings.ContainsAny(key, "\r\n") {
		return "", fmt.Errorf("%s: %s must hold the key alone, on one line", setting, path)
	}
	return key, nil
}
