//go:build linux

package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// The largest vault and its files come back from a backup, and no version is given twice.
func TestVaultOutlivesRestore(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--rate-requests", "100000/100000")
	token := s.People(1, "alice")["alice/1"]
	alice := s.MediaClient(token)
	photo := alice.UploadText("photo")
	media := harness.AbsentMedia(16383)
	start := time.Now()
	v := alice.PutVault(0, media...)
	t.Logf("listing %d new ids took %v", len(v.Missing), time.Since(start))
	media = slices.Insert(media, 1000, photo)
	start = time.Now()
	saved := alice.PutVault(v.Version, media...)
	t.Logf("adding one took %v", time.Since(start))
	if len(v.Missing) != 16383 || len(saved.Missing) != 0 {
		t.Errorf("%d and then %d ids are missing", len(v.Missing), len(saved.Missing))
	}
	backup, data := t.TempDir(), t.TempDir()
	s.Ctl("backup", "--to", backup)
	lost := alice.PutVault(saved.Version)
	s.Kill()

	harness.RunOffline(t, 0, "4 of 4 shards", "restore", "--from", backup, "--data", data)
	alice = harness.ClusterIn(t, data).Nodes[0].MediaClient(token)
	alice.ExpectVault(saved.Version, media...)
	alice.Expect(photo, []byte("photo"))
	alice.Refused(409, "current version", "PUT", "/v1/vault", harness.VaultBody(lost.Version))
	if next := alice.PutVault(saved.Version, photo); next.Version <= lost.Version {
		t.Errorf("version %d follows %d", next.Version, lost.Version)
	}
}
