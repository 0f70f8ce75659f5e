package chat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSecretFiles(t *testing.T) {
	long := strings.Repeat("x", 11_000)
	for file, want := range map[string]string{
		"\ufeffpass word \r\nmore": "pass word ", "\xff\xfep\x00\xe9\x00\r\x00\n\x00": "pé", long + "\n": long,
	} {
		path := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := readSecret(path); got != want || err != nil {
			t.Errorf("%.20q is read as %.20q (%d bytes), %v", file, got, len(got), err)
		}
	}
}
