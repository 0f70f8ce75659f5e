//go:build e2e

package e2e

import (
	"slices"
	"testing"
	"time"
)

// wireVault has the fields of a vault's requests and responses.
type wireVault struct {
	Header  []byte   `json:"header"`
	Media   []string `json:"media"`
	Version uint64   `json:"version,string"`
	Missing []string `json:"missing,omitempty"`
}

func vaultBody(version uint64, media ...string) string {
	return compact(wireVault{Header: []byte("header"), Media: media, Version: version})
}

func (c mediaClient) putVault(version uint64, media ...string) (v wireVault) {
	c.t.Helper()
	c.decode(200, "PUT", "/v1/vault", vaultBody(version, media...), &v)
	return v
}

func (c mediaClient) expectVault(version uint64, media ...string) {
	c.t.Helper()
	var v wireVault
	if c.decode(200, "GET", "/v1/vault", "", &v); v.Version != version || string(v.Header) != "header" || !slices.Equal(v.Media, media) {
		c.t.Fatalf("the vault has version %d, %q and %d ids; want version %d and %d ids", v.Version, v.Header, len(v.Media), version, len(media))
	}
}

func (c mediaClient) uploadText(text string) string {
	c.t.Helper()
	return c.upload("type=image", "image/png", []byte(text)).ID
}

// A file lives exactly as long as some vault lists it and its uploader allows, across a crash.
func TestVaultKeepsMedia(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4", "--time-to-live", "4s", "--vault-size", "100")
	tokens := s.people(1, "alice", "bob", "carol", "dave")
	client := func(user string) mediaClient { return s.mediaClient(tokens[user+"/1"]) }
	alice, bob, carol, dave := client("alice"), client("bob"), client("carol"), client("dave")

	shared, left, deleted := alice.uploadText("shared"), alice.uploadText("left"), alice.uploadText("deleted")
	orphan := dave.uploadText("orphan")
	first := bob.putVault(0, shared, left, deleted, orphan)
	if second := carol.putVault(0, shared); len(first.Missing)+len(second.Missing) > 0 {
		t.Fatalf("%v and %v are missing", first.Missing, second.Missing)
	}
	large := alice.upload("", "text/plain", randomFile(1, 90)).ID
	bob.refused(413, "a vault may keep 100", "PUT", "/v1/vault", vaultBody(first.Version, shared, left, deleted, orphan, large))
	s.kill()
	s.restart()
	alice, bob, carol = client("alice"), client("bob"), client("carol")

	// The refused file was held last, so the sweep that drops it has asked about the others.
	s.awaitMediaFiles(4)
	bob.expectVault(first.Version, shared, left, deleted, orphan)
	bob.expect(left, []byte("left"))
	alice.exchange(204, "DELETE", "/v1/media/"+deleted, "")
	bob.refused(404, "deleted", "GET", "/v1/media/"+deleted, "")
	if v := bob.putVault(first.Version, shared, deleted, orphan, large); !slices.Equal(v.Missing, []string{large}) {
		t.Errorf("%v are missing, want the expired id", v.Missing)
	}
	carol.exchange(204, "DELETE", "/v1/vault", "")
	s.ctl("user", "delete", "dave")
	s.awaitMediaFiles(1)
	carol.expect(shared, []byte("shared"))

	s.ctl("user", "delete", "bob")
	s.mediaClient(s.people(1, "bob")["bob/2"]).refused(404, "no vault", "GET", "/v1/vault", "")
	s.awaitMediaFiles(0)
}

// The largest vault and its files come back from a backup, and no version is given twice.
func TestVaultOutlivesRestore(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4", "--rate-requests", "100000/100000")
	token := s.people(1, "alice")["alice/1"]
	alice := s.mediaClient(token)
	photo := alice.uploadText("photo")
	media := absentMedia(16383)
	start := time.Now()
	v := alice.putVault(0, media...)
	t.Logf("listing %d new ids took %v", len(v.Missing), time.Since(start))
	media = slices.Insert(media, 1000, photo)
	start = time.Now()
	saved := alice.putVault(v.Version, media...)
	t.Logf("adding one took %v", time.Since(start))
	if len(v.Missing) != 16383 || len(saved.Missing) != 0 {
		t.Errorf("%d and then %d ids are missing", len(v.Missing), len(saved.Missing))
	}
	backup, data := t.TempDir(), t.TempDir()
	s.ctl("backup", "--to", backup)
	lost := alice.putVault(saved.Version)
	s.kill()

	offline(t, 0, "4 of 4 shards", "restore", "--from", backup, "--data", data)
	alice = clusterIn(t, data).nodes[0].mediaClient(token)
	alice.expectVault(saved.Version, media...)
	alice.expect(photo, []byte("photo"))
	alice.refused(409, "current version", "PUT", "/v1/vault", vaultBody(lost.Version))
	if next := alice.putVault(saved.Version, photo); next.Version <= lost.Version {
		t.Errorf("version %d follows %d", next.Version, lost.Version)
	}
}
