package processor

import (
	"testing"
	"testing/fstest"
)

func filesOf(texts map[string]string) fstest.MapFS {
	root := fstest.MapFS{}
	for name, text := range texts {
		root[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return root
}

// Limit must honor the cgroup's CPU quota, or a throttled node would seem to have idle cores.
func TestLimitIsTheLowestQuota(t *testing.T) {
	const self, mount = "proc/self/cgroup", "sys/fs/cgroup/"
	for name, c := range map[string]struct {
		files map[string]string
		want  float64
	}{
		"no cgroups":       {nil, 8},
		"no quota":         {map[string]string{self: "0::/a\n", mount + "a/cpu.max": "max 100000\n"}, 8},
		"a parent's quota": {map[string]string{self: "0::/a/b\n", mount + "a/b/cpu.max": "400000 100000\n", mount + "a/cpu.max": "50000 100000\n"}, 0.5},
		"above the cores":  {map[string]string{self: "0::/\n", mount + "cpu.max": "1600000 100000\n"}, 8},
		"version 1 in a container": {map[string]string{
			self: "3:cpuset:/\n2:cpu,cpuacct:/docker/x\n", mount + "cpu/cpu.cfs_quota_us": "150000\n", mount + "cpu/cpu.cfs_period_us": "100000\n",
		}, 1.5},
		"version 1 without a quota": {map[string]string{self: "1:cpu:/\n", mount + "cpu/cpu.cfs_quota_us": "-1\n", mount + "cpu/cpu.cfs_period_us": "100000\n"}, 8},
	} {
		if got := limit(filesOf(c.files), 8); got != c.want {
			t.Errorf("%s: got %v cores, want %v", name, got, c.want)
		}
	}
}

// Waited must add up the schedstat files of all threads, because /proc/self/schedstat covers only the first thread.
func TestWaitedCoversAllThreads(t *testing.T) {
	if got := waited(filesOf(map[string]string{"proc/self/task/1/schedstat": "900 20 3\n", "proc/self/task/2/schedstat": "700 5 1\n"})); got != 25 {
		t.Errorf("got %v", got)
	}
}
