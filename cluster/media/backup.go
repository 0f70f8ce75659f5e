package media

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"net/http"

	"github.com/minio/minio-go/v7"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// CallBackup returns the response of another node's Config.Backup.
func (s *Service) CallBackup(ctx context.Context, node string) (io.ReadCloser, error) {
	return s.replicas.peers.call(ctx, node, http.MethodPost, "/backup", nil, 0)
}

// Deleted reports whether a file is known to have lost its last id.
func (s *Service) Deleted(ctx context.Context, name string) bool {
	file, err := s.records.describe(ctx, name)
	return file == nil && err == nil
}

// Objects are small objects directly under a bucket's prefix, such as the parts of a backup.
type Objects struct{ Bucket *Bucket }

// Put stores an object.
func (o Objects) Put(ctx context.Context, name string, data []byte) error {
	sum := sha256.Sum256(data)
	return o.Bucket.put(ctx, "", &storepb.MediaFile{Name: name, Sha256: sum[:]}, io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))))
}

// Open reads an object, or fails with fs.ErrNotExist.
func (o Objects) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	body, err := o.Bucket.get(ctx, "", name, 0)
	if minio.ToErrorResponse(errors.Unwrap(err)).Code == minio.NoSuchKey {
		return nil, fs.ErrNotExist
	}
	return body, err
}

// Remove deletes an object.
func (o Objects) Remove(ctx context.Context, name string) error {
	return o.Bucket.remove(ctx, "", name)
}

// Empty reports whether there is no object under the prefix.
func (o Objects) Empty(ctx context.Context) (bool, error) {
	names, err := o.Bucket.list(ctx, "", "", 1)
	return len(names) == 0, err
}
