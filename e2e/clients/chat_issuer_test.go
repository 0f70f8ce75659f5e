//go:build linux

package clients

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// An issuer's token links a device once, and each mistake says what to do.
func TestChatLinksWithIssuerToken(t *testing.T) {
	k := harness.NewIssuerKey(t, "one")
	i := harness.NewIssuer(t, k)
	s := harness.StartServer(t, append(i.Flags(), "--shards", "1")...)
	dir := t.TempDir()
	s.ExpectStatus(201, "POST /v1/devices", i.Token(k, "bob", 0, time.Hour), "")
	file := filepath.Join(dir, "token")
	if err := os.WriteFile(file, []byte(i.Token(k, "alice", 0, time.Hour)), 0o600); err != nil {
		t.Fatal(err)
	}
	chat := func(user, password, want string, flags ...string) {
		t.Helper()
		if out, errs, _ := harness.ChatLines(t, s, filepath.Join(dir, user), user, password, "@bob hi\n", flags...); !strings.Contains(out+errs, want) {
			t.Errorf("%s with %v: want %q in\n%s%s", user, flags, want, out, errs)
		}
	}
	chat("alice", "correct horse", "--issuer-token-file")
	chat("alice", "", "no such file", "--issuer-token-file", file+"x")
	chat("carol", "", "not carol's", "--issuer-token-file", file)
	chat("alice", "", "bob: hi [✓", "--issuer-token-file", file)
	chat("alice", "", "bob: hi [✓")
}
