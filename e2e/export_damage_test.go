//go:build e2e

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
)

// A file that is lost for good is named in the export, and does not keep its owner from the rest.
func TestExportNamesLostFiles(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(path string) error{
		"missing": os.Remove,
		"damaged": func(path string) error { return os.WriteFile(path, []byte("LOST"), 0o600) },
	} {
		c := &cluster{t: t}
		data, gateway := c.add("--shards", "1"), c.add("--roles", "gateway")
		token := data.people(1, "alice")["alice/1"]
		lost := data.mediaClient(token).uploadText("lost")
		if err := lose(data.mediaFiles()[0]); err != nil {
			t.Fatal(err)
		}
		kept := data.mediaClient(token).uploadText("kept")
		for _, s := range []*server{data, gateway} {
			entries := s.mediaClient(token).export("/v1/export")
			if summary := entries["export.json"]; !strings.Contains(summary, `"incompleteFiles":["files/`+lost) || strings.Contains(summary, kept) ||
				!strings.Contains(entries["files/"+lost+".json"], `"incomplete":true`) || !strings.Contains(compact(entries), `:"kept"`) {
				t.Errorf("with a %s file, the export has %v", name, entries)
			}
		}
	}
}

// An object that S3 has lost is named too. While S3 is down, the export fails, because a later one can be whole.
func TestExportFromS3(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	s := startServer(t, append(s3.flags(), "--shards", "1")...)
	alice := s.mediaClient(s.people(1, "alice")["alice/1"])
	id := alice.uploadText("lost")
	if err := s3.client.RemoveObject(t.Context(), s3Bucket, s3.awaitObjects(1)[0], minio.RemoveObjectOptions{}); err != nil {
		t.Fatal(err)
	}
	s.awaitMediaFiles(0)
	if summary := alice.export("/v1/export")["export.json"]; !strings.Contains(summary, id) {
		t.Errorf("the export ends with %s", summary)
	}
	s3.kill()
	alice.refused(503, "try again", "GET", "/v1/export", "")
}
