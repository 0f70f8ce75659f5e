package report

import "github.com/rookery-im/rookery/bench/load/latency"

// Better is the direction in which a figure improves.
type Better int8

// The directions.
const (
	Neither Better = iota
	Higher
	Lower
)

// Figure is one number of a result under its published name.
type Figure struct {
	Name   string
	Value  float64
	Unit   string
	Better Better
}

// place is a figure and a reference to its field.
type place struct {
	Figure
	at *float64
}

// Figures of a result, in the order of the table, only those that are there.
func Figures(r *Result) []Figure {
	var out []Figure
	for _, p := range figures(r) {
		out = append(out, p.Figure)
	}
	return append(out, r.retired...)
}

func figures(r *Result) []place {
	out := r.Browsers.figures()
	add := func(name string, at *float64, unit string, better Better) {
		if *at != 0 {
			out = append(out, place{Figure{name, *at, unit, better}, at})
		}
	}
	quantiles := func(name string, q *latency.Quantiles) {
		if q == nil {
			return
		}
		add(name+".p50", &q.P50, "ms", Lower)
		add(name+".p95", &q.P95, "ms", Lower)
		add(name+".p99", &q.P99, "ms", Lower)
		add(name+".p999", &q.P999, "ms", Lower)
		add(name+".p9999", &q.P9999, "ms", Lower)
	}
	member := func(name string, m *MemberCPU) {
		add(name+".cpuMicros", &m.Micros, "µs", Lower)
		add(name+".pairs", &m.Pairs, "pairs", Lower)
	}
	chat := func(name string, c *Chat) {
		add(name+".deliveryMicros", &c.Micros, "µs", Lower)
		add(name+".sentP99Ms", &c.SentP99Ms, "ms", Lower)
		add(name+".deliverP99Ms", &c.DeliverP99Ms, "ms", Lower)
		add(name+".wokeShare", &c.WokeShare, "of deliveries", Neither)
		add(name+".activations", &c.Activations, "/delivery", Neither)
		add(name+".entries", &c.Entries, "/delivery", Lower)
		add(name+".mutations", &c.Mutations, "/delivery", Lower)
	}
	r.Beside.addFigures(add)
	add("highestRate", &r.HighestRate, "deliveries/s", Higher)
	add("highestRateConfirmedSeconds", &r.ConfirmedSeconds, "s", Neither)
	add("costs.deliveryMicros", &r.Costs.DeliveryMicros, "µs", Lower)
	add("costs.visitMicros", &r.Costs.VisitMicros, "µs", Lower)
	add("costs.pushMicros", &r.Costs.PushMicros, "µs", Lower)
	add("costs.heartbeatMicros", &r.Costs.HeartbeatMicros, "µs", Lower)
	add("costs.restCores", &r.Costs.RestCores, "cores", Lower)
	add("waitingBytesPerMessage", &r.WaitingBytesPerMessage, "B", Lower)
	add("waitingFixedBytes", &r.WaitingFixedBytes, "B", Lower)
	chat("direct", &r.Direct)
	chat("groups8", &r.Groups8)
	chat("groups40", &r.Groups40)
	chat("mixed", &r.Mixed)
	chat("atHighest", &r.AtHighest)
	add("sessionsReached", &r.SessionsReached, "", Higher)
	add("processes", &r.Processes, "", Neither)
	add("connectRate", &r.ConnectRate, "sessions/s", Higher)
	add("clusterBytesPerSession", &r.ClusterBytesPerSession, "B", Lower)
	add("rate", &r.Rate, "messages/s", Higher)
	add("serverCpuPerMillion", &r.ServerCPUPerMillion, "s", Lower)
	add("clientCpuPerMillion", &r.ClientCPUPerMillion, "s", Neither)
	if w := r.Window1; w != nil {
		add("window1.rate", &w.Rate, "messages/s", Higher)
		add("window1.serverCpuPerMillion", &w.ServerCPUPerMillion, "s", Lower)
	}
	add("storeRate", &r.StoreRate, "messages/s", Higher)
	add("drainRate", &r.DrainRate, "messages/s", Higher)
	add("deliveriesPerSecond", &r.DeliveriesPerSecond, "/s", Higher)
	add("visitsPerSecond", &r.VisitsPerSecond, "/s", Neither)
	add("pushesPerSecond", &r.PushesPerSecond, "/s", Neither)
	add("serverCores", &r.ServerCores, "cores", Lower)
	add("residentBytes", &r.ResidentBytes, "B", Lower)
	add("emptyAnonymousBytes", &r.EmptyAnonymousBytes, "B", Lower)
	add("recoverSeconds", &r.RecoverSeconds, "s", Lower)
	add("p99Ratio", &r.P99Ratio, "times", Lower)
	add("restart.seconds", &r.Restart.Seconds, "s", Lower)
	add("restart.movedPerSecond", &r.Restart.MovedPerSecond, "/s", Higher)
	add("restart.mostShares", &r.Restart.MostShares, "times the mean", Lower)
	add("restart.worstP99Ms", &r.Restart.WorstP99Ms, "ms", Lower)
	add("restart.p50Ratio", &r.Restart.P50Ratio, "times", Lower)
	add("crash.clients", &r.Crash.Clients, "", Neither)
	add("crash.medianAwaySeconds", &r.Crash.MedianAwaySeconds, "s", Lower)
	add("crash.longestAwaySeconds", &r.Crash.LongestAwaySeconds, "s", Lower)
	add("crash.mostShares", &r.Crash.MostShares, "times the mean", Lower)
	add("crash.othersWorstP99Ms", &r.Crash.OthersWorstP99Ms, "ms", Lower)
	add("moveSeconds", &r.MoveSeconds, "s", Lower)
	add("movedReplicas", &r.MovedReplicas, "", Lower)
	add("movedRatio", &r.MovedRatio, "times the minimum", Lower)
	member("activeMember", &r.ActiveMember)
	member("hibernatingMember", &r.HibernatingMember)
	member("offlineMember", &r.OfflineMember)
	member("subscriber", &r.Subscriber)
	add("pairCpuMicros", &r.PairCPUMicros, "µs/message", Lower)
	add("bytesWrittenPerDelivery", &r.BytesWrittenPerDelivery, "B", Lower)
	quantiles("lastMemberMs", r.LastMemberMs)
	quantiles("lastSubscriberMs", r.LastSubscriberMs)
	add("bytesPerSession", &r.BytesPerSession, "B", Lower)
	add("heapBytesPerSession", &r.HeapBytesPerSession, "B", Lower)
	add("otherBytesPerSession", &r.OtherBytesPerSession, "B", Lower)
	add("kernelBytesPerSession", &r.KernelBytesPerSession, "B", Lower)
	if m := r.Resident; m != nil {
		add("resident.heap", &m.Heap, "B/session", Lower)
		add("resident.freeHeap", &m.FreeHeap, "B/session", Lower)
		add("resident.stacks", &m.Stacks, "B/session", Lower)
		add("resident.runtime", &m.Runtime, "B/session", Lower)
		add("resident.files", &m.Files, "B/session", Lower)
		add("resident.offHeap", &m.OffHeap, "B/session", Neither)
	}
	quantiles("sentMs", r.SentMs)
	quantiles("deliverMs", r.DeliverMs)
	quantiles("receiptMs", r.ReceiptMs)
	quantiles("visitMs", r.VisitMs)
	add("maxPauseMs", &r.MaxPauseMs, "ms", Lower)
	add("maxStallMs", &r.MaxStallMs, "ms", Lower)
	add("drainStallMs", &r.DrainStallMs, "ms", Lower)
	add("waitingAnonymousBytes", &r.WaitingAnonymousBytes, "B", Lower)
	add("maxAnonymousBytes", &r.MaxAnonymousBytes, "B", Lower)
	add("emptyStallMs", &r.EmptyStallMs, "ms", Neither)
	add("bytesWrittenPerMessage", &r.BytesWrittenPerMessage, "B", Lower)
	if d := r.DiskSyncMs; d != nil {
		add("diskSyncMs.p50", &d.P50, "ms", Neither)
		add("diskSyncMs.p95", &d.P95, "ms", Neither)
		add("diskSyncMs.p99", &d.P99, "ms", Neither)
	}
	return out
}

