package media

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"slices"
	"time"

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

// objectTimeout ends a call of Objects that S3 keeps alive without finishing it.
const objectTimeout = 5 * time.Minute

// Objects are small objects in one folder of a bucket, such as the parts of a backup.
type Objects struct {
	Bucket *Bucket
	// Folder is below the bucket's prefix, and may be empty.
	Folder string
}

// Put stores an object.
func (o Objects) Put(ctx context.Context, name string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, objectTimeout)
	defer cancel()
	sum := sha256.Sum256(data)
	return o.Bucket.put(ctx, o.Folder, &storepb.MediaFile{Name: name, Sha256: sum[:]}, io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))))
}

// Get reads up to most bytes of an object, or fails with fs.ErrNotExist.
func (o Objects) Get(ctx context.Context, name string, most int64) ([]byte, error) {
	data, err := o.get(ctx, o.Bucket.folder(o.Folder)+name, most)
	if errors.Is(err, fs.ErrNotExist) && o.Bucket.folder(o.Folder) == "" {
		// Without a prefix, earlier versions began each key with a slash.
		if data, err := o.get(ctx, "/"+name, most); err == nil {
			return data, nil
		}
	}
	return data, err
}

func (o Objects) get(ctx context.Context, key string, most int64) (data []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, objectTimeout)
	defer cancel()
	err = o.Bucket.retry(ctx, func() error {
		body, err := o.Bucket.getOnce(ctx, key, 0)
		if err != nil {
			return err
		}
		defer body.Close()
		data, err = io.ReadAll(io.LimitReader(body, most))
		return err
	})
	if isAbsent(err) {
		return nil, fs.ErrNotExist
	}
	return data, err
}

// Remove deletes an object.
func (o Objects) Remove(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, objectTimeout)
	defer cancel()
	return o.Bucket.remove(ctx, o.Folder, name)
}

// List returns up to most names. That of a folder ends with a slash.
func (o Objects) List(ctx context.Context, most int) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, objectTimeout)
	defer cancel()
	names, err := o.Bucket.listWith(ctx, minio.ListObjectsOptions{Prefix: o.Bucket.folder(o.Folder)}, most)
	return slices.DeleteFunc(names, func(name string) bool { return name == "" }), err // consoles make such an object for a folder
}
