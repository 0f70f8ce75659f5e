// Package mounts asks the system which disk a directory is on, or should be on.
package mounts

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Elsewhere reports whether a directory is a symbolic link or, on Linux, a mount point.
func Elsewhere(dir string) bool {
	if _, err := os.Readlink(dir); err == nil {
		return true
	}
	// Linux compares the mounts before it looks for the file. Device numbers would miss a bind mount.
	const absent = ".rookery-no-such-file"
	return errors.Is(os.Rename(filepath.Join(dir, absent), filepath.Join(filepath.Dir(dir), absent)), syscall.EXDEV)
}

// Check fails if /etc/fstab has a disk for a path, which need not exist, and the disk is not mounted.
func Check(path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	return check(resolve(path), "/etc/fstab", "/proc/self/mounts")
}

func check(path, fstab, mounted string) error {
	wanted, _ := mountPoint(fstab, path)
	if wanted == "" {
		return nil
	}
	if actual, known := mountPoint(mounted, path); known && len(actual) < len(wanted) {
		return fmt.Errorf("%s belongs on the disk that /etc/fstab has for %s, which is not mounted; mount it, or remove that line", path, wanted)
	}
	return nil
}

// mountPoint returns the longest mount point of a table that contains the path, or "" for the root.
func mountPoint(table, path string) (longest string, known bool) {
	text, err := os.ReadFile(table)
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 2 && !strings.HasPrefix(fields[0], "#") {
			point := strings.TrimRight(strings.ReplaceAll(fields[1], `\040`, " "), "/")
			if len(point) > len(longest) && strings.HasPrefix(path+"/", point+"/") {
				longest = point
			}
		}
	}
	return longest, err == nil
}

// resolve follows the links in the part of a path that exists.
func resolve(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolve(parent), filepath.Base(path))
	}
	return path
}
