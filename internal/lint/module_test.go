package lint

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/zip"
)

// output runs a program, and returns what it printed.
func output(t *testing.T, program string, args ...string) ([]byte, error) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a process")
	}
	return exec.Command(program, args...).Output()
}

// trackedFile is a zip.File, named by its path from the root of the repository.
type trackedFile string

func (f trackedFile) Path() string                 { return string(f) }
func (f trackedFile) Lstat() (os.FileInfo, error)  { return os.Lstat(filepath.Join("../..", string(f))) }
func (f trackedFile) Open() (io.ReadCloser, error) { return os.Open(filepath.Join("../..", string(f))) }

// One path that a module zip cannot hold, such as a file named nul, makes go
// install and go get refuse the whole module.
func TestTrackedFilesFitInAModuleZip(t *testing.T) {
	// Stat of the index also makes go test run this again after git add.
	index, err := output(t, "git", "rev-parse", "--git-path", "index")
	if err != nil {
		t.Skipf("not a git checkout: %v", err)
	}
	if _, err := os.Stat(strings.TrimSpace(string(index))); err != nil {
		t.Fatal(err)
	}
	list, err := output(t, "git", "-C", "../..", "ls-files", "-z")
	if err != nil {
		t.Fatal(err)
	}
	var files []zip.File
	for path := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		if _, err := trackedFile(path).Lstat(); err == nil { // else deleted, but not yet staged
			files = append(files, trackedFile(path))
		}
	}
	checked, err := zip.CheckFiles(files)
	if err != nil {
		t.Errorf("go install would refuse the module:\n%v", err)
	}
	if len(checked.Valid) < 10 {
		t.Errorf("only %d files were checked", len(checked.Valid))
	}
}

// go install refuses a module whose go.mod replaces or excludes anything.
func TestGoModHasNoReplaceOrExclude(t *testing.T) {
	text, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	mod, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range mod.Replace {
		t.Errorf("go.mod replaces %s: go install would refuse the module", r.Old.Path)
	}
	for _, e := range mod.Exclude {
		t.Errorf("go.mod excludes %s: go install would refuse the module", e.Mod)
	}
}

// A container build gets only the folders that .dockerignore lets in, and no test runs one.
func TestContainerBuildGetsEveryPackageOfTheServer(t *testing.T) {
	allowed, err := os.ReadFile("../../.dockerignore")
	if err != nil {
		t.Fatal(err)
	}
	packages, err := output(t, "go", "list", "-deps", module+"/cmd/rookery")
	if err != nil {
		t.Fatal(err)
	}
	for path := range strings.FieldsSeq(string(packages)) {
		inModule, ok := strings.CutPrefix(path, module+"/")
		folder, _, _ := strings.Cut(inModule, "/")
		if ok && !slices.Contains(strings.Fields(string(allowed)), "!"+folder) {
			t.Errorf("the server needs %s, but .dockerignore has no line !%s", inModule, folder)
		}
	}
}
