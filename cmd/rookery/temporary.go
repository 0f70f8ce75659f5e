package main

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/rookery-im/rookery/persistence/datadir"
)

// temporaryFolder returns the usual folder or, if that is not writable, one that holds the new
// directory or a source. In a container, often only the volumes are writable.
func temporaryFolder(usual, data string, sources []string) string {
	candidates := []string{usual}
	for _, dir := range append([]string{data}, sources...) {
		if dir != "" {
			candidates = append(candidates, filepath.Join(dir, ".."))
		}
	}
	for _, dir := range candidates {
		if slices.ContainsFunc(sources, func(source string) bool { return datadir.Contains(source, dir) }) {
			continue
		}
		if probe, err := os.MkdirTemp(dir, "rookery-store-"); err == nil && os.Remove(probe) == nil {
			return dir
		}
	}
	return usual
}
