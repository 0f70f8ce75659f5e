package plaintext

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
)

// Trim removes what pasting leaves around a value: white space, invisible characters and a
// pair of typographic quotes.
func Trim(s string) string { return trim(s, "“”„‘’‚«»") }

// Unquote is Trim for the value of an environment variable, and also removes plain quotes:
// docker run --env-file and cmd.exe keep them.
func Unquote(s string) string { return trim(s, `"'“”„‘’‚«»`) }

func trim(s, quotes string) string {
	for {
		s = strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
		r := []rune(s)
		if len(r) < 2 || !strings.ContainsRune(quotes, r[0]) || !strings.ContainsRune(quotes, r[len(r)-1]) {
			return s
		}
		s = s[len(string(r[0])) : len(s)-len(string(r[len(r)-1]))]
	}
}

// unexpanded matches the start of a path that only a shell would understand.
var unexpanded = regexp.MustCompile(`^(~[\w.-]+[/\\]|\$\w+[/\\]|\$HOME$|\$\{\w+.*\}|%\w+%)`)

// Path expands a leading ~, which a shell does not do in files, in quotes or after --flag=.
// It refuses a path that starts with a variable. A path that exists as it is written stays as
// it is, so that no one loses a data directory.
func Path(path string) (string, error) {
	// Any other path is not looked up, because its mount may hang.
	if !strings.HasPrefix(path, "~") && !unexpanded.MatchString(path) {
		return path, nil
	}
	if _, err := os.Lstat(path); err == nil {
		return path, nil
	}
	if start := unexpanded.FindString(path); start != "" {
		return "", fmt.Errorf("%q is not expanded here; write the full path, or ~/ for the home directory", strings.TrimRight(start, `/\`))
	}
	rest, found := strings.CutPrefix(path, "~")
	if !found || rest != "" && !os.IsPathSeparator(rest[0]) {
		return path, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("cannot expand ~: %w; write the full path", err)
	}
	return filepath.Join(home, rest), nil
}
