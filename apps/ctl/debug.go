package ctl

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"

	"github.com/rookery-im/rookery/internal/atomicfile"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// debug saves the archive for a bug report. It succeeds even if parts are missing, because
// the archive is needed most when nodes fail.
func (c *call) debug(ctx context.Context) error {
	to, err := plaintext.Path(c.backup.to)
	if err != nil || !strings.HasSuffix(strings.ToLower(to), ".zip") {
		return fmt.Errorf("%w: %w", ErrUsage, cmp.Or(err, errors.New("debug needs --to FILE.zip")))
	}
	if _, err := os.Lstat(to); err == nil {
		return fmt.Errorf("no archive was written to %s: the file exists, and is never overwritten; choose another name", to)
	}

	zipped, err := c.download(ctx, http.MethodGet, "/v1/debug", nil)
	if refusal, ok := errors.AsType[*responseError](err); ok && refusal.status == http.StatusNotFound {
		return fmt.Errorf("the node at %s runs a version without debug archives; ask an upgraded node", c.admin)
	}
	if err != nil {
		return err
	}
	manifest, err := readManifest(zipped)
	if err != nil {
		return fmt.Errorf("read the archive from %s: %w", c.admin, err)
	}
	if err := atomicfile.Write(to, zipped); err != nil {
		return fmt.Errorf("no archive was written to %s: %w", to, err)
	}

	if c.json {
		return c.print(manifest)
	}
	fmt.Fprintf(c.out, "Wrote %s. It contains no secrets, messages or client addresses, but its logs can include user and host names.\n", to)
	for _, m := range manifest.Missing {
		fmt.Fprintf(c.out, "Missing from node %d: %s (%s)\n", m.Node, shown(cmp.Or(m.File, "all files")), shown(m.Error))
	}
	return nil
}

func readManifest(zipped []byte) (manifest observe.Manifest, err error) {
	archive, err := zip.NewReader(bytes.NewReader(zipped), int64(len(zipped)))
	if err != nil {
		return manifest, err
	}
	text, err := fs.ReadFile(archive, observe.ManifestFile)
	if err == nil {
		err = json.Unmarshal(text, &manifest)
	}
	return manifest, err
}
