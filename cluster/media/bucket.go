package media

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/files"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// bucketTimeout is how long S3 may take to accept a connection, or to begin a download.
const bucketTimeout = 5 * time.Second

// ErrRefused means that S3 is up, and does not accept the settings.
var ErrRefused = errors.New("S3 refuses the request")

// refusals explains the error codes of wrong settings. S3's own texts may quote the access key.
var refusals = map[string]string{
	"NoSuchBucket":                 "the bucket does not exist",
	"InvalidAccessKeyId":           "the access key is unknown",
	"SignatureDoesNotMatch":        "the secret does not match the access key",
	"AccessDenied":                 "the access key needs permission to list, get, put and delete objects",
	"AuthorizationHeaderMalformed": "the region or the access key is wrong",
	"InvalidRegion":                "the bucket is in another region",
	"TemporaryRedirect":            "the bucket is at another endpoint",
	"PermanentRedirect":            "the bucket is in another region or at another endpoint",
}

// BucketConfig says where a Bucket is. Nothing is taken from the environment.
type BucketConfig struct {
	// URL is s3://bucket/prefix, and Endpoint the http:// or https:// URL of the service.
	URL, Endpoint, Region string
	AccessKey, Secret     string
	// Style puts the bucket's name into the "path" or the "host". Empty or "auto" means the host for
	// the services that are known to prefer it.
	Style string
	// Bulk retries for longer, because no client waits.
	Bulk bool

	transport http.RoundTripper // replaces the network in tests
}

// Bucket keeps files in S3, as PREFIX/CLUSTER/NAME. The cluster's id is part of the key because
// a cluster deletes every file of which it has no record.
type Bucket struct {
	client       minio.Core
	transport    *http.Transport
	name, prefix string
	bulk         bool
	answered     atomic.Bool // a request has succeeded
	doubted      atomic.Bool // the last attempt has failed
}

// ParseBucketURL splits s3://bucket/prefix. The prefix may be empty.
func ParseBucketURL(text string) (bucket, prefix string, err error) {
	rest, ok := strings.CutPrefix(text, "s3://")
	bucket, prefix, _ = strings.Cut(rest, "/")
	prefix = strings.TrimSuffix(prefix, "/")
	switch {
	case !ok:
		return "", "", errors.New("must be s3://bucket or s3://bucket/prefix")
	case s3utils.CheckValidBucketName(bucket) != nil || strings.Contains(bucket, ":"):
		return "", "", errors.New("must begin with s3:// and a bucket name of 3 to 63 letters, digits, dots and hyphens")
	case len(prefix) > 512 || path.Clean("/"+prefix) != "/"+prefix || strings.ContainsAny(prefix, "?#"):
		return "", "", errors.New(`the prefix must be a path of at most 512 bytes, without "//", "..", "?" or "#"`)
	}
	return bucket, prefix, nil
}

// NewBucket makes no request.
func NewBucket(cfg BucketConfig) (*Bucket, error) {
	name, prefix, err := ParseBucketURL(cfg.URL)
	if err != nil {
		return nil, err
	}
	endpoint, err := url.Parse(cfg.Endpoint)
	if err != nil {
		return nil, err
	}
	lookup, host, err := addressing(endpoint, name, cfg.Style)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: limits.MediaStall / 2,
		TLSHandshakeTimeout: bucketTimeout, ResponseHeaderTimeout: limits.MediaStall / 2,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := (&net.Dialer{Timeout: bucketTimeout}).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return stallConn{conn}, nil
		},
	}
	pinned := pinnedHost{host, cfg, cmp.Or[http.RoundTripper](cfg.transport, transport)}
	client, err := minio.New(endpoint.Host, &minio.Options{
		Creds: credentials.NewStaticV4(cfg.AccessKey, cfg.Secret, ""), Region: cfg.Region,
		Secure: endpoint.Scheme == "https", Transport: pinned, BucketLookup: lookup, MaxRetries: 1, // see retry
	})
	if err != nil {
		return nil, err
	}
	client.SetS3EnableDualstack(strings.Contains(host, "dualstack"))
	return &Bucket{client: minio.Core{Client: client}, transport: transport, name: name, prefix: prefix, bulk: cfg.Bulk}, nil
}

// Close closes the idle connections.
func (b *Bucket) Close() { b.transport.CloseIdleConnections() }

// Doubted reports whether the last request has failed. Check tells whether the bucket is at fault.
func (b *Bucket) Doubted() bool { return b.doubted.Load() }

// Check makes one request with the settings. Any error but ErrRefused may be an outage.
func (b *Bucket) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	_, err := b.list(ctx, "", "", 1)
	return err
}

