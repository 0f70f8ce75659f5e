//go:build linux

package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// benchResult contains the fields of the `rookery bench --json` output that these tests check.
type benchResult struct {
	Incomplete                      string
	Nodes, Sessions                 int
	RecoverSeconds, BytesPerSession float64
	Tally                           struct{ Sent, Accepted, Delivered, Missing int }
	DeliverMs                       struct{ Count int }
	Mixed                           struct{ DeliveryMicros float64 }
	Phases                          []struct{ OtherCores float64 }
	Bottleneck                      struct {
		Node, Resource, Sentence string
		NearLimit                bool
	}
}

// cpuGroup is a cgroup of the test. It has a high weight, so that the machine's other work does not become the bottleneck.
type cpuGroup struct {
	t   *testing.T
	dir string
	v1  bool
}

func newCPUGroup(t *testing.T, name string) cpuGroup {
	_, err := os.Stat("/sys/fs/cgroup/cpu/cpu.shares")
	g := cpuGroup{t, "/sys/fs/cgroup", err == nil}
	if g.v1 {
		g.dir += "/cpu"
	}
	g.dir = fmt.Sprintf("%s/rookery-bench-%d-%s", g.dir, os.Getpid(), name)
	if err := os.Mkdir(g.dir, 0o755); err != nil {
		t.Fatalf("%v (this test needs root and cgroups)", err)
	}
	t.Cleanup(func() { os.Remove(g.dir) })
	if g.v1 {
		g.write("cpu.shares", "262144")
	} else {
		g.write("cpu.weight", "10000")
	}
	return g
}

func (g cpuGroup) write(file, value string) {
	if err := os.WriteFile(filepath.Join(g.dir, file), []byte(value), 0); err != nil {
		g.t.Error(err)
	}
}

// limit sets the cgroup's CPU quota in microseconds per 100 ms. A value of 0 removes the quota.
func (g cpuGroup) limit(micros int) {
	file, value := "cpu.max", "max"
	if g.v1 {
		file, value = "cpu.cfs_quota_us", "-1"
	}
	if micros > 0 {
		value = fmt.Sprint(micros)
	}
	g.write(file, value)
}

// benchLab is a test network with three nodes on hosts 1 to 3, and three load generators on hosts 4 to 6.
type benchLab struct {
	network    *harness.Network
	disk       *harness.FaultDisk // node 2's disk
	nodeCPUs   []cpuGroup
	generators cpuGroup
	servers    []string // the flags that point a generator at the nodes
}

func newBenchLab(t *testing.T) *benchLab {
	if !harness.Torture {
		t.Skip("takes two minutes; make torture-cluster runs it")
	}
	l := &benchLab{network: harness.NewNetwork(t, 6), disk: harness.NewFaultDisk(t, 1), generators: newCPUGroup(t, "generators")}
	c, ca := &harness.Cluster{T: t}, filepath.Join(t.TempDir(), "ca")
	var clients, admins []string
	for i, parent := range []string{t.TempDir(), l.disk.Dir, t.TempDir()} {
		cpu := newCPUGroup(t, fmt.Sprint("node", i+1))
		s := harness.NewServerIn(t, filepath.Join(parent, "data"), "--shards=6", "--hibernate-after=1s")
		_, port, _ := strings.Cut(s.Address, ":")
		s.Args = append(s.Args, "--listen", "0.0.0.0:"+port)
		l.network.Settle(s, i+1, ca)
		s.Restart()
		cpu.write("cgroup.procs", fmt.Sprint(s.Process.Process.Pid))
		c.Nodes, l.nodeCPUs = append(c.Nodes, s), append(l.nodeCPUs, cpu)
		clients, admins = append(clients, l.network.Address(i+1)+":"+port), append(admins, s.Flag("--admin"))
	}
	c.AwaitReplicated()
	if out, err := exec.Command(harness.Binary(), "ctl", "--admin", admins[0], "status", "--check", "--wait", "2m").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, s := range c.Nodes {
		s.WaitReady()
	}
	l.servers = []string{"--addr", strings.Join(clients, ","), "--admin", strings.Join(admins, ",")}
	return l
}

// run runs a command on a generator's host, and returns what it has printed.
func (l *benchLab) run(host int, args ...string) (string, error) {
	script := fmt.Sprintf(`echo $$ >%s/cgroup.procs && exec ip netns exec %s "$@"`, l.generators.dir, l.network.Host(host))
	out, err := exec.Command("sh", slices.Concat([]string{"-c", script, "sh"}, args)...).CombinedOutput()
	return string(out), err
}

// bench runs `rookery bench` on a host and returns the result. It ignores the exit code, because a run that the test
// starves of a resource may be reported as invalid.
func (l *benchLab) bench(t *testing.T, host int, file, flags string) (r benchResult) {
	out, _ := l.run(host, slices.Concat([]string{harness.Binary(), "bench"}, strings.Fields(flags), []string{"--json", file})...)
	data, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err != nil || r.Incomplete != "" || r.Tally.Missing > 0 {
		t.Errorf("%s: %v\n%s", flags, err, out)
	}
	return r
}

func (l *benchLab) load(t *testing.T, host int, file, flags string) benchResult {
	return l.bench(t, host, file, flags+" --disk-probe 0 "+strings.Join(l.servers, " "))
}

