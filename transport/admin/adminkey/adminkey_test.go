package adminkey

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Editors add marks and line ends. A file that is no token must fail without being quoted.
func TestReadToken(t *testing.T) {
	const token = "secret-0123456789"
	for text, ok := range map[string]bool{
		token: true, "\ufeff" + token + "\r\n": true, `"` + token + "\"\n": true,
		"": false, " \n": false, "secret": false, token + "\n" + token: false, token + "é": false, strings.Repeat(token, 1000): false,
	} {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadToken(file); ok && got != token || !ok && (err == nil || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%.40q: %q, %v", text, got, err)
		}
	}
}