// explain says where an error comes from, and what a refusal means.
func explain(err error) error {
	if err == nil {
		return nil
	}
	if code := minio.ToErrorResponse(err).Code; refusals[code] != "" {
		return fmt.Errorf("%w: %s (%s)", ErrRefused, refusals[code], code)
	}
	if r := minio.ToErrorResponse(err); r.StatusCode != 0 {
		return fmt.Errorf("S3 responds with %d %s: %w", r.StatusCode, r.Code, err)
	}
	return fmt.Errorf("S3: %w", err)
}

// folder returns what begins the keys of a cluster's files.
func (b *Bucket) folder(cluster string) string {
	return strings.TrimLeft(path.Join("/", b.prefix, cluster)+"/", "/")
}

// put stores a file with one request, so a crash leaves no parts. S3 verifies the hashes. A bucket
// with Object Lock refuses an upload without MD5.
func (b *Bucket) put(ctx context.Context, cluster string, file *storepb.MediaFile, content *io.SectionReader) error {
	// Each attempt has its own reader, because the transport may still be reading the last one's.
	whole := func() io.Reader { return io.NewSectionReader(content, 0, content.Size()) }
	sum := md5.New()
	if _, err := io.Copy(sum, whole()); err != nil {
		return err
	}
	return b.retry(ctx, func() error {
		_, err := b.client.PutObject(ctx, b.name, b.folder(cluster)+file.GetName(), whole(), content.Size(), base64.StdEncoding.EncodeToString(sum.Sum(nil)),
			hex.EncodeToString(file.GetSha256()), minio.PutObjectOptions{DisableContentSha256: true}) // this turns off hashing in chunks
		return err
	})
}

// has reports whether a file's object exists and has the right size.
func (b *Bucket) has(ctx context.Context, cluster string, file *storepb.MediaFile) (bool, error) {
	var info minio.ObjectInfo
	err := b.retry(ctx, func() (err error) {
		info, err = b.client.StatObject(ctx, b.name, b.folder(cluster)+file.GetName(), minio.StatObjectOptions{})
		return err
	})
	if isAbsent(err) {
		return false, nil
	}
	return err == nil && info.Size == int64(file.GetSize()), err
}

func isAbsent(err error) bool {
	var response minio.ErrorResponse
	return errors.As(err, &response) && response.Code == minio.NoSuchKey
}

// get reads an object from an offset on. Its bytes are unchecked.
func (b *Bucket) get(ctx context.Context, cluster, name string, offset int64) (body io.ReadCloser, err error) {
	err = b.retry(ctx, func() (err error) {
		body, err = b.getOnce(ctx, b.folder(cluster)+name, offset)
		return err
	})
	if isAbsent(err) {
		return nil, fmt.Errorf("%w: %w", fs.ErrNotExist, err)
	}
	return body, err
}

func (b *Bucket) getOnce(ctx context.Context, key string, offset int64) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(bucketTimeout, cancel)
	var options minio.GetObjectOptions
	options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	body, _, _, err := b.client.GetObject(ctx, b.name, key, options)
	if !timer.Stop() && err != nil {
		err = fmt.Errorf("no response within %v", bucketTimeout)
	}
	if err != nil {
		cancel()
		return nil, err
	}
	return download{body, cancel}, nil
}

// sources lists an object twice, so that a Reader resumes a broken stream: S3 hangs up on slow
// readers. A request that has failed all its retries is not made again.
func (b *Bucket) sources(ctx context.Context, cluster, name string) []files.Source {
	var err error
	source := files.Source{Open: func(offset int64) (body io.ReadCloser, _ error) {
		if err == nil {
			body, err = b.get(ctx, cluster, name, offset)
		}
		return body, err
	}}
	return []files.Source{source, source}
}

// remove names no version, so Object Lock allows it: S3 hides the object, and keeps its data.
func (b *Bucket) remove(ctx context.Context, cluster, name string) error {
	return b.retry(ctx, func() error {
		return b.client.RemoveObject(ctx, b.name, b.folder(cluster)+name, minio.RemoveObjectOptions{})
	})
}

// list returns, in order, up to limit names that follow after in a cluster's folder.
func (b *Bucket) list(ctx context.Context, cluster, after string, limit int) ([]string, error) {
	options := minio.ListObjectsOptions{Prefix: b.folder(cluster), Recursive: true}
	if after != "" {
		options.StartAfter = options.Prefix + after
	}
	return b.listWith(ctx, options, limit)
}

func (b *Bucket) listWith(ctx context.Context, options minio.ListObjectsOptions, limit int) (names []string, err error) {
	options.MaxKeys = min(limit, 1000)
	err = b.retry(ctx, func() error {
		names = nil
		for object := range b.client.ListObjectsIter(ctx, b.name, options) {
			if object.Err != nil {
				return object.Err
			}
			if names = append(names, strings.TrimPrefix(object.Key, options.Prefix)); len(names) == limit {
				break
			}
		}
		return ctx.Err()
	})
	return names, err
}
