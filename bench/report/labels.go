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
	"deliveryMicros": "CPU per delivery", "sentP99Ms": "time until accepted, 99th percentile", "deliverP99Ms": "time until delivered, 99th percentile",
	"wokeShare": "recipients woken", "activations": "actors activated", "entries": "Raft entries", "mutations": "mutations",
	"heap": "heap", "freeHeap": "free heap", "stacks": "stacks", "runtime": "Go runtime", "files": "mapped files", "offHeap": "other",
}

var labels = map[string]string{
	"costs.deliveryMicros":        "CPU of a delivery, without visits and pushes",
	"costs.visitMicros":           "CPU of a visit",
	"costs.pushMicros":            "CPU of a push notification",
	"costs.heartbeatMicros":       "CPU of a heartbeat",
	"costs.restCores":             "CPU while the connected users are silent",
	"waitingBytesPerMessage":      "Memory for each message that waits",
	"waitingFixedBytes":           "Memory that does not grow with them",
	"visitsPerSecond":             "Phones that connect and leave",
	"pushesPerSecond":             "Push notifications",
	"serverCores":                 "Server CPU",
	"residentBytes":               "Server memory, with mapped files",
	"emptyAnonymousBytes":         "Anonymous memory without users",
	"visitMs":                     "Time to connect and catch up",
	"highestRate":                 "Highest rate that holds the target latency",
	"highestRateConfirmedSeconds": "Highest rate confirmed by a phase of",
	"atHighest":                   "At the highest rate",
	"direct":                      "Direct chats",
	"groups8":                     "Groups of 8",
	"groups40":                    "Groups of 40",
	"mixed":                       "All kinds of chat",
	"sessionsReached":             "Sessions that got their message",
	"missing":                     "Accepted messages that were lost",
	"processes":                   "Server processes",
	"connectRate":                 "Registering and connecting",
	"clusterBytesPerSession":      "Memory of all servers per session",
	"rate":                        "Throughput",
	"serverCpuPerMillion":         "Server CPU per million messages",
	"clientCpuPerMillion":         "Load generator CPU per million messages",
	"window1.rate":                "Throughput, 1 in flight",
	"window1.serverCpuPerMillion": "Server CPU per million messages, 1 in flight",
	"storeRate":                   "Storing for offline users",
	"drainRate":                   "Delivering stored messages",
	"deliveriesPerSecond":         "Deliveries",
	"recoverSeconds":              "Time to recover",
	"p99Ratio":                    "Slowdown at the 99th percentile",
	"restart.seconds":             "Time to restart all nodes",
	"restart.movedPerSecond":      "Clients moved by a stopping node",
	"restart.mostShares":          "Connections of the fullest node",
	"restart.worstP99Ms":          "Time until delivered in the worst second, 99th percentile",
	"restart.p50Ratio":            "Slowdown of the median during the restarts",
	"crash.clients":               "Clients of the dead node",
	"crash.medianAwaySeconds":     "Time until half of them were back",
	"crash.longestAwaySeconds":    "Time until all of them were back",
	"crash.mostShares":            "Most of them on one survivor",
	"crash.othersWorstP99Ms":      "Time until delivered in the others' worst second, 99th percentile",
	"moveSeconds":                 "Time to move the replicas",
	"movedReplicas":               "Replicas moved",
	"movedRatio":                  "Replicas moved, relative",
	"activeMember":                "CPU for an active member",
	"hibernatingMember":           "CPU for a hibernating member",
	"offlineMember":               "CPU for an offline member",
	"subscriber":                  "CPU for a subscriber",
	"pairCpuMicros":               "CPU for a direct message",
	"bytesWrittenPerDelivery":     "Disk writes per delivery",
	"lastMemberMs":                "Time to the last member",
	"lastSubscriberMs":            "Time to the last subscriber",
	"bytesPerSession":             "Memory per idle session",
	"heapBytesPerSession":         "Heap per idle session",
	"otherBytesPerSession":        "Other memory per idle session",
	"kernelBytesPerSession":       "Kernel memory per session",
	"resident":                    "Resident memory",
	"sentMs":                      "Time until accepted",
	"deliverMs":                   "Time until delivered",
	"receiptMs":                   "Time until the receipt",
	"maxPauseMs":                  "Longest garbage collection pause",
	"maxStallMs":                  "Longest wait for a pong",
	"drainStallMs":                "Longest wait for a pong while draining",
	"waitingAnonymousBytes":       "Anonymous memory while the messages wait",
	"maxAnonymousBytes":           "Anonymous memory at its peak",
	"emptyStallMs":                "Longest wait for a pong, empty node",
	"bytesWrittenPerMessage":      "Disk writes per message",
	"diskSyncMs":                  "Time to sync 4 KiB",

	"browsers.loopBusy":             "Busy time of all event loops",
	"browsers.loopBusyPercent":      "Busy share of an event loop, on average",
	"browsers.collections":          "Garbage collections during the traffic",
	"browsers.heartbeatMicros":      "CPU of the idle node per heartbeat",
	"browsers.liveHeapBytes":        "Live heap after the traffic",
	"browsers.mostBytesPerSession":  "Most anonymous memory per session",
	"browsers.refusedSends":         "Sends refused during the traffic",
	"browsers.garbagePerHeartbeat":  "Garbage of the idle node per heartbeat",
	"browsers.openChatBytes":        "Further heap of a session with an open chat",
	"browsers.stayersLongestWaitMs": "Longest wait of those who stay",
	"browsers.stayersShedSends":     "Sends refused to those who stay",
	"browsers.left":                 "Left at once",
	"browsers.cutSeconds":           "Time until their sockets were closed",
	"browsers.leaveSeconds":         "Time until their sessions had ended",
	"browsers.emptyHeapBytes":       "Live heap without sessions",
	"browsers.idleHeapBytes":        "Live heap with idle sessions",
	"browsers.heartbeats":           "Heartbeats over which garbage was measured",
	"browsers.openChats":            "Sessions with an open chat",
	"browsers.hibernated":           "Hibernated while the chats were open",
	"browsers.connectsPerSecond":    "Connecting",
}
