package admin

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestLongSocketPathIsNamed(t *testing.T) {
	_, err := Listen(filepath.Join(t.TempDir(), strings.Repeat("x", 110)))
	if err == nil || !strings.Contains(err.Error(), "use a shorter") {
		t.Errorf("%v, want the limit and the remedy", err)
	}
}
