package diagnostics

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// fileName matches the valid file names in a bundle. Without this check, a path from another node
// could escape its directory when the archive is unpacked.
var fileName = regexp.MustCompile(`^[a-z-]+\.[a-z]+$`)

// Merge returns the archive: a directory for each bundle, named after the node's number, and the
// manifest. The view is nil on a node that has not joined yet.
func Merge(view *control.View, asked uint16, bundles map[uint16]Bundle, unanswered []observe.Failure) ([]byte, error) {
	manifest := observe.Manifest{CreatedAt: time.Now().UTC(), AskedNode: asked, Versions: map[uint16]string{}, Missing: []observe.Missing{}}
	if view != nil {
		for _, m := range view.Members {
			manifest.Versions[m.Number] = m.Version
		}
	}
	redactor := newRedactor(view)
	for _, f := range unanswered {
		manifest.Missing = append(manifest.Missing, observe.Missing{Node: f.Node, Error: redactor.redact(f.Error)})
	}

	var zipped bytes.Buffer
	archive := zip.NewWriter(&zipped)
	for _, node := range slices.Sorted(maps.Keys(bundles)) {
		for _, m := range bundles[node].Missing {
			m.Node = node
			manifest.Missing = append(manifest.Missing, m)
		}
		if err := addFolder(archive, fmt.Sprintf("node-%d/", node), bundles[node].Zip); err != nil {
			manifest.Missing = append(manifest.Missing, observe.Missing{Node: node, Error: err.Error()})
		}
	}

	var text bytes.Buffer
	if err := writeJSON(&text, manifest); err != nil {
		return nil, err
	}
	err := cmp.Or(addFile(archive, observe.ManifestFile, text.Bytes()), archive.Close())
	return zipped.Bytes(), err
}

// addFolder copies the files of a bundle without decompressing them.
func addFolder(archive *zip.Writer, folder string, zipped []byte) error {
	bundle, err := zip.NewReader(bytes.NewReader(zipped), int64(len(zipped)))
	if err != nil {
		return fmt.Errorf("read the node's files: %w", err)
	}
	for _, f := range bundle.File {
		if !fileName.MatchString(f.Name) {
			return fmt.Errorf("the node sent a file with the invalid name %.64q", f.Name)
		}
		f.Name = folder + f.Name
		if err := archive.Copy(f); err != nil {
			return fmt.Errorf("copy %s: %w", f.Name, err)
		}
	}
	return nil
}

func addFile(archive *zip.Writer, name string, data []byte) error {
	w, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now().UTC()})
	if err == nil {
		_, err = w.Write(data)
	}
	return err
}
