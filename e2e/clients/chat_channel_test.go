//go:build linux

package clients

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Alice creates a channel and posts from a script. Bob joins it, and reads on a later run.
func TestChatChannel(t *testing.T) {
	t.Parallel()
	s, dir := harness.StartServer(t, "--shards", "4"), t.TempDir()
	chat := func(user, input string) string {
		out, errs, _ := harness.ChatLines(t, s, filepath.Join(dir, user), user, "correct horse", input, "--register")
		return out + errs
	}
	out := chat("alice", "/channel News\nearly\n/invite\n")
	_, invitation, _ := strings.Cut(out, "/join ")
	invitation, _, _ = strings.Cut(invitation, "\n")
	out += chat("bob", "/join "+invitation+"\nme too\n/groups\n")
	out += chat("alice", "@#News hello\n")
	harness.Eventually(t, "bob has the post", func() error {
		out += chat("bob", "/read #News\n")
		return harness.FileHolds(t, filepath.Join(dir, "bob"), "hello")
	})
	for text, want := range map[string]int{"#News (channel, 2 members)": 1, "alice in #News: hello": 1, "only admins may send": 1, "early": 1, "refused a": 0} {
		if strings.Count(out, text) != want {
			t.Errorf("want %q %d times in\n%s", text, want, out)
		}
	}
}