// phaseNumber and phaseQuantile are the rows of the table of phases.
type phaseNumber struct {
	name  string
	value func(p *Phase) float64
}

type phaseQuantile struct {
	name  string
	value func(p *Phase) *latency.Quantiles
}

func phaseNumbers() []phaseNumber {
	return []phaseNumber{
		{"seconds", func(p *Phase) float64 { return p.Seconds }},
		{"messages", func(p *Phase) float64 { return float64(p.Messages) }},
		{"offered/s", func(p *Phase) float64 { return p.Offered }},
		{"rate /s", func(p *Phase) float64 { return p.Rate }},
		{"deliveries/s", func(p *Phase) float64 { return p.DeliveriesPerSecond }},
		{"server CPU s/M", func(p *Phase) float64 { return p.ServerCPUPerMillion }},
		{"client CPU s/M", func(p *Phase) float64 { return p.ClientCPUPerMillion }},
		{"server cores", func(p *Phase) float64 { return p.ServerCores }},
		{"loop busy s", func(p *Phase) float64 { return p.LoopSeconds }},
		{"client cores", func(p *Phase) float64 { return p.ClientCores }},
		{"other cores", func(p *Phase) float64 { return p.OtherCores }},
		{"stolen cores", func(p *Phase) float64 { return p.StealCores }},
		{"client busy %", func(p *Phase) float64 { return 100 * p.ClientBusy }},
		{"peak anonymous MB", func(p *Phase) float64 { return float64(p.MaxAnonymousBytes) / 1e6 }},
		{"resident MB", func(p *Phase) float64 { return float64(p.ResidentBytes) / 1e6 }},
		{"written B/message", func(p *Phase) float64 { return p.BytesWrittenPerMessage }},
		{"log B/message", func(p *Phase) float64 {
			if p.Messages == 0 {
				return 0
			}
			return p.LogBytes / float64(p.Messages)
		}},
		{"syncs", func(p *Phase) float64 { return p.Syncs }},
		{"sync mean ms", func(p *Phase) float64 { return p.SyncMeanMs }},
		{"checkpoints", func(p *Phase) float64 { return p.Checkpoints }},
		{"activations", func(p *Phase) float64 { return p.Activations }},
		{"reconnects", func(p *Phase) float64 { return float64(p.Visits) }},
		{"pushes", func(p *Phase) float64 { return float64(p.Pushes) }},
		{"garbage collections", func(p *Phase) float64 { return p.Collections }},
		{"longest GC pause ms", func(p *Phase) float64 { return p.MaxPauseMs }},
		{"refused", func(p *Phase) float64 { return float64(p.Refused) }},
		{"time to settle s", func(p *Phase) float64 { return p.SettleSeconds }},
	}
}

func phaseQuantiles() []phaseQuantile {
	return []phaseQuantile{
		{"sent", func(p *Phase) *latency.Quantiles { return p.SentMs }},
		{"last attempt", func(p *Phase) *latency.Quantiles { return p.AttemptMs }},
		{"deliver", func(p *Phase) *latency.Quantiles { return p.DeliverMs }},
		{"last member", func(p *Phase) *latency.Quantiles { return p.LastMemberMs }},
		{"receipt", func(p *Phase) *latency.Quantiles { return p.ReceiptMs }},
		{"hello to drained", func(p *Phase) *latency.Quantiles { return p.HelloMs }},
		{"dial to drained", func(p *Phase) *latency.Quantiles { return p.VisitMs }},
		{"ping", func(p *Phase) *latency.Quantiles { return p.PingMs }},
		{"generator lag", func(p *Phase) *latency.Quantiles { return p.LateMs }},
	}
}
