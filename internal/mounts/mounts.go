// Package mounts asks the system which disk a directory is on, or should be on.
package mounts

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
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
	return check(path, "/etc/fstab", "/proc/self/mounts")
}

func check(path, fstab, mountTable string) error {
	mounted := readTable(mountTable)
	for i, point := range readTable(fstab) {
		// mounted is nil on a system that does not list its mounts. Skip a mounted disk before resolving its mount
		// point, because resolving would hang on an unreachable network disk.
		if point == "" || mounted == nil || slices.Contains(mounted, point) {
			continue
		}
		point = resolve(point, maxLinks)
		// A symlink below the mount point can make the resolved path leave the mount point, so check both paths.
		for _, p := range []string{resolve(path, maxLinks), path} {
			isCovered := slices.ContainsFunc(mounted, func(m string) bool { return contains(point, m) && contains(m, p) })
			if point != "/" && contains(point, p) && !isCovered {
				return fmt.Errorf("%s belongs on the disk that line %d of /etc/fstab has for %s, which is not mounted; "+
					"mount it, or remove that line if the disk is no longer used", path, i+1, point)
			}
		}
	}
	return nil
}

// readTable returns the mount point of each line of a table, or "" for a line without one.
func readTable(file string) (points []string) {
	text, _ := os.ReadFile(file) // many containers have no /etc/fstab
	for line := range strings.Lines(string(text)) {
		point := ""
		if f := strings.Fields(line); len(f) > 2 && f[0][0] != '#' && f[1][0] == '/' && f[2] != "swap" {
			point = filepath.Clean(strings.ReplaceAll(f[1], `\040`, " "))
		}
		points = append(points, point)
	}
	return points
}

func contains(dir, path string) bool { return strings.HasPrefix(path+"/", dir+"/") }

const maxLinks = 8 // stops a cycle of symlinks

// resolve follows the symlinks in a path, even a symlink whose target does not exist.
func resolve(path string, links int) string {
	if target, err := filepath.EvalSymlinks(path); err == nil || path == filepath.Dir(path) {
		return cmp.Or(target, path)
	}
	parent := resolve(filepath.Dir(path), links)
	target, err := os.Readlink(path)
	if err != nil || links == 0 {
		return filepath.Join(parent, filepath.Base(path))
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(parent, target)
	}
	return resolve(target, links-1)
}
