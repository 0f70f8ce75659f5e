package backup

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/internal/atomicfile"
	"github.com/rookery-im/rookery/internal/plaintext"
)

const minKey, maxSecretFile = 16, 4096

// OptionsUsage describes the flags of Options.
const OptionsUsage = `  --key-file F             the key that encrypts the backup: a line of at least 16 characters
  --s3-endpoint URL        such as https://s3.eu-west-1.amazonaws.com
  --s3-region NAME         default us-east-1
  --s3-access-key-file F   the credentials; they are never taken from the environment
  --s3-secret-file F
`

// Options say how a command reaches a backup.
type Options struct {
	keyFile                                     *string
	endpoint, region, accessKeyFile, secretFile string
}

// Flags adds the options to a command's flags.
func (o *Options) Flags(f *flag.FlagSet) {
	// An empty value, as from an unset variable, must not turn encryption off.
	f.Func("key-file", "", func(path string) error { o.keyFile = &path; return nil })
	f.StringVar(&o.endpoint, "s3-endpoint", "", "")
	f.StringVar(&o.region, "s3-region", "us-east-1", "")
	f.StringVar(&o.accessKeyFile, "s3-access-key-file", "", "")
	f.StringVar(&o.secretFile, "s3-secret-file", "", "")
}

// Resolve returns the folder at a path or an s3:// URL, and the key, which may be empty.
func (o *Options) Resolve(location string) (folder Folder, key string, err error) {
	if o.keyFile != nil {
		if key, err = readSecret("--key-file", *o.keyFile); err != nil {
			return nil, "", err
		}
		if len(key) < minKey {
			return nil, "", fmt.Errorf("--key-file: the key needs at least %d characters; make one with `openssl rand -base64 32`", minKey)
		}
	}
	if location = plaintext.Unquote(location); strings.Contains(location, "://") || o.endpoint != "" {
		folder, err = o.bucket(location)
		return folder, key, err
	}
	location, err = plaintext.Path(location)
	return Directory(location), key, err
}

func (o *Options) bucket(location string) (Folder, error) {
	if _, _, err := media.ParseBucketURL(location); err != nil {
		return nil, fmt.Errorf("%s: %w", location, err)
	}
	if u, err := url.Parse(o.endpoint); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || len(u.Path) > 1 {
		return nil, errors.New("--s3-endpoint: give the URL of the service, without a path, such as https://s3.eu-west-1.amazonaws.com")
	}
	access, accessErr := readSecret("--s3-access-key-file", o.accessKeyFile)
	secret, err := readSecret("--s3-secret-file", o.secretFile)
	if err = errors.Join(accessErr, err); err != nil {
		return nil, err
	}
	bucket, err := media.NewBucket(media.BucketConfig{URL: location, Endpoint: o.endpoint, Region: o.region, AccessKey: access, Secret: secret})
	return media.Objects{Bucket: bucket}, err
}

// readSecret reads a line of text. Its errors never quote the content.
func readSecret(option, path string) (string, error) {
	if path == "" {
		return "", fmt.Errorf("%s: a file is required", option)
	}
	var data []byte
	path, err := plaintext.Path(path)
	if err == nil {
		data, err = plaintext.ReadFile(path, maxSecretFile)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", option, err)
	}
	text := plaintext.Unquote(string(data))
	if text == "" || !utf8.Valid(data) || strings.ContainsAny(text, "\r\n") {
		return "", fmt.Errorf("%s: %s must hold the key alone, as one line of text", option, path)
	}
	return text, nil
}

// Directory is a Folder on this machine, which only its owner can read.
type Directory string

// Put implements Folder.
func (d Directory) Put(_ context.Context, name string, data []byte) error {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(filepath.Join(string(d), name), data)
}

// Open implements Folder.
func (d Directory) Open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(string(d), name))
}

// Remove implements Folder.
func (d Directory) Remove(_ context.Context, name string) error {
	return os.Remove(filepath.Join(string(d), name))
}

// Empty implements Folder.
func (d Directory) Empty(context.Context) (bool, error) {
	entries, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return len(entries) == 0 || len(entries) == 1 && entries[0].Name() == "lost+found", err
}
