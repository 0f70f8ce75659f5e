package node

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/rookery-im/rookery/cluster/media"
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

// openBucket fails if S3 refuses the settings, but not if S3 is down, because messages do not need it.
func (n *Node) openBucket() (err error) {
	c := n.cfg.Media.withDefaults().S3
	if c.URL == "" {
		return nil
	}
	key, keyErr := readCredential("media-s3-access-key-file", c.AccessKeyFile)
	secret, secretErr := readCredential("media-s3-secret-file", c.SecretFile)
	if err := errors.Join(keyErr, secretErr); err != nil {
		return err
	}
	n.bucket, err = media.NewBucket(media.BucketConfig{URL: c.URL, Endpoint: c.Endpoint, Region: c.Region, Style: c.Style, AccessKey: key, Secret: secret})
	if err != nil {
		return fmt.Errorf("media-s3-endpoint, media-s3-style: %w", err)
	}
	if err := n.bucket.Check(context.Background()); errors.Is(err, media.ErrRefused) {
		return fmt.Errorf("media-store: %s at %s: %w", c.URL, c.Endpoint, err)
	} else if err != nil {
		n.cfg.Log.Warn("cannot reach the bucket; media is unavailable until it answers", "store", c.URL, "endpoint", c.Endpoint, "err", err)
	}
	return nil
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
