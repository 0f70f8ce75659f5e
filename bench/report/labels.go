package report

import "strings"

// Label returns a figure's name in plain words.
func (f Figure) Label() string {
	first, second, nested := strings.Cut(f.Name, ".")
	switch {
	case labels[f.Name] != "":
		return labels[f.Name]
	case nested && labels[first] != "" && partLabels[second] != "":
		return labels[first] + ", " + partLabels[second]
	case strings.HasPrefix(f.Name, besidePrefix):
		return besideLabel(f.Name)
	}
	return f.Name
}

// partLabels are for what follows the dot in a name.
var partLabels = map[string]string{
	"p50": "median", "p95": "95th percentile", "p99": "99th percentile", "p999": "99.9th percentile", "p9999": "99.99th percentile",
	"cpuMicros": "per message", "pairs": "relative to a direct message",
	"deliveryMicros": "CPU per delivery", "sentP99Ms": "send latency, 99th percentile", "deliverP99Ms": "delivery latency, 99th percentile",
	"wokeShare": "hibernated recipients", "activations": "actors activated", "entries": "Raft entries", "mutations": "mutations",
	"heap": "heap", "freeHeap": "free heap", "stacks": "stacks", "runtime": "Go runtime", "files": "mapped files", "offHeap": "other",
}

var labels = map[string]string{
	"costs.deliveryMicros":        "CPU per delivery, excluding reconnects and pushes",
	"costs.visitMicros":           "CPU per reconnect",
	"costs.pushMicros":            "CPU per push notification",
	"costs.heartbeatMicros":       "CPU per heartbeat",
	"costs.restCores":             "CPU while the connected users are idle",
	"waitingBytesPerMessage":      "Memory per queued message",
	"waitingFixedBytes":           "Fixed memory, independent of queued messages",
	"visitsPerSecond":             "Reconnects",
	"pushesPerSecond":             "Push notifications",
	"serverCores":                 "Server CPU",
	"residentBytes":               "Server memory, including mapped files",
	"emptyAnonymousBytes":         "Anonymous memory without users",
	"visitMs":                     "Time to connect and catch up",
	"highestRate":                 "Maximum throughput at the target latency",
	"highestRateConfirmedSeconds": "Maximum throughput sustained for",
	"atHighest":                   "At maximum throughput",
	"direct":                      "Direct chats",
	"groups8":                     "Groups of 8",
	"groups40":                    "Groups of 40",
	"mixed":                       "Mixed traffic",
	"sessionsReached":             "Sessions that received their message",
	"missing":                     "Accepted messages that were lost",
	"processes":                   "Server processes",
	"connectRate":                 "Registration and connection rate",
	"clusterBytesPerSession":      "Memory of all servers per session",
	"rate":                        "Throughput",
	"serverCpuPerMillion":         "Server CPU per million messages",
	"clientCpuPerMillion":         "Load generator CPU per million messages",
	"window1.rate":                "Throughput, 1 in flight",
	"window1.serverCpuPerMillion": "Server CPU per million messages, 1 in flight",
	"storeRate":                   "Throughput of queueing for offline users",
	"drainRate":                   "Throughput of delivering queued messages",
	"deliveriesPerSecond":         "Deliveries",
	"recoverSeconds":              "Time to recover",
	"p99Ratio":                    "Slowdown at the 99th percentile",
	"restart.seconds":             "Time to restart all nodes",
	"restart.movedPerSecond":      "Clients moved by a stopping node",
	"restart.mostShares":          "Connections on the busiest node",
	"restart.worstP99Ms":          "Delivery latency in the worst second, 99th percentile",
	"restart.p50Ratio":            "Slowdown of the median during the restarts",
	"crash.clients":               "Clients of the killed node",
	"crash.medianAwaySeconds":     "Median time to reconnect",
	"crash.longestAwaySeconds":    "Longest time to reconnect",
	"crash.mostShares":            "Most reconnects to one surviving node",
	"crash.othersWorstP99Ms":      "Other clients' delivery latency in the worst second, 99th percentile",
	"moveSeconds":                 "Time to move the replicas",
	"movedReplicas":               "Replicas moved",
	"movedRatio":                  "Replicas moved, relative",
	"activeMember":                "CPU for an active member",
	"hibernatingMember":           "CPU for a hibernating member",
	"offlineMember":               "CPU for an offline member",
	"subscriber":                  "CPU for a subscriber",
	"pairCpuMicros":               "CPU for a direct message",
	"bytesWrittenPerDelivery":     "Disk writes per delivery",
	"lastMemberMs":                "Latency to the last member",
	"lastSubscriberMs":            "Latency to the last subscriber",
	"bytesPerSession":             "Memory per idle session",
	"heapBytesPerSession":         "Heap per idle session",
	"otherBytesPerSession":        "Other memory per idle session",
	"kernelBytesPerSession":       "Kernel memory per session",
	"resident":                    "Resident memory",
	"sentMs":                      "Send latency",
	"deliverMs":                   "Delivery latency",
	"receiptMs":                   "Receipt latency",
	"maxPauseMs":                  "Longest garbage collection pause",
	"maxStallMs":                  "Maximum ping latency",
	"drainStallMs":                "Maximum ping latency while delivering queued messages",
	"waitingAnonymousBytes":       "Anonymous memory with queued messages",
	"maxAnonymousBytes":           "Peak anonymous memory",
	"emptyStallMs":                "Maximum ping latency, empty node",
	"bytesWrittenPerMessage":      "Disk writes per message",
	"diskSyncMs":                  "Time to sync 4 KiB",

	"browsers.loopBusy":             "Busy time of all event loops",
	"browsers.loopBusyPercent":      "Mean event loop utilisation",
	"browsers.collections":          "Garbage collections during the traffic",
	"browsers.heartbeatMicros":      "CPU of the idle node per heartbeat",
	"browsers.liveHeapBytes":        "Live heap after the traffic",
	"browsers.mostBytesPerSession":  "Peak anonymous memory per session",
	"browsers.refusedSends":         "Sends refused during the traffic",
	"browsers.garbagePerHeartbeat":  "Allocations of the idle node per heartbeat",
	"browsers.openChatBytes":        "Additional heap per session with an open chat",
	"browsers.stayersLongestWaitMs": "Maximum latency during the mass disconnect",
	"browsers.stayersShedSends":     "Sends refused during the mass disconnect",
	"browsers.left":                 "Size of the mass disconnect",
	"browsers.cutSeconds":           "Time to close the disconnecting clients' sockets",
	"browsers.leaveSeconds":         "Time to remove the disconnected sessions",
	"browsers.emptyHeapBytes":       "Live heap without sessions",
	"browsers.idleHeapBytes":        "Live heap with idle sessions",
	"browsers.heartbeats":           "Heartbeats during the allocation measurement",
	"browsers.openChats":            "Sessions with an open chat",
	"browsers.hibernated":           "Hibernated while the chats were open",
	"browsers.connectsPerSecond":    "Connection rate",
}
