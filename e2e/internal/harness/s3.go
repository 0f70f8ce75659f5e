//go:build linux

package harness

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

// S3Bucket is the S3 server's only bucket, and S3Key and S3Secret are its credentials.
const S3Bucket, S3Key, S3Secret = "media", "test-access-key", "test-secret/key"

// S3Server is a real S3 server on loopback, with one bucket.
type S3Server struct {
	t            *testing.T
	Address, dir string
	region       string
	Client       *minio.Client
	Kill         func()
}

// StartS3 starts an S3 server in the default region.
func StartS3(t *testing.T) *S3Server { t.Helper(); return StartS3In(t, "us-east-1") }

// StartS3In starts an S3 server in a region.
func StartS3In(t *testing.T, region string) *S3Server {
	t.Helper()
	s := &S3Server{t: t, Address: FreeAddress(t), dir: t.TempDir(), region: region}
	var err error
	if s.Client, err = minio.New(s.Address, &minio.Options{Creds: s3keys.NewStaticV4(S3Key, S3Secret, ""), Region: region, MaxRetries: 1}); err != nil {
		t.Fatal(err)
	}
	s.Start()
	Eventually(t, "the bucket is made", func() error { return s.Client.MakeBucket(t.Context(), S3Bucket, minio.MakeBucketOptions{}) })
	return s
}

// Start starts the S3 server's process. It can be called again after Kill.
func (s *S3Server) Start() {
	s.t.Helper()
	program := Make(s.t, "s3-server")
	cmd := exec.Command(program, "server", "--quiet", "--address", s.Address, filepath.Join(s.dir, "data"))
	// Without the console and the check for updates, MinIO uses no other address.
	cmd.Env = []string{
		"HOME=" + s.dir, "MINIO_ROOT_USER=" + S3Key, "MINIO_ROOT_PASSWORD=" + S3Secret, "MINIO_SITE_REGION=" + s.region, "MINIO_BROWSER=off", "MINIO_UPDATE=off",
	}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = s.t.Output(), s.t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.Kill = sync.OnceFunc(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	s.t.Cleanup(s.Kill)
}

// Flags are the settings of a node that keeps its media here.
func (s *S3Server) Flags() []string {
	return []string{
		"--media-store", "s3://" + S3Bucket + "/chat", "--media-s3-endpoint", "http://" + s.Address,
		"--media-s3-access-key-file", s.KeyFile(S3Key), "--media-s3-secret-file", s.KeyFile(S3Secret),
	}
}

// KeyFile writes a secret key to a file, and returns the path.
func (s *S3Server) KeyFile(key string) string {
	path := filepath.Join(s.t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(key+"\r\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// Put stores an object in the bucket.
func (s *S3Server) Put(key string, data []byte) {
	s.t.Helper()
	if _, err := s.Client.PutObject(s.t.Context(), S3Bucket, key, bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{}); err != nil {
		s.t.Fatal(err)
	}
}

// AwaitObjects waits until the bucket has exactly want objects, not counting leases, and returns the keys of the objects.
func (s *S3Server) AwaitObjects(want int) (keys []string) {
	s.t.Helper()
	Eventually(s.t, fmt.Sprintf("the bucket has %d objects", want), func() error {
		keys = nil
		for object := range s.Client.ListObjectsIter(s.t.Context(), S3Bucket, minio.ListObjectsOptions{Recursive: true}) {
			if object.Err != nil {
				return object.Err
			}
			if !strings.Contains(object.Key, LeaseFolder) {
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
