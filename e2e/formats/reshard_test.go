package formats

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/node/restore"
)

// The encrypted backup of format 1 gives its users the same answers in any number of shards.
func TestReleasedBackupRestoresIntoOtherShards(t *testing.T) {
	t.Parallel()
	now, seqs := time.Now(), regexp.MustCompile(`"(seq|next)":"\d+"`) // new seqs depend on the time of the start
	answers := func(shards uint32) (all []string) {
		dir := t.TempDir()
		_, err := restore.Options{Shards: shards}.Build(t.Context(), filepath.Join(dir, "data"), func() time.Time { return now }, readBackupFixture)
		check(t, err)
		s := start(t, dir)
		defer s.Stop()
		for _, user := range strings.Fields("alice bob erin grace") {
			token := s.login(user, 1)
			for _, path := range strings.Fields("conversations groups messages contacts") {
				all = append(all, seqs.ReplaceAllString(string(s.expect(token, "GET /v1/"+path, "")), ""))
			}
		}
		return all
	}
	want := answers(0)
	for _, shards := range []uint32{1, 9} {
		for i, got := range answers(shards) {
			if got != want[i] {
				t.Errorf("with %d shards: %s\nwant %s", shards, got, want[i])
			}
		}
	}
}
