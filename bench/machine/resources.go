package machine

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Resource is something of which a machine has a fixed amount.
type Resource struct {
	Name        string
	Used, Limit float64
}

// Share is the part that is in use, from 0 to 1.
func (r Resource) Share() float64 { return r.Used / r.Limit }

// ReadResources reads what many connections can use up, from Linux's /proc and /sys under root.
// It leaves out the limits that the machine does not have.
func ReadResources(root fs.FS) []Resource {
	f := files{root}
	total := f.after("proc/meminfo", "MemTotal:")
	all := []Resource{
		{"memory", total - f.after("proc/meminfo", "MemAvailable:"), total},
		// Below the first value of tcp_mem, the kernel does not restrict any socket.
		{"TCP memory", f.after("proc/net/sockstat", "mem"), f.first("proc/sys/net/ipv4/tcp_mem")},
		{"open files", f.first("proc/sys/fs/file-nr"), f.first("proc/sys/fs/file-max")},
		{"epoll watches", f.after("proc/net/sockstat", "used"), f.first("proc/sys/fs/epoll/max_user_watches")},
		{"tracked connections", f.first("proc/sys/net/netfilter/nf_conntrack_count"), f.first("proc/sys/net/netfilter/nf_conntrack_max")},
	}
	for _, line := range f.words("proc/self/cgroup") {
		if group, ok := strings.CutPrefix(line, "0::"); ok {
			all = append(all, f.cgroups("sys/fs/cgroup", group, "memory.current", "memory.max", "inactive_file")...)
		} else if _, group, ok := strings.Cut(line, ":memory:"); ok {
			all = append(all, f.cgroups("sys/fs/cgroup/memory", group, "memory.usage_in_bytes", "memory.limit_in_bytes", "total_inactive_file")...)
		}
	}
	return slices.DeleteFunc(all, func(r Resource) bool { return r.Limit <= 0 })
}

// files reads numbers from the kernel's files. A number that is missing counts as 0.
type files struct{ root fs.FS }

// cgroups returns the memory of a control group and its parents, without the cache that can be dropped.
func (f files) cgroups(mount, group, used, limit, cache string) (all []Resource) {
	for dir := path.Join(mount, group); strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
		all = append(all, Resource{"cgroup memory", f.first(dir+"/"+used) - f.after(dir+"/memory.stat", cache), f.first(dir + "/" + limit)})
	}
	return all
}

func (f files) words(name string) []string {
	data, _ := fs.ReadFile(f.root, name)
	return strings.Fields(string(data))
}

func (f files) first(name string) float64 { return leadingNumber(f.words(name)) }

func (f files) after(name, key string) float64 {
	words := f.words(name)
	if i := slices.Index(words, key); i >= 0 {
		return leadingNumber(words[i+1:])
	}
	return 0
}

func leadingNumber(words []string) (n float64) {
	if len(words) > 0 {
		n, _ = strconv.ParseFloat(words[0], 64)
	}
	return n
}
