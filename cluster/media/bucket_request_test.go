package media

import (
	"crypto/md5"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
)

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// inProcess returns a bucket that opens no socket.
func inProcess(t *testing.T, cfg BucketConfig, serve roundTrip) Objects {
	t.Helper()
	cfg.AccessKey, cfg.Secret, cfg.Region, cfg.transport = "key", "secret", "eu-west-1", serve
	b, err := NewBucket(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return Objects{Bucket: b}
}

func respond(status int, body string) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
	w.WriteHeader(status)
	_, _ = w.WriteString(body)
	return w.Result(), nil
}

func s3Error(status int, code string) roundTrip {
	return func(*http.Request) (*http.Response, error) {
		return respond(status, "<Error><Code>"+code+"</Code></Error>")
	}
}

// lockedBucket demands what AWS does with Object Lock: an MD5 of each upload, and no deletion of a version.
func lockedBucket(r *http.Request) (*http.Response, error) {
	switch {
	case r.Method == http.MethodPut:
		data, _ := io.ReadAll(r.Body)
		if sum := md5.Sum(data); string(data) != "data" || r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]) {
			return s3Error(400, "InvalidRequest")(r)
		}
	case r.URL.Query().Has("versionId"):
		return s3Error(403, "AccessDenied")(r)
	case r.Method == http.MethodDelete:
		return respond(204, "")
	case r.URL.Query().Has("list-type"):
		return respond(200, "<ListBucketResult></ListBucketResult>")
	}
	return respond(200, "data")
}

// Every kind of request outlasts a short fault, and gives up on a long one at the stated limit.
func TestTemporaryErrorsAreRetried(t *testing.T) {
	type fault struct {
		serve roundTrip
		limit time.Duration
	}
	failing := func(op string, err error) roundTrip {
		return func(*http.Request) (*http.Response, error) { return nil, &net.OpError{Op: op, Err: err} }
	}
	for want, f := range map[string]fault{
		"SlowDown": {s3Error(503, "SlowDown"), retryMedia}, "InternalError": {s3Error(500, "InternalError"), retryMedia},
		"RequestTimeout": {s3Error(400, "RequestTimeout"), retryMedia}, "reset": {failing("read", errors.New("reset")), retryMedia},
		"refused": {failing("dial", syscall.ECONNREFUSED), retryDial}, "AccessDenied": {s3Error(403, "AccessDenied"), 0},
		"StorageFull": {s3Error(507, "XMinioStorageFull"), 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var until time.Time
			o := inProcess(t, BucketConfig{URL: "s3://bucket", Endpoint: "http://s3.test"}, func(r *http.Request) (*http.Response, error) {
				if time.Now().Before(until) {
					return f.serve(r)
				}
				return lockedBucket(r)
			})
			for name, call := range map[string]func() error{
				"put":    func() error { return o.Put(t.Context(), "a", []byte("data")) },
				"get":    func() error { _, err := o.Bucket.get(t.Context(), "", "a", 0); return err },
				"list":   func() error { _, err := o.List(t.Context(), 1); return err },
				"remove": func() error { return o.Remove(t.Context(), "a") },
			} {
				until = time.Now().Add(f.limit * 9 / 10)
				if err := call(); err != nil {
					t.Errorf("%s after a short %s: %v", name, want, err)
				}
				began := time.Now()
				until = began.Add(time.Hour)
				if err := call(); err == nil || !strings.Contains(err.Error(), want) || time.Since(began) > f.limit+2*time.Second {
					t.Errorf("%s during %s took %v: %v", name, want, time.Since(began), err)
				}
			}
		})
	}
}

// A restore outlasts a download that hangs, one that breaks off, and a restart of the service.
func TestObjectIsReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, requests := time.Now(), 0
		o := inProcess(t, BucketConfig{URL: "s3://bucket", Endpoint: "http://s3.test", Bulk: true}, func(r *http.Request) (*http.Response, error) {
			response, err := lockedBucket(r)
			switch requests++; {
			case requests == 1:
			case requests == 2:
				<-r.Context().Done()
				return nil, r.Context().Err()
			case requests == 3:
				response.Body = io.NopCloser(io.MultiReader(strings.NewReader("da"), iotest.ErrReader(io.ErrUnexpectedEOF)))
			case time.Since(began) < retryBulk:
				return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}
			return response, err
		})
		for range 2 {
			if data, err := o.Get(t.Context(), "a", 10); err != nil || string(data) != "data" {
				t.Errorf("got %q, %v", data, err)
			}
		}
	})
}

// Requests go to the endpoint alone, signed for its host with the given key, whatever the environment holds.
func TestEndpointIsUsedAsGiven(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "other")
	for _, c := range []struct{ endpoint, bucket, style, want string }{
		{"https://s3.eu-west-1.amazonaws.com", "box", "", "https://box.s3.eu-west-1.amazonaws.com/a"},
		{"https://s3.eu-west-1.amazonaws.com:443/", "box", "path", "https://s3.eu-west-1.amazonaws.com/box/a"},
		{"https://s3.eu-west-1.amazonaws.com", "b.ox", "auto", "https://s3.eu-west-1.amazonaws.com/b.ox/a"},
		{"https://s3.dualstack.eu-west-1.amazonaws.com", "box", "host", "https://box.s3.dualstack.eu-west-1.amazonaws.com/a"},
		{"https://s3.amazonaws.com", "box", "", "https://box.s3.amazonaws.com/a"},
		{"https://s3-eu-west-1.amazonaws.com:8443", "box", "path", "https://s3-eu-west-1.amazonaws.com:8443/box/a"},
		{"http://s3.test:9000", "box", "", "http://s3.test:9000/box/a"},
		{"http://s3.test:9000", "box", "host", "http://box.s3.test:9000/a"},
	} {
		synctest.Test(t, func(t *testing.T) { // the clock stands still, so a signature can be repeated
			var got []string
			o := inProcess(t, BucketConfig{URL: "s3://" + c.bucket, Endpoint: c.endpoint, Style: c.style}, func(r *http.Request) (*http.Response, error) {
				got = append(got, r.URL.String())
				again := r.Clone(r.Context())
				again.Header.Del("Authorization")
				if r.Host != r.URL.Host || signer.SignV4(*again, "key", "secret", "", "eu-west-1").Header.Get("Authorization") != r.Header.Get("Authorization") {
					t.Errorf("the request for %s is not signed for its host", r.URL)
				}
				return lockedBucket(r)
			})
			if err := o.Put(t.Context(), "a", []byte("data")); err != nil || len(got) != 1 || got[0] != c.want {
				t.Errorf("requests %q, want %s: %v", got, c.want, err)
			}
		})
	}
	for _, style := range []string{"host", "dns"} {
		if _, err := NewBucket(BucketConfig{URL: "s3://box", Endpoint: "http://127.0.0.1:1", Style: style}); err == nil {
			t.Errorf("the style %s is accepted for an IP address", style)
		}
	}
}
