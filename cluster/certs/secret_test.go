package certs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Nodes of all versions must derive the same keys, however their file was saved. The expected keys
// were computed with another implementation of RFC 5869.
func TestReadSecret(t *testing.T) {
	const half = "0123456789abcdef"
	const keys = "5fdbe07f7c9924b1354546164f159d2f2f1d858b5b8d20bd80ff35d415868d01016d671def9bfbdb2b2d114b7abdcb15d36f3b840c308c6dd8972d66e33832f5"
	for _, c := range [][2]string{
		{half + half, keys}, {"\ufeff'" + half + "\r\n" + half + "'\r\n", keys},
		{half + half[1:] + "\n", "at least 32"}, {half + "\xff" + half, "not text"}, {strings.Repeat(half, 257), "more than 4096"},
	} {
		file := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(file, []byte(c[0]), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := ReadSecret(file)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%x%x", s.GossipKey, s.authority.Seed())
		}
		if !strings.Contains(got, c[1]) {
			t.Errorf("%.40q gives %s", c[0], got)
		}
	}
}
