package backup

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/internal/plaintext"
)

const minKey, maxSecretFile = 16, 4096

// OptionsUsage describes the flags of Options.
const OptionsUsage = `  --key-file F             file with the backup's encryption key, which is one line of at least 16 characters
  --s3-endpoint URL        URL of the S3 service, such as https://s3.eu-west-1.amazonaws.com
  --s3-region NAME         region of the bucket (default: us-east-1)
  --s3-style STYLE         where requests put the bucket name: path, host or auto (default: auto)
  --s3-access-key-file F   file with the S3 access key id; credentials are never read from the environment
  --s3-secret-file F       file with the S3 secret access key
`

// Options say how to reach a backup.
type Options struct {
	// KeyFile is nil for a backup without encryption.
	KeyFile                                            *string
	Endpoint, Region, Style, AccessKeyFile, SecretFile string
	// Prefix begins the options' names in errors. The default is "--".
	Prefix string
}

// Flags adds the options to a command's flags.
func (o *Options) Flags(f *flag.FlagSet) {
	// An empty value, as from an unset variable, must not turn encryption off.
	f.Func("key-file", "", func(path string) error { o.KeyFile = &path; return nil })
	f.StringVar(&o.Endpoint, "s3-endpoint", "", "")
	f.StringVar(&o.Region, "s3-region", "", "")
	f.StringVar(&o.Style, "s3-style", "", "")
	f.StringVar(&o.AccessKeyFile, "s3-access-key-file", "", "")
	f.StringVar(&o.SecretFile, "s3-secret-file", "", "")
}

func (o *Options) name(option string) string { return cmp.Or(o.Prefix, "--") + option }

// urlLike matches a scheme, also with a slash too few or without its colon. One letter is a drive.
var urlLike = regexp.MustCompile(`^(?i:[a-z][a-z0-9+.-]+:[/\\]|s3a?:|s3//)|://`)

// ParseLocation returns the path of a directory, or "" for a valid s3:// URL. It refuses what
// other tools take for a stream or a remote place, so that it does not become a directory's name.
func ParseLocation(location string) (dir string, err error) {
	switch location = plaintext.Unquote(location); {
	case location == "":
		return "", errors.New("give a directory or s3://BUCKET/PREFIX")
	case location == "-", location == "/dev/stdout", location == "/dev/stdin":
		return "", errors.New("a backup is a directory of several files, so it cannot go through standard output or input; give a directory or s3://BUCKET/PREFIX")
	case strings.HasPrefix(location, "s3://"):
		_, _, err := media.ParseBucketURL(location)
		return "", err
	case urlLike.MatchString(location):
		return "", errors.New("the only supported URL is s3://BUCKET/PREFIX; use that form, or the path of a directory")
	}
	if dir, err = plaintext.Path(location); err != nil {
		return "", err
	}
	first, _, _ := strings.Cut(filepath.ToSlash(dir), "/")
	if !notPath.MatchString(first) {
		return dir, nil
	}
	if _, err := os.Lstat(first); err != nil {
		return "", errors.New("this looks like an option, another user's home or another machine; give a full path, or begin a relative one with ./")
	}
	return dir, nil
}

// notPath matches --flag, ~user, user@host:path and host:path, but not a time such as 03:00.
var notPath = regexp.MustCompile(`^[-~]|^[^:]+@[^:]+:|^[^:]+[^:0-9]:|^[^:]{2,}:($|[^0-9])`)

// Resolve returns the folder at a path or an s3:// URL, and the key, which may be empty.
func (o *Options) Resolve(location string) (folder Folder, key string, err error) {
	dir, err := ParseLocation(location)
	if err != nil {
		return nil, "", err
	}
	if o.KeyFile != nil {
		if key, err = readSecret(o.name("key-file"), *o.KeyFile); err != nil {
			return nil, "", err
		}
		if len(key) < minKey {
			return nil, "", fmt.Errorf("%s: the key needs at least %d characters; generate one with `openssl rand -base64 32`", o.name("key-file"), minKey)
		}
	}
	switch {
	case dir == "":
		folder, err = o.bucket(plaintext.Unquote(location))
		return folder, key, err
	case o.Endpoint != "":
		return nil, "", fmt.Errorf("with %s, the location must be s3://bucket or s3://bucket/prefix", o.name("s3-endpoint"))
	}
	return Directory(dir), key, nil
}

func (o *Options) bucket(location string) (Folder, error) {
	if u, err := url.Parse(o.Endpoint); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || len(u.Path) > 1 {
		return nil, fmt.Errorf("%s: give the URL of the service, without a path, such as https://s3.eu-west-1.amazonaws.com", o.name("s3-endpoint"))
	}
	access, accessErr := readSecret(o.name("s3-access-key-file"), o.AccessKeyFile)
	secret, err := readSecret(o.name("s3-secret-file"), o.SecretFile)
	if err = errors.Join(accessErr, err); err != nil {
		return nil, err
	}
	bucket, err := media.NewBucket(media.BucketConfig{
		URL: location, Endpoint: o.Endpoint, Region: cmp.Or(o.Region, "us-east-1"), Style: o.Style, AccessKey: access, Secret: secret, Bulk: true,
	})
	if err != nil {
		return nil, fmt.Errorf("%s, %s: %w", o.name("s3-endpoint"), o.name("s3-style"), err)
	}
	return objects{media.Objects{Bucket: bucket}}, nil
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
		return "", fmt.Errorf("%s: %s must contain only the key, as one line of text", option, path)
	}
	return text, nil
}
