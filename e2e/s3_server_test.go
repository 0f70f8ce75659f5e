//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/minio/minio-go/v7"
	s3keys "github.com/minio/minio-go/v7/pkg/credentials"
)

const s3Bucket, s3Key, s3Secret = "media", "test-access-key", "test-secret/key"

// installS3 has the Makefile install MinIO, and returns the path that it prints last.
var installS3 = sync.OnceValues(func() (string, error) {
	out, err := exec.Command("make", "-s", "--no-print-directory", "-C", "..", "s3-server").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("make s3-server: %w\n%s", err, out)
	}
	out = bytes.TrimSpace(out)
	return string(out[bytes.LastIndexByte(out, '\n')+1:]), nil
})

// s3Server is a real S3 server on loopback, with one bucket.
type s3Server struct {
	t            *testing.T
	address, dir string
	region       string
	client       *minio.Client
	kill         func()
}

func startS3(t *testing.T) *s3Server { t.Helper(); return startS3In(t, "us-east-1") }

func startS3In(t *testing.T, region string) *s3Server {
	t.Helper()
	s := &s3Server{t: t, address: freeAddress(t), dir: t.TempDir(), region: region}
	var err error
	if s.client, err = minio.New(s.address, &minio.Options{Creds: s3keys.NewStaticV4(s3Key, s3Secret, ""), Region: region, MaxRetries: 1}); err != nil {
		t.Fatal(err)
	}
	s.start()
	eventually(t, "the bucket is made", func() error { return s.client.MakeBucket(t.Context(), s3Bucket, minio.MakeBucketOptions{}) })
	return s
}

func (s *s3Server) start() {
	s.t.Helper()
	program, err := installS3()
	if err != nil {
		s.t.Fatal(err)
	}
	cmd := exec.Command(program, "server", "--quiet", "--address", s.address, filepath.Join(s.dir, "data"))
	// Without the console and the check for updates, MinIO uses no other address.
	cmd.Env = []string{
		"HOME=" + s.dir, "MINIO_ROOT_USER=" + s3Key, "MINIO_ROOT_PASSWORD=" + s3Secret, "MINIO_SITE_REGION=" + s.region, "MINIO_BROWSER=off", "MINIO_UPDATE=off",
	}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = s.t.Output(), s.t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.kill = sync.OnceFunc(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	s.t.Cleanup(s.kill)
}

// flags are the settings of a node that keeps its media here.
func (s *s3Server) flags() []string {
	return []string{
		"--media-store", "s3://" + s3Bucket + "/chat", "--media-s3-endpoint", "http://" + s.address,
		"--media-s3-access-key-file", s.keyFile(s3Key), "--media-s3-secret-file", s.keyFile(s3Secret),
	}
}

func (s *s3Server) keyFile(key string) string {
	path := filepath.Join(s.t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(key+"\r\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

func (s *s3Server) put(key string, data []byte) {
	s.t.Helper()
	if _, err := s.client.PutObject(s.t.Context(), s3Bucket, key, bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{}); err != nil {
		s.t.Fatal(err)
	}
}

// awaitObjects waits until the bucket has this many objects besides the leases, and returns their keys.
func (s *s3Server) awaitObjects(want int) (keys []string) {
	s.t.Helper()
	eventually(s.t, fmt.Sprintf("the bucket has %d objects", want), func() error {
		keys = nil
		for object := range s.client.ListObjectsIter(s.t.Context(), s3Bucket, minio.ListObjectsOptions{Recursive: true}) {
			if object.Err != nil {
				return object.Err
			}
			if !strings.Contains(object.Key, leaseFolder) {
				keys = append(keys, object.Key)
			}
		}
		if len(keys) != want {
			return fmt.Errorf("it has %s", strings.Join(keys, ", "))
		}
		return nil
	})
	return keys
}
