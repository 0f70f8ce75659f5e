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

// Limit returns the cores that this process may use: those of its affinity, or a cgroup's quota if that is lower.
func Limit() float64 { return limit(os.DirFS("/"), float64(runtime.NumCPU())) }

func limit(root fs.FS, cores float64) float64 {
	for _, line := range words(root, "proc/self/cgroup") {
		fields := strings.SplitN(line, ":", 3) // number, controllers, path
		if len(fields) < 3 {
			continue
		}
		mount, files := "sys/fs/cgroup", []string{"cpu.max"}
		if slices.Contains(strings.Split(fields[1], ","), "cpu") { // version 1
			mount, files = mount+"/cpu", []string{"cpu.cfs_quota_us", "cpu.cfs_period_us"}
		} else if fields[1] != "" {
			continue
		}

		// A parent's quota binds too. A container may see only its own cgroup, at the mount point.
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

// Waited returns how long this process's threads were runnable without running, because other
// threads had the cores or a quota was used up. It is 0 outside Linux.
func Waited() time.Duration { return waited(os.DirFS("/")) }

func waited(root fs.FS) (sum time.Duration) {
	threads, _ := fs.ReadDir(root, "proc/self/task") // there are none without /proc
	for _, thread := range threads {
		sum += time.Duration(number(words(root, "proc/self/task/"+thread.Name()+"/schedstat"), 1))
	}
	return sum
}

// words returns those of a file, or none if it cannot be read.
func words(root fs.FS, name string) []string {
	data, _ := fs.ReadFile(root, name)
	return strings.Fields(string(data))
}

// number returns 0 for a word that is absent or no number, such as "max".
func number(words []string, i int) (n float64) {
	if i < len(words) {
		n, _ = strconv.ParseFloat(words[i], 64)
	}
	return n
}
