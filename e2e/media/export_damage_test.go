//go:build linux

package media

import (
	"os"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// If a file is permanently lost, an export lists the file as incomplete, and still contains the owner's other data.
func TestExportNamesLostFiles(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(path string) error{
		"missing": os.Remove,
		"damaged": func(path string) error { return os.WriteFile(path, []byte("LOST"), 0o600) },
	} {
		c := &harness.Cluster{T: t}
		data, gateway := c.Add("--shards", "1"), c.Add("--roles", "gateway")
		token := data.People(1, "alice")["alice/1"]
		lost := data.MediaClient(token).UploadText("lost")
		if err := lose(data.MediaFiles()[0]); err != nil {
			t.Fatal(err)
		}
		kept := data.MediaClient(token).UploadText("kept")
		for _, s := range []*harness.Server{data, gateway} {
			entries := s.MediaClient(token).Export("/v1/export")
			if summary := entries["export.json"]; !strings.Contains(summary, `"incompleteFiles":["files/`+lost) || strings.Contains(summary, kept) ||
				!strings.Contains(entries["files/"+lost+".json"], `"incomplete":true`) || !strings.Contains(harness.JSON(entries), `:"kept"`) {
				t.Errorf("with a %s file, the export has %v", name, entries)
			}
		}
	}
}

// An export also lists an object that S3 has lost. While S3 is down, the export fails instead, because the objects are
// only unavailable and a retry can return them.
func TestExportFromS3(t *testing.T) {
	t.Parallel()
	s3 := harness.StartS3(t)
	s := harness.StartServer(t, append(s3.Flags(), "--shards", "1")...)
	alice := s.MediaClient(s.People(1, "alice")["alice/1"])
	id := alice.UploadText("lost")
	if err := s3.Client.RemoveObject(t.Context(), harness.S3Bucket, s3.AwaitObjects(1)[0], minio.RemoveObjectOptions{}); err != nil {
		t.Fatal(err)
	}
	s.AwaitMediaFiles(0)
	if summary := alice.Export("/v1/export")["export.json"]; !strings.Contains(summary, id) {
		t.Errorf("the export ends with %s", summary)
	}
	s3.Kill()
	alice.Refused(503, "try again", "GET", "/v1/export", "")
}