// inParts runs a scenario on three generators, and checks that the merged result has all their messages.
func (l *benchLab) inParts(t *testing.T, flags string) (merged benchResult, file string) {
	dir, startAt := t.TempDir(), time.Now().Add(10*time.Second).Format(time.RFC3339)
	parts, files := make([]benchResult, 3), make([]string, 3)
	var running sync.WaitGroup
	for i := range parts {
		files[i] = fmt.Sprintf("%s/%d.json", dir, i+1)
		running.Go(func() {
			parts[i] = l.load(t, 4+i, files[i], fmt.Sprintf("%s --part %d/3 --start-at %s", flags, i+1, startAt))
		})
	}
	running.Wait()

	file = filepath.Join(dir, "merged.json")
	merged = l.bench(t, 4, file, "merge "+strings.Join(files, " "))
	if sent := parts[0].Tally.Sent + parts[1].Tally.Sent + parts[2].Tally.Sent; sent == 0 || merged.Tally.Accepted != sent || merged.Nodes != 3 {
		t.Errorf("the parts have sent %d messages: %+v", sent, merged)
	}
	return merged, file
}

// Three load generators, each with its own addresses and ports, together run one benchmark against three nodes.
func TestClusterBenchInParts(t *testing.T) {
	l := newBenchLab(t)
	t.Run("peak", func(t *testing.T) {
		r, file := l.inParts(t, "peak --users 150 --accounts 600 --history 0 --rate 30,60 --warm 1s --during 4s --mix direct=70,group8=20,group50=10 --payload 50-4000")
		t.Log(r.Bottleneck.Sentence)
		if out, err := l.run(4, harness.Binary(), "plan", "--bench", file); err != nil || r.Mixed.DeliveryMicros == 0 || !strings.Contains(out, "merged.json: peak, nodes: 3") {
			t.Errorf("%+v: %v\n%s", r, err, out)
		}
	})
	t.Run("storm", func(t *testing.T) {
		if r, _ := l.inParts(t, "storm --sessions 200"); r.Sessions != 200 || r.DeliverMs.Count != 0 || r.RecoverSeconds == 0 {
			t.Errorf("%+v", r)
		}
	})
	t.Run("idle", func(t *testing.T) {
		if r, _ := l.inParts(t, "idle --sessions 1000 --rest 1s"); r.Sessions != 1000 || r.DeliverMs.Count != 1000 {
			t.Errorf("%+v", r)
		}
	})
	t.Run("few ports", func(t *testing.T) {
		const addresses = "10.99.6.2,10.99.6.3,10.99.6.4"
		if out, err := l.run(6, "sh", "-c", "echo 40000 40059 >/proc/sys/net/ipv4/ip_local_port_range && ip addr add 10.99.6.3/24 dev eth0 && ip addr add 10.99.6.4/24 dev eth0"); err != nil {
			t.Fatal(err, out)
		}
		if out, err := l.run(6, slices.Concat([]string{harness.Binary(), "bench", "storm", "--sessions", "200", "--disk-probe", "0"}, l.servers)...); err == nil || !strings.Contains(out, "--source-addresses") {
			t.Errorf("180 ports: %v\n%s", err, out)
		}
		if r := l.load(t, 6, filepath.Join(t.TempDir(), "storm.json"), "storm --sessions 200 --source-addresses "+addresses); r.Sessions != 200 {
			t.Errorf("540 ports: %+v", r)
		}
	})
}

// The test restricts each resource in turn, and the benchmark's result must name that resource as the bottleneck.
func TestClusterBenchNamesTheBottleneck(t *testing.T) {
	l := newBenchLab(t)
	const light = "phones --users 60 --offline 0 --history 0 --chats direct --warm 1s --during 4s --search=false --rate "
	expect := func(flags, resource, node string) {
		t.Helper()
		b := l.load(t, 4, filepath.Join(t.TempDir(), "result.json"), flags).Bottleneck
		if t.Log(b.Sentence); b.NearLimit != (resource != "") || b.NearLimit && (b.Resource != resource || !strings.HasPrefix(b.Node, node)) {
			t.Errorf("want the resource %q of %q", resource, node)
		}
	}
	expect(light+"10", "", "")

	l.nodeCPUs[2].limit(4000)
	expect(light+"200", "cpu", "node 3")
	l.nodeCPUs[2].limit(0)

	l.disk.SetFault(func(op faultfs.Op, name string) syscall.Errno {
		if op == faultfs.Sync && harness.InLog(name) {
			<-time.After(40 * time.Millisecond) // simulate a slow sync
		}
		return 0
	})
	expect(light+"100", "disk", "node 2")
	l.disk.Repair()

	l.generators.limit(2000)
	expect(light+"600", "generator", "load generator")
	l.generators.limit(0)

	// A closed-loop load saturates a node's only event loop, so the event loop is the expected bottleneck. If other
	// programs leave the event loop less than a full core, the CPU is the bottleneck instead.
	r := l.bench(t, 4, filepath.Join(t.TempDir(), "result.json"), "pairs --self --serve-flag --shards=4 --users 200 --windows 8 --open 0 --checkpoints 0 --warm 1s --during 3s --disk-probe 0")
	lacksCore := r.Bottleneck.Resource == "cpu" && r.Phases[0].OtherCores > 0.3
	if t.Log(r.Bottleneck.Sentence); !r.Bottleneck.NearLimit || r.Bottleneck.Resource != "loop" && !lacksCore {
		t.Error("want the event loop")
	}

	l.network.MoveAway(3, 80*time.Millisecond)
	expect(light+"10 --warm 5s", "links", "node 3")
}
