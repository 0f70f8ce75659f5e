package media

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// How long after its first failure a request is retried. A client waits for media, and a whole
// backup depends on each of its requests. A service that takes no connections is probably down.
const (
	retryMedia, retryBulk, retryDial = 10 * time.Second, 30 * time.Second, 2 * time.Second
	firstPause, maxPause             = 100 * time.Millisecond, time.Second
)

// retry repeats a request while its errors are temporary, and explains the last one.
func (b *Bucket) retry(ctx context.Context, request func() error) error {
	var since time.Time
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := request()
		b.doubted.Store(err != nil && minio.ToErrorResponse(err).Code != "NoSuchKey")
		if err == nil {
			b.answered.Store(true)
			return nil
		}
		since = cmp.Or(since, time.Now())
		switch limit := b.retryLimit(err); {
		case limit == 0:
			return explain(err)
		case time.Since(since) >= limit:
			return fmt.Errorf("%w (retried for %v)", explain(err), limit)
		}
		select {
		case <-ctx.Done():
			return explain(err)
		case <-time.After(pause/2 + rand.N(pause/2)):
		}
	}
}

// retryLimit is 0 for an error that another attempt would get too.
func (b *Bucket) retryLimit(err error) time.Duration {
	var certificate *tls.CertificateVerificationError
	var op *net.OpError
	response := minio.ToErrorResponse(err)
	switch status := response.StatusCode; {
	case errors.As(err, &certificate), errors.Is(err, http.ErrSchemeMismatch), status == http.StatusNotImplemented, status == http.StatusInsufficientStorage:
		return 0
	case status >= 300 && status < 500 && status != http.StatusRequestTimeout && status != http.StatusTooManyRequests &&
		response.Code != "RequestTimeout" && response.Code != "OperationAborted":
		return 0
	case errors.As(err, &op) && op.Op == "dial" && (!b.bulk || !b.answered.Load()):
		return retryDial
	case b.bulk:
		return retryBulk
	}
	return retryMedia
}

// addressing returns how requests name the bucket, and the host that they go to.
func addressing(endpoint *url.URL, bucket, style string) (minio.BucketLookupType, string, error) {
	host := strings.TrimSuffix(endpoint.Host, map[string]string{"http": ":80", "https": ":443"}[endpoint.Scheme])
	if style = cmp.Or(style, "auto"); style == "auto" && s3utils.IsVirtualHostSupported(*endpoint, bucket) {
		style = "host"
	}
	switch {
	case style == "auto", style == "path":
		return minio.BucketLookupPath, host, nil
	case style != "host":
		return 0, "", fmt.Errorf("the style %q is not auto, path or host", style)
	case net.ParseIP(endpoint.Hostname()) != nil:
		return 0, "", errors.New("the style host needs an endpoint with a host name, not an IP address")
	}
	return minio.BucketLookupDNS, bucket + "." + host, nil
}

// pinnedHost sends every request to the configured host. minio-go replaces any AWS host with one
// from its own table, and has no option against that.
type pinnedHost struct {
	host string
	cfg  BucketConfig
	next http.RoundTripper
}

func (p pinnedHost) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != p.host {
		r = r.Clone(r.Context())
		r.URL.Host, r.Host = p.host, p.host
		r = signer.SignV4(*r, p.cfg.AccessKey, p.cfg.Secret, "", p.cfg.Region)
	}
	return p.next.RoundTrip(r)
}
