package report

import (
	"cmp"
	"fmt"
	"slices"
)

// NodeUsage is one node's resource usage in a phase. Shares are fractions of the phase's duration, from 0 to 1.
type NodeUsage struct {
	Node      string  `json:"node"`
	Cores     float64 `json:"cores"`
	CoreLimit float64 `json:"coreLimit"` // 0 if the node does not report it
	// CoreWait is the mean number of the node's threads that were waiting for a core.
	CoreWait float64 `json:"coreWait"`
	// LoopBusy is the share of time in which the busiest event loop was busy. It includes LoopSyncing, the share of
	// time that an event loop spent syncing the log to disk.
	LoopBusy    float64 `json:"loopBusy"`
	LoopSyncing float64 `json:"loopSyncing"`
	// LogSyncing is the share of time in which the log was being synced. SyncMs is the mean duration of a sync.
	LogSyncing float64 `json:"logSyncing"`
	SyncMs     float64 `json:"syncMs"`
	// RoundTripsMs are the round-trip times to the other nodes, by node name.
	RoundTripsMs map[string]float64 `json:"roundTripsMs,omitempty"`
}

// GeneratorUsage is one load generator's resource usage in a phase.
type GeneratorUsage struct {
	Name        string  `json:"name"`
	Cores       float64 `json:"cores"`
	CoreLimit   float64 `json:"coreLimit"`
	CoreWait    float64 `json:"coreWait"` // measured for the main process only, not for other workers
	LoopBusy    float64 `json:"loopBusy"`
	RoundTripMs float64 `json:"roundTripMs,omitempty"` // to the first server address, measured before the run
}

// The values of Bottleneck.Resource.
const (
	ResourceGenerator = "generator"
	ResourceCPU       = "cpu"
	ResourceLoop      = "loop"
	ResourceLinks     = "links"
	ResourceDisk      = "disk"
)

// Bottleneck is the resource that was closest to its limit. If that is unknown, only Sentence is set.
type Bottleneck struct {
	Node      string  `json:"node,omitempty"` // the name of a node or generator
	Resource  string  `json:"resource,omitempty"`
	Share     float64 `json:"share,omitempty"` // usage as a fraction of the limit
	NearLimit bool    `json:"nearLimit"`
	Phase     string  `json:"phase,omitempty"`
	Sentence  string  `json:"sentence"`
}

const (
	// nearLimit is the utilization, from 0 to 1, at which a resource counts as a bottleneck.
	nearLimit = 0.8
	// starvedLoop is a threshold for a node's CoreWait per core in use. Above the threshold, a busy event loop counts
	// as starved of CPU rather than overloaded.
	starvedLoop = 1.0 / 3
	// rivalCores is a threshold for the number of cores that other processes use. Above the threshold, the report
	// blames those processes, rather than a CPU quota, for the time that a node waits for CPU.
	rivalCores = 1.0 / 3
	// roundTrips is the maximum number of round trips between nodes per delivery: one to the leader, and one to a follower.
	roundTrips = 2
)

// candidate is a possible bottleneck: one resource of one node or generator.
type candidate struct {
	node, resource  string
	share           float64
	subject, detail string
}

// rank returns the candidate's priority as a bottleneck, or 0 if the resource is not near its limit. The CPU ranks
// above the links and the disk, because a lack of CPU also lengthens the measured round trips and syncs. The disk ranks
// last, because syncs are batched: the disk is always busy long before it limits throughput.
func (c candidate) rank() int {
	switch {
	case c.share < nearLimit:
		return 0
	case c.resource == ResourceDisk:
		return 1
	case c.resource == ResourceLinks:
		return 2
	}
	return 3
}

func compareCandidates(a, b candidate) int {
	return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.share, b.share))
}

func percent(share float64) string { return fmt.Sprintf("%.0f%%", 100*share) }

// cpu returns the node's CPU as a possible bottleneck. A node can lack CPU because it has reached its core count or
// quota, or because other processes use the same cores. otherCores is the CPU usage of those processes, or 0 if
// unknown.
func (u NodeUsage) cpu(otherCores float64, nodes []NodeUsage) candidate {
	c := candidate{node: u.Node, resource: ResourceCPU, subject: "the CPU of " + u.Node}
	if u.CoreLimit > 0 {
		c.share, c.detail = min(1, u.Cores/u.CoreLimit), fmt.Sprintf("it used %.2f of %s cores", u.Cores, Number(u.CoreLimit))
	}
	contention := min(1, u.CoreWait/max(1, u.Cores))
	if contention >= starvedLoop && u.LoopBusy >= nearLimit {
		contention = max(contention, u.LoopBusy)
	}
	if c.share < nearLimit && contention > c.share {
		c.share, c.subject, c.detail = contention, "the CPU available to "+u.Node, u.describeWait(otherCores)+u.describeSharedWait(nodes)
	}
	return c
}

func (u NodeUsage) describeWait(otherCores float64) string {
	const waited = "it waited for CPU because of other processes"
	if otherCores < rivalCores {
		return fmt.Sprintf("%s or a CPU quota (it used %.2f cores and waited for %.2f more)", waited, u.Cores, u.CoreWait)
	}
	return fmt.Sprintf("%s (other processes used %.2f cores; it used %.2f and waited for %.2f more)", waited, otherCores, u.Cores, u.CoreWait)
}

// describeSharedWait says how many nodes waited for CPU at least half as long as u, so that the report does not blame u
// alone.
func (u NodeUsage) describeSharedWait(nodes []NodeUsage) string {
	n := 0
	for _, other := range nodes {
		if other.CoreWait >= u.CoreWait/2 {
			n++
		}
	}
	if n < 2 {
		return ""
	}
	return fmt.Sprintf("; %d of %d nodes had a similar wait", n, len(nodes))
}

