package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
)

const (
	nameBytes      = 240 // leaves room for a number within a file system's 255
	extensionBytes = 16
	namesTried     = 10_000
)

// SaveMedia downloads and decrypts a file into the directory dir, and returns its path.
// The file has a safe form of the pointer's name, with a number if that is taken:
// "cat (2).jpg". It appears only once it is whole and matches its pointer, and only its
// owner may read it. p may be nil.
func (c *Client) SaveMedia(ctx context.Context, m *contentpb.Media, dir string, p Progress) (path string, err error) {
	name := safeFileName(m.GetName())
	stem, extension := splitName(name)
	err = c.save(ctx, m, cmp.Or(dir, "."), p, func(temporary string) error {
		for n := 2; ; n++ {
			path = filepath.Join(dir, name)
			if err := renameToNew(temporary, path); !errors.Is(err, fs.ErrExist) || n > namesTried {
				return err
			}
			name = fmt.Sprintf("%s (%d)%s", stem, n, extension)
		}
	})
	if err != nil {
		return "", err
	}
	return path, nil
}

// SaveMediaAs is SaveMedia to a path of the caller's choice. If the path exists, the error
// is fs.ErrExist.
func (c *Client) SaveMediaAs(ctx context.Context, m *contentpb.Media, path string, p Progress) error {
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("client: download: %q: %w", path, fs.ErrExist)
	}
	return c.save(ctx, m, filepath.Dir(path), p, func(temporary string) error { return renameToNew(temporary, path) })
}

// save downloads into a temporary file in dir, and calls place to give it its name.
func (c *Client) save(ctx context.Context, m *contentpb.Media, dir string, p Progress, place func(temporary string) error) error {
	file, err := os.CreateTemp(dir, ".rookery-*.part")
	if err != nil {
		return fmt.Errorf("client: download: %w", err)
	}
	if err = c.downloadFile(ctx, m, file, p); err == nil {
		err = file.Sync()
	}
	if err = cmp.Or(err, file.Close()); err == nil {
		err = place(file.Name())
	}
	if err != nil {
		return fmt.Errorf("client: download: %w", errors.Join(err, os.Remove(file.Name())))
	}
	return nil
}

// renameToNew renames a file unless the new name exists. It reserves the name with an empty
// file, because not every file system has hard links.
func renameToNew(from, to string) error {
	reserved, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		if _, statErr := os.Lstat(to); statErr == nil { // Windows has another error for a directory
			return fmt.Errorf("%q: %w", to, fs.ErrExist)
		}
		return err
	}
	reserved.Close()
	if err := os.Rename(from, to); err != nil {
		return errors.Join(err, os.Remove(to))
	}
	return nil
}

var windowsDevice = regexp.MustCompile(`(?i)^(con|conin\$|conout\$|prn|aux|nul|(com|lpt)[0-9¹²³]) *(\.|$)`)

// safeFileName turns any text into a name that every system takes as one ordinary file:
// no path, device, hidden file or command option, and no disguised extension.
func safeFileName(name string) string {
	name = strings.Map(func(r rune) rune {
		if strings.ContainsRune(`<>:"|?*`, r) || unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp) {
			return '_'
		}
		return r
	}, name[strings.LastIndexAny(name, `/\`)+1:])
	name = strings.TrimLeft(strings.TrimRight(name, ". "), " ")
	if strings.IndexAny(name, ".-~") == 0 || windowsDevice.MatchString(name) {
		name = "_" + name
	}
	if stem, extension := splitName(name); len(name) > nameBytes {
		return safeFileName(strings.ToValidUTF8(stem[:nameBytes-len(extension)-1], "") + extension) // the cut may leave a dot at the end
	}
	return cmp.Or(name, "file")
}

func splitName(name string) (stem, extension string) {
	if extension = filepath.Ext(name); len(extension) > extensionBytes {
		extension = ""
	}
	return strings.TrimSuffix(name, extension), extension
}
