//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// An issuer's token links a device once, and each mistake says what to do.
func TestChatLinksWithIssuerToken(t *testing.T) {
	k := newKey(t, "one")
	i := newIssuer(t, k)
	s := startServer(t, append(i.flags(), "--shards", "1")...)
	dir := t.TempDir()
	s.expectStatus(201, "POST /v1/devices", i.token(k, "bob", 0, time.Hour), "")
	file := filepath.Join(dir, "token")
	if err := os.WriteFile(file, []byte(i.token(k, "alice", 0, time.Hour)), 0o600); err != nil {
		t.Fatal(err)
	}
	chat := func(user, password, want string, flags ...string) {
		t.Helper()
		if out, errs, _ := chatLines(t, s, filepath.Join(dir, user), user, password, "@bob hi\n", flags...); !strings.Contains(out+errs, want) {
			t.Errorf("%s with %v: want %q in\n%s%s", user, flags, want, out, errs)
		}
	}
	chat("alice", "correct horse", "--issuer-token-file")
	chat("alice", "", "no such file", "--issuer-token-file", file+"x")
	chat("carol", "", "not carol's", "--issuer-token-file", file)
	chat("alice", "", "bob: hi [✓", "--issuer-token-file", file)
	chat("alice", "", "bob: hi [✓")
}
