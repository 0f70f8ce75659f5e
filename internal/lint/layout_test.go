package lint

import (
	"fmt"
	"path"
	"strings"
	"testing"
)

// folderPackages is the maximum number of packages, or directories of packages, directly inside one directory.
const folderPackages = 20

// A newcomer finds a package by reading the names in a folder, which works only for a short list.
func TestFoldersStaySmall(t *testing.T) {
	seen, children := map[string]bool{}, map[string]int{}
	for _, s := range tree(t) {
		for dir := s.dir; dir != "." && !seen[dir]; dir = path.Dir(dir) {
			seen[dir] = true
			children[path.Dir(dir)]++
		}
	}
	for folder, n := range children {
		if n > folderPackages {
			t.Errorf("%s has %d packages directly in it, more than %d: move each into the folder of its owner, or group them by subject", folder, n, folderPackages)
		}
	}
}

// branches returns the two directories at which the paths of two packages diverge. If one package
// is inside the other, the outer package itself is one of the two.
func branches(from, to string) [2]string {
	a, b := strings.Split(from, "/"), strings.Split(to, "/")
	shared := 0
	for shared < min(len(a), len(b)) && a[shared] == b[shared] {
		shared++
	}
	return [2]string{path.Join(a[:min(shared+1, len(a))]...), path.Join(b[:min(shared+1, len(b))]...)}
}

// Go refuses an import cycle between packages, but not between directories. If two directories
// import each other, a reader cannot understand either of them first.
func TestNoTwoFoldersImportEachOther(t *testing.T) {
	example := map[[2]string]string{}
	for _, s := range tree(t) {
		if strings.HasSuffix(s.path, "_test.go") {
			continue
		}
		for _, p := range s.imports() {
			if to, ours := strings.CutPrefix(p, module+"/"); ours {
				example[branches(s.dir, to)] = fmt.Sprintf("%s imports %s", s.path, to)
			}
		}
	}
	for pair, forth := range example {
		if back, ok := example[[2]string{pair[1], pair[0]}]; ok && pair[0] < pair[1] {
			t.Errorf("%s and %s import each other: %s, and %s. Move what they share", pair[0], pair[1], forth, back)
		}
	}
}
