package processor

import (
	"io/fs"
	"os"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limit returns the number of cores that this process may use: the cores in its CPU affinity
// mask, or its cgroup's quota if that is lower.
func Limit() float64 { return limit(os.DirFS("/"), float64(runtime.NumCPU())) }

func limit(root fs.FS, cores float64) float64 {
	for _, line := range words(root, "proc/self/cgroup") {
		fields := strings.SplitN(line, ":", 3) // number, controllers, path
		if len(fields) < 3 {
			continue
		}
		mount, files := "sys/fs/cgroup", []string{"cpu.max"}
		if slices.Contains(strings.Split(fields[1], ","), "cpu") { // cgroup v1
			mount, files = mount+"/cpu", []string{"cpu.cfs_quota_us", "cpu.cfs_period_us"}
		} else if fields[1] != "" {
			continue
		}

		// The quota of a parent cgroup also applies. A container may see only its own cgroup, at the mount point.
		for dir := path.Join(mount, fields[2]); strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
			var values []string
			for _, name := range files {
				values = append(values, words(root, dir+"/"+name)...)
			}
			if quota, period := number(values, 0), number(values, 1); quota > 0 && period > 0 {
				cores = min(cores, quota/period)
			}
		}
	}
	return cores
}

// Waited returns how long this process's threads have waited for a CPU, because the cores were busy or a CPU quota was
// used up. It returns 0 outside Linux.
func Waited() time.Duration { return waited(os.DirFS("/")) }

func waited(root fs.FS) (sum time.Duration) {
	threads, _ := fs.ReadDir(root, "proc/self/task") // the list is empty without /proc
	for _, thread := range threads {
		sum += time.Duration(number(words(root, "proc/self/task/"+thread.Name()+"/schedstat"), 1))
	}
	return sum
}

// words returns the words in a file, or nothing if the file cannot be read.
func words(root fs.FS, name string) []string {
	data, _ := fs.ReadFile(root, name)
	return strings.Fields(string(data))
}

// number parses word i. It returns 0 if the word is absent or is not a number, such as "max".
func number(words []string, i int) (n float64) {
	if i < len(words) {
		n, _ = strconv.ParseFloat(words[i], 64)
	}
	return n
}
