//go:build linux

package media

import (
	"slices"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A file is kept exactly as long as some vault lists it and its uploader has not deleted it, even across a crash.
func TestVaultKeepsMedia(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--time-to-live", "4s", "--vault-size", "100")
	tokens := s.People(1, "alice", "bob", "carol", "dave")
	client := func(user string) harness.MediaClient { return s.MediaClient(tokens[user+"/1"]) }
	alice, bob, carol, dave := client("alice"), client("bob"), client("carol"), client("dave")

	shared, left, deleted := alice.UploadText("shared"), alice.UploadText("left"), alice.UploadText("deleted")
	orphan := dave.UploadText("orphan")
	first := bob.PutVault(0, shared, left, deleted, orphan)
	if second := carol.PutVault(0, shared); len(first.Missing)+len(second.Missing) > 0 {
		t.Fatalf("%v and %v are missing", first.Missing, second.Missing)
	}
	large := alice.Upload("", "text/plain", harness.RandomFile(1, 90)).ID
	bob.Refused(413, "a vault may keep 100", "PUT", "/v1/vault", harness.VaultBody(first.Version, shared, left, deleted, orphan, large))
	s.Kill()
	s.Restart()
	alice, bob, carol = client("alice"), client("bob"), client("carol")

	// The refused request put a hold (a vault's reference) on the large file after all other files had theirs. So once
	// the sweep has deleted the large file, it has also checked the holds on the other files.
	s.AwaitMediaFiles(4)
	bob.ExpectVault(first.Version, shared, left, deleted, orphan)
	bob.Expect(left, []byte("left"))
	alice.Exchange(204, "DELETE", "/v1/media/"+deleted, "")
	bob.Refused(404, "deleted", "GET", "/v1/media/"+deleted, "")
	if v := bob.PutVault(first.Version, shared, deleted, orphan, large); !slices.Equal(v.Missing, []string{large}) {
		t.Errorf("%v are missing, want the expired id", v.Missing)
	}
	carol.Exchange(204, "DELETE", "/v1/vault", "")
	s.Ctl("user", "delete", "dave", "--yes")
	s.AwaitMediaFiles(1)
	carol.Expect(shared, []byte("shared"))

	s.Ctl("user", "delete", "bob", "--yes")
	s.MediaClient(s.People(1, "bob")["bob/2"]).Refused(404, "no vault", "GET", "/v1/vault", "")
	s.AwaitMediaFiles(0)
}
