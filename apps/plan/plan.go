// Package plan is `rookery plan`: it sizes a deployment, both with a back-of-the-envelope estimate and from
// measured costs. The back-of-the-envelope estimate keeps one copy of every payload for the whole retention
// period, and assumes that every user is connected. The measured estimate computes the number of servers
// that each resource requires, and takes the largest number.
//
// The mixed phase of `rookery bench peak` gives the CPU time and the disk writes per delivery, including a proportional
// share of the reconnects and pushes. The bench also breaks that CPU time down, but the breakdown is less exact than
// the total. `bench browsers` gives the CPU time of a heartbeat and the memory of a session. `bench idle` gives the
// memory of a socket, and `bench waiting` gives the memory of a queued message. The costs of a one-node run are scaled
// to three replicas.
//
// The estimate is too high in two cases. In a busy cluster, more deliveries share a disk sync than in the benchmark.
// And a group's history stores each message only once, not once per member.
package plan

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	day = 24 * time.Hour
	// headroom is the share of each resource that a server may use. The rest is for a failed neighbour.
	headroom  = 0.7
	replicas  = 3
	histories = 2 // that a direct message is in
	// garbage is the ratio of total heap to live heap. A node's heap at most doubles between garbage collections.
	garbage = 2
	// visitsPerDelivery has the same value as in `rookery bench peak`. In a visit, a phone connects, fetches its
	// messages and disconnects.
	visitsPerDelivery = 1.0 / 3
	heartbeat         = 30 * time.Second // a node's default
)

const (
	coresAssumption   = "The speed-up beyond two cores is assumed, not measured."
	trafficAssumption = "The load is assumed to have one reconnect for every three messages, and a heartbeat every 30 s on each connection."
	historyAssumption = "The costs of history are assumed, not measured."
)

// load is what the deployment must carry, and what one server has.
type load struct {
	users, messagesPerDay, messageBytes, connectionsPerServer float64
	retention, history, latency                               time.Duration
	peak                                                      float64 // messages per second
	online, waiting                                           float64 // shares of the users and of the messages
	cores                                                     float64 // of one server
	memory, disk, diskWrites, network                         float64 // of one server: bytes, bytes/s, bits/s
}

// Result is the output of --json.
type Result struct {
	StoragePerDayBytes     float64  `json:"storagePerDayBytes"`
	StorageBytes           float64  `json:"storageBytes"`
	BandwidthBitsPerSecond float64  `json:"bandwidthBitsPerSecond"`
	Servers                int64    `json:"servers"`
	PeakMessagesPerSecond  float64  `json:"peakMessagesPerSecond"`
	PeakServers            int64    `json:"peakServers"`
	Measured               Measured `json:"measured"`
	// Warnings are about flags that were probably meant otherwise, and about doubtful benchmarks.
	Warnings []string `json:"warnings,omitempty"`
}

// Measured is the result from measured costs, with replication.
type Measured struct {
	Servers   int64      `json:"servers"`
	LimitedBy string     `json:"limitedBy"`
	Resources []Resource `json:"resources"`
	Sources   []string   `json:"sources"`
	// ServerCores are those of one server, which all count.
	ServerCores float64  `json:"serverCores"`
	Assumptions []string `json:"assumptions"`
	// HistoryBytes is the part of the disk space that history takes.
	HistoryBytes float64 `json:"historyBytes,omitempty"`
}

// Resource is the need for one resource, and the servers that it alone would take.
type Resource struct {
	Name    string  `json:"name"`
	Need    float64 `json:"need"`
	Unit    string  `json:"unit"`
	Servers int64   `json:"servers"`
}

// servers rounds up, but not because of a rounding error in the division.
func servers(need, each float64) int64 {
	return int64(min(max(1, math.Ceil(need/each*(1-1e-12))), 1e18))
}

func (l load) sessions() float64      { return l.users * l.online }
func (l load) retentionDays() float64 { return float64(l.retention) / float64(day) }

// waitingCopies counts a waiting message once for each replica.
func (l load) waitingCopies() float64 {
	return l.messagesPerDay * l.waiting * l.retentionDays() * replicas
}

// cores returns those that all servers together keep busy at the peak.
func (c costs) cores(l load) float64 {
	heartbeats := l.sessions() / heartbeat.Seconds()
	return (l.peak*c.cpuMicros + heartbeats*(c.heartbeatMicros+kernelHeartbeatMicros)) / 1e6
}

// memory returns the bytes of all servers together, with the fixed memory of as many as they fill.
func (c costs) memory(l load) float64 {
	ofLoad := l.sessions()*(c.sessionBytes+c.socketBytes) + l.waitingCopies()*c.waitingBytes*garbage + l.peak*c.trafficBytes
	withNodes := func(shared, each float64) float64 {
		room := max(l.memory*headroom-each, 1)
		return shared + each*float64(max(replicas, servers(shared, room)))
	}

	// Either the row caches contain all users, or each node's cache is full. The caches need no headroom for garbage, because the garbage
	// collector does not scan them.
	return min(withNodes(ofLoad+l.users*replicas*c.cachedBytes, c.nodeBytes), withNodes(ofLoad, c.nodeBytes+rowCacheBytes))
}

func compute(l load, c costs) Result {
	perDay := l.messagesPerDay * l.messageBytes
	r := Result{
		StoragePerDayBytes: perDay, StorageBytes: perDay * l.retentionDays(), BandwidthBitsPerSecond: math.Round(perDay * 8 / day.Seconds()),
		Servers:               servers(l.users, l.connectionsPerServer),
		PeakMessagesPerSecond: math.Ceil(l.peak),
		PeakServers:           servers(l.peak*l.latency.Seconds(), l.connectionsPerServer),
		Warnings:              c.warnings,
	}

	stored := l.messageBytes + waitingRowBytes
	kept := (l.messageBytes + historyRowBytes) * histories * replicas
	history := math.Ceil(l.messagesPerDay * kept * (float64(l.history) / float64(day)))
	assumptions := []string{coresAssumption, trafficAssumption}
	if l.history > 0 && !c.withHistory {
		c.cpuMicros *= historyCPU
		c.writtenBytes += 2 * kept // to the log and to the store
		assumptions = append(assumptions, historyAssumption)
	}

	resource := func(name, unit string, need, each float64) Resource {
		return Resource{Name: name, Unit: unit, Need: math.Ceil(need), Servers: servers(need, each)}
	}
	resources := []Resource{
		resource("CPU", "cores", c.cores(l), l.cores*headroom),
		resource("connections", "sessions", l.sessions(), l.connectionsPerServer),
		resource("memory", "B", c.memory(l), l.memory*headroom),
		resource("disk space", "B", l.waitingCopies()*stored+history, l.disk*headroom),
		resource("disk writes", "B/s", l.peak*(c.writtenBytes+l.messageBytes*replicas), l.diskWrites*headroom),
		// A message is sent to its leader, to each follower, to its recipient's node, and to the client.
		resource("network", "b/s", l.peak*stored*(replicas+2)*8, l.network*headroom),
	}
	limit := slices.MaxFunc(resources, func(a, b Resource) int { return cmp.Compare(a.Servers, b.Servers) })
	r.Measured = Measured{
		Servers: limit.Servers, LimitedBy: limit.Name, Resources: resources, Sources: c.sources,
		ServerCores: l.cores, Assumptions: assumptions, HistoryBytes: history,
	}
	if limit.Servers < replicas {
		r.Measured.Servers, r.Measured.LimitedBy = replicas, "replication"
	}
	return r
}
