package scenario

import (
	"context"
	"fmt"
	"io/fs"
	"time"

	"github.com/rookery-im/rookery/bench/machine"
)

// Limits on what million takes of the machine.
const (
	shareMost    = 0.8  // of a resource: the highest --memory-share
	shareSending = 0.87 // of a resource: no more messages are sent
	shareAbort   = 0.9  // of a resource: the run ends at once, without a result
	holdingShare = 0.5  // of the cores that other programs leave, for sessions that are only held
	coresLeast   = 0.1  // below this, the measurement of those cores is noise
	guardEvery   = 250 * time.Millisecond
	// busyProcesses are the gateway and the worker of the step that connects next.
	busyProcesses = 2
)

// guard keeps a run from exhausting the machine.
type guard struct {
	// Immutable, and all that watch uses.
	root  fs.FS
	share float64
	cores int

	pids     []int           // of gateways and workers, oldest first
	cpu      []time.Duration // of those that were idle when last measured
	measured time.Time
	holding  float64 // cores that they used

	othersCPU time.Duration // of other programs, when last measured
	others    float64       // cores that they used
}

// scarcest returns the resource of which the greatest share is in use.
func (g *guard) scarcest() machine.Resource {
	most := machine.Resource{Name: "memory", Limit: 1}
	for _, r := range machine.ReadResources(g.root) {
		if r.Share() > most.Share() {
			most = r
		}
	}
	return most
}

// exhausted returns why no step may be added, or "".
func (g *guard) exhausted() string {
	if r := g.scarcest(); r.Share() >= g.share {
		return fmt.Sprintf("%.0f%% of the %s in use (--memory-share %g)", 100*r.Share(), r.Name, g.share)
	}
	if left := max(coresLeast, float64(g.cores)-g.others); g.holding > holdingShare*left {
		return fmt.Sprintf("keeping the sessions connected takes %.2f of the %.2f cores available", g.holding, left)
	}
	return ""
}

// measureHolding measures the CPU of the finished steps since the last call. The machine's own
// load says nothing, because a new step takes all that is left.
func (g *guard) measureHolding(now time.Time, othersCPU time.Duration, read func(pid int) (machine.Process, error)) {
	var cpu []time.Duration
	var used time.Duration
	for i, pid := range g.pids[:max(0, len(g.pids)-busyProcesses)] {
		p, err := read(pid) // the next sample reports a process that has ended
		if err == nil && i < len(g.cpu) {
			used += p.CPU - g.cpu[i]
		}
		cpu = append(cpu, p.CPU)
	}
	// CPU time has a resolution of 10 ms, so a very short step would exaggerate it.
	seconds := max(1, now.Sub(g.measured).Seconds())
	g.holding, g.others = used.Seconds()/seconds, max(0, (othersCPU-g.othersCPU).Seconds()/seconds)
	g.cpu, g.othersCPU, g.measured = cpu, othersCPU, now
}

// watch returns when the run must end at once, or the context does.
func (g *guard) watch(ctx context.Context, limit time.Duration) error {
	for end := time.Now().Add(limit); time.Now().Before(end); {
		if r := g.scarcest(); r.Share() >= shareAbort {
			return fmt.Errorf("aborted with %.0f%% of the %s in use: lower --memory-share", 100*r.Share(), r.Name)
		}
		if err := pass(ctx, guardEvery); err != nil {
			return err
		}
	}
	return fmt.Errorf("aborted: the run did not end within %v", limit)
}
