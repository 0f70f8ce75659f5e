package scenario

import (
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/rookery-im/rookery/bench/machine"
)

// kernel returns the files of a machine with plenty of everything, and one of them replaced.
func kernel(name, text string) fstest.MapFS {
	root := fstest.MapFS{}
	for name, text := range map[string]string{
		"proc/meminfo":                                   "MemTotal: 1000 kB\nMemFree: 1 kB\nMemAvailable: 900 kB\n",
		"proc/net/sockstat":                              "sockets: used 40\nTCP: inuse 1 orphan 0 tw 3 alloc 1 mem 80\nUDP: inuse 0 mem 0\n",
		"proc/sys/net/ipv4/tcp_mem":                      "1000\t2000\t3000\n",
		"proc/self/cgroup":                               "4:memory:/old\n0::/a/b\n",
		"sys/fs/cgroup/a/memory.max":                     "max\n",
		"sys/fs/cgroup/a/memory.current":                 "99\n",
		"sys/fs/cgroup/a/memory.stat":                    "anon 80\ninactive_file 19\n",
		"sys/fs/cgroup/memory/old/memory.usage_in_bytes": "80\n",
	} {
		root[name] = &fstest.MapFile{Data: []byte(text)}
	}
	root[name] = &fstest.MapFile{Data: []byte(text)}
	return root
}

// Each resource stops the growth by itself, and is named.
func TestGuardStopsGrowth(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{"other", "", ""},
		{"proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 200 kB\n", "80% of the memory"},
		{"proc/sys/net/ipv4/tcp_mem", "100 200 300", "80% of the TCP memory"},
		{"proc/sys/fs/epoll/max_user_watches", "50", "80% of the epoll watches"},
		{"sys/fs/cgroup/a/memory.max", "100", "80% of the cgroup memory"},
		{"sys/fs/cgroup/memory/old/memory.limit_in_bytes", "100", "80% of the cgroup memory"},
	} {
		g := guard{root: kernel(c.file, c.text), share: 0.75, cores: 2}
		if got, _, _ := strings.Cut(g.exhausted(), " in use"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.file, got, c.want)
		}
	}
}

// A run ends in the middle of a step if memory or time runs out.
func TestGuardAborts(t *testing.T) {
	g := guard{root: kernel("proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 90 kB\n")}
	if err := g.watch(t.Context(), time.Minute); !strings.Contains(err.Error(), "91% of the memory") {
		t.Error(err)
	}
	g.root = kernel("other", "")
	if err := g.watch(t.Context(), time.Millisecond); !strings.Contains(err.Error(), "did not end") {
		t.Error(err)
	}
}

// Only the CPU of finished steps stops the growth: a new step is always busy. Other programs
// take 1.5 of the 2 cores.
func TestGuardCountsHoldingCPU(t *testing.T) {
	g := guard{root: kernel("other", ""), share: 0.75, cores: 2}
	for step, want := range []string{"", "", "", "keeping the sessions connected takes 0.40 of the 0.50 cores available"} {
		g.pids = append(g.pids, 2*step, 2*step+1)
		g.measureHolding(time.Unix(int64(10*step), 0), time.Duration(15*step)*time.Second, func(int) (machine.Process, error) {
			return machine.Process{CPU: time.Duration(step) * time.Second}, nil
		})
		if got := g.exhausted(); got != want {
			t.Errorf("step %d: got %q, want %q", step, got, want)
		}
	}
}

// One process takes all sessions if it may.
func TestMillionCapacity(t *testing.T) {
	for descriptors, want := range map[int]int{1024: 512, 20_000: 19_000, 1 << 20: 1_000_000, 0: 1_000_000} {
		if got := (&Million{Sessions: 1_000_000}).capacity(descriptors); got != want {
			t.Errorf("%d descriptors: got %d, want %d", descriptors, got, want)
		}
	}
}