// candidates returns the node's possible bottlenecks. If the event loop was busy mainly because of a lack of CPU or
// because of disk syncs, the loop itself is not a candidate.
func (u NodeUsage) candidates(otherCores float64, nodes []NodeUsage) []candidate {
	cpu := u.cpu(otherCores, nodes)
	loop := candidate{u.Node, ResourceLoop, u.LoopBusy, "the event loop of " + u.Node, "its busiest loop was busy for that percentage of the time"}
	disk := candidate{u.Node, ResourceDisk, u.LogSyncing, "the disk of " + u.Node,
		fmt.Sprintf("its log was syncing for %s of the time, at %s ms per sync", percent(u.LogSyncing), Number(u.SyncMs))}
	switch {
	case cpu.share >= nearLimit:
		return []candidate{cpu}
	case u.LoopSyncing > u.LoopBusy/2:
		disk.share = max(disk.share, u.LoopBusy)
		return []candidate{cpu, disk}
	}
	return []candidate{cpu, loop, disk}
}

// slowestLink finds the node with the highest sum of round-trip times to the other nodes, and returns that node's
// slowest link. It uses the sum because a single link looks equally slow from both ends. A link's utilization is
// relative to targetMs, which is the run's target latency or else the default target.
func slowestLink(nodes []NodeUsage, targetMs float64) (c candidate) {
	farthest := 0.0
	for _, u := range nodes {
		sum, slowest, peer := 0.0, 0.0, ""
		for name, ms := range u.RoundTripsMs {
			if sum += ms; ms > slowest || ms == slowest && name < peer {
				slowest, peer = ms, name
			}
		}
		if sum > farthest {
			farthest = sum
			c = candidate{u.Node, ResourceLinks, roundTrips * slowest / targetMs, "the link from " + u.Node + " to " + peer,
				fmt.Sprintf("a round trip takes %s ms, a delivery needs up to two round trips, and the latency limit is %s ms", Number(slowest), Number(targetMs))}
		}
	}
	return c
}

func (u GeneratorUsage) candidates(targetMs, otherCores float64) []candidate {
	own := candidate{u.Name, ResourceGenerator, u.LoopBusy, "the " + u.Name + " itself", "its loop was busy for that percentage of the time"}
	if cpu := (NodeUsage{Cores: u.Cores, CoreLimit: u.CoreLimit, CoreWait: u.CoreWait}).cpu(otherCores, nil); cpu.share > own.share {
		own.share, own.detail = cpu.share, cpu.detail
	}
	link := candidate{u.Name, ResourceLinks, u.RoundTripMs / targetMs, "the link from the " + u.Name + " to the servers",
		fmt.Sprintf("a round trip takes %s ms, and the latency limit is %s ms", Number(u.RoundTripMs), Number(targetMs))}
	return []candidate{own, link}
}

// otherCoresOfGenerator returns the CPU usage of other processes on the machine of generator i. OtherCores is measured
// only on the first generator's machine, so the result is 0 for any other generator.
func (p *Phase) otherCoresOfGenerator(i int) float64 {
	if i > 0 {
		return 0
	}
	return p.OtherCores
}

// bottleneck returns the bottleneck of one phase. It has no side effects.
func (p *Phase) bottleneck(targetMs float64) Bottleneck {
	all := []candidate{slowestLink(p.Nodes, targetMs)}
	for _, u := range p.Nodes {
		all = append(all, u.candidates(p.OtherCores, p.Nodes)...)
	}
	for i, u := range p.Generators {
		all = append(all, u.candidates(targetMs, p.otherCoresOfGenerator(i))...)
	}
	c := slices.MaxFunc(all, compareCandidates)

	b := Bottleneck{Node: c.node, Resource: c.resource, Share: c.share, NearLimit: c.share >= nearLimit, Phase: p.Name}
	switch {
	case b.NearLimit:
		b.Sentence = fmt.Sprintf("The bottleneck in %q is %s, at %s of its limit: %s.", p.Name, c.subject, percent(c.share), c.detail)
	case len(p.Nodes) == 0:
		return Bottleneck{Sentence: "The bottleneck is unknown: server metrics are missing, because " + cmp.Or(p.ServerUnknown, "a node has restarted") + "."}
	default:
		b.Sentence = fmt.Sprintf("Nothing is near its limit; the closest is %s, at %s in %q.", c.subject, percent(c.share), p.Name)
	}
	return b
}

// FindBottleneck sets r.Bottleneck. It considers the phases that missed the target latency while a resource was near
// its limit. Of those, it uses the phase with the lowest rate, because higher rates may exhaust further resources. If
// there is no such phase, it reports the resource with the highest utilization in any phase.
func (r *Result) FindBottleneck() {
	var chosen *Bottleneck
	missedAt := 0.0 // deliveries per second
	for i := range r.Phases {
		p := &r.Phases[i]
		if len(p.Generators) == 0 {
			continue
		}
		b := p.bottleneck(r.targetMs())
		missed := b.NearLimit && p.OfferedDeliveries > 0 && !p.Holds(r.targetMs())
		switch {
		case missed && (missedAt == 0 || p.OfferedDeliveries < missedAt):
			chosen, missedAt = &b, p.OfferedDeliveries
		case missedAt == 0 && (chosen == nil || b.Share > chosen.Share):
			chosen = &b
		}
	}
	r.Bottleneck = cmp.Or(chosen, &Bottleneck{Sentence: "The bottleneck is unknown, because every phase was shorter than a second."})
}
