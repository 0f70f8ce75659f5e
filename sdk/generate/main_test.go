package main

import (
	"os"
	"path/filepath"
	"testing"
)

// An SDK whose types lag behind the schema would misread the library.
func TestGeneratedFilesAreCurrent(t *testing.T) {
	files, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range files {
		if got, err := os.ReadFile(filepath.Join("..", "..", path)); err != nil || string(got) != want {
			t.Errorf("%s is out of date (%v): run make sdk-generate", path, err)
		}
	}
}
