//go:build unix

package chat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Paths work as people type them and as terminals write a dropped file.
func TestPaths(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	for _, name := range []string{"a", "a b.txt", "it's (1).txt", "my dir/x"} {
		path := filepath.Join(home, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	check := func(typed, got string, err error, want string) {
		t.Helper()
		if err != nil {
			got = err.Error()
		}
		if got = strings.ReplaceAll(got, home, "H"); got != want {
			t.Errorf("%s: got %q, want %q", typed, got, want)
		}
	}
	for typed, want := range map[string]string{
		`~/a`:                            "H/a|",
		`~/a it's good`:                  "H/a|it's good",
		`~/a b.txt look`:                 "H/a b.txt|look",
		`~/a\ b.txt look`:                "H/a b.txt|look",
		`"~/a b.txt" "look"`:             `H/a b.txt|"look"`,
		`“~/a b.txt” look`:               "H/a b.txt|look",
		`~/it's (1).txt`:                 "H/it's (1).txt|",
		`~/it\'s\ \(1\).txt`:             "H/it's (1).txt|",
		`'` + home + `/it'\''s (1).txt'`: "H/it's (1).txt|",
		`file://` + home + `/a%20b.txt`:  "H/a b.txt|",
		`~/none`:                         "there is no file H/none",
		`~/my\ dir`:                      "H/my dir is a folder or a device, not a file",
		`~/a\ b.txt ~/a`:                 "send one file at a time",
	} {
		path, caption, err := fileToSend(typed)
		check(typed, path+"|"+caption, err, want)
	}
	for typed, want := range map[string]string{
		``:                 "H/Downloads/",
		`~`:                "H/",
		`~/my dir`:         "H/my dir/",
		`~/my\ dir/`:       "H/my dir/",
		`'~/my dir/new 1'`: "H/my dir/new 1",
		`~/new name.txt`:   "H/new name.txt",
		`~/none/`:          "there is no folder H/none",
		`~/none/x`:         "there is no folder H/none",
	} {
		path, isFolder, err := placeToSave(typed)
		if isFolder {
			path += "/"
		}
		check(typed, path, err, want)
	}
}
