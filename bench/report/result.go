package report

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/load/ledger"
	"github.com/rookery-im/rookery/bench/machine"
)

// Format is the version of the JSON. It grows when a name changes its meaning.
const Format = 1

// Result of a scenario. Names at this level are the published ones; which are
// there depends on the scenario. Times are milliseconds, or seconds where the
// name says so; CPU is seconds per million messages.
type Result struct {
	Format   int       `json:"format"`
	Scenario string    `json:"scenario"`
	Started  time.Time `json:"started"`
	Seconds  float64   `json:"seconds"`
	// Incomplete is why the run ended early.
	Incomplete string `json:"incomplete,omitempty"`
	// Missed are the requirements that were missed, and MissedBecause has the reason for each.
	Missed        []string `json:"missed,omitempty"`
	MissedBecause []string `json:"missedBecause,omitempty"`
	// Met are the other requirements.
	Met []string `json:"met,omitempty"`
	// Nodes is how many the server figures are summed over, which is all. It is 0 if they are left out.
	Nodes int  `json:"nodes,omitempty"`
	TLS   bool `json:"tls,omitempty"` // of the devices

	Bottleneck *Bottleneck `json:"bottleneck,omitempty"`
	// Load has the value of each flag that affects the load, including defaults. Sizes are totals over all parts.
	Load map[string]string `json:"load,omitempty"`
	// Part is set if the result comes from one of several generators. In the merged result, Generators lists all parts.
	Part       *Part       `json:"part,omitempty"`
	Generators []Generator `json:"generators,omitempty"`

	Beside *Beside `json:"beside,omitempty"`

	Rate                float64 `json:"rate,omitempty"`
	ServerCPUPerMillion float64 `json:"serverCpuPerMillion,omitempty"`
	ClientCPUPerMillion float64 `json:"clientCpuPerMillion,omitempty"`

	Missing    uint64 `json:"missing"`
	Duplicates uint64 `json:"duplicates"`
	OutOfOrder uint64 `json:"outOfOrder"`

	SentMs     *latency.Quantiles `json:"sentMs,omitempty"`
	DeliverMs  *latency.Quantiles `json:"deliverMs,omitempty"`
	ReceiptMs  *latency.Quantiles `json:"receiptMs,omitempty"`
	DiskSyncMs *DiskSync          `json:"diskSyncMs,omitempty"`

	StoreRate           float64 `json:"storeRate,omitempty"` // offline: messages a second that are stored
	DrainRate           float64 `json:"drainRate,omitempty"` // and then delivered
	DeliveriesPerSecond float64 `json:"deliveriesPerSecond,omitempty"`

	// waiting: anonymous memory of all nodes as a line through two sizes
	WaitingBytesPerMessage float64 `json:"waitingBytesPerMessage,omitempty"`
	WaitingFixedBytes      float64 `json:"waitingFixedBytes,omitempty"`

	// offline and recover
	WaitingAnonymousBytes float64 `json:"waitingAnonymousBytes,omitempty"` // just before the drain
	MaxAnonymousBytes     float64 `json:"maxAnonymousBytes,omitempty"`
	DrainStallMs          float64 `json:"drainStallMs,omitempty"` // longest wait for a pong during the drain

	Sessions              int     `json:"sessions,omitempty"`
	BytesPerSession       float64 `json:"bytesPerSession,omitempty"`     // resident growth, after hibernation, twice --rest, two collections and --rest again
	HeapBytesPerSession   float64 `json:"heapBytesPerSession,omitempty"` // its part in Go's heap
	OtherBytesPerSession  float64 `json:"otherBytesPerSession,omitempty"`
	KernelBytesPerSession float64 `json:"kernelBytesPerSession,omitempty"` // half the growth of kernel memory, since both ends are local
	// Resident splits BytesPerSession.
	Resident *Resident `json:"resident,omitempty"`

	MaxPauseMs             float64 `json:"maxPauseMs,omitempty"`
	MaxStallMs             float64 `json:"maxStallMs,omitempty"`   // longest wait for a pong, pinging every 5 ms
	EmptyStallMs           float64 `json:"emptyStallMs,omitempty"` // the same without any sessions
	BytesWrittenPerMessage float64 `json:"bytesWrittenPerMessage,omitempty"`
	RecoverSeconds         float64 `json:"recoverSeconds,omitempty"` // storm: from the cut to the last drained; recover: from start to ready

	// million, whose sessions were all connected at once
	SessionsReached        float64 `json:"sessionsReached,omitempty"`        // those that got their message
	Processes              float64 `json:"processes,omitempty"`              // data nodes and gateways
	ConnectRate            float64 `json:"connectRate,omitempty"`            // users registered and connected per second
	ClusterBytesPerSession float64 `json:"clusterBytesPerSession,omitempty"` // resident growth of all those processes, garbage included
	StoppedBy              string  `json:"stoppedBy,omitempty"`              // why there are fewer sessions than requested

	// phones, whose latencies and costs per message are those of the last kind of chat
	Population       string  `json:"population,omitempty"`                  // waking or resident
	TargetP99Ms      float64 `json:"targetP99Ms,omitempty"`                 // 0 if the run had no latency target
	HighestRate      float64 `json:"highestRate,omitempty"`                 // deliveries/s, see Phase.Holds
	ConfirmedSeconds float64 `json:"highestRateConfirmedSeconds,omitempty"` // of the phase in which it held
	AtHighest        Chat    `json:"atHighest,omitzero"`
	Direct           Chat    `json:"direct,omitzero"`
	Groups8          Chat    `json:"groups8,omitzero"`
	Groups40         Chat    `json:"groups40,omitzero"`
	Mixed            Chat    `json:"mixed,omitzero"`

	// phones and peak: of the last phase with traffic
	ServerCores         float64 `json:"serverCores,omitempty"`
	ResidentBytes       float64 `json:"residentBytes,omitempty"`
	RowCacheBytes       float64 `json:"rowCacheBytes,omitempty"`
	EmptyAnonymousBytes float64 `json:"emptyAnonymousBytes,omitempty"` // before the first user

	// with visits, where Sessions are the users who stay connected
	Accounts        int                `json:"accounts,omitempty"`
	VisitsPerSecond float64            `json:"visitsPerSecond,omitempty"`
	PushesPerSecond float64            `json:"pushesPerSecond,omitempty"`
	VisitMs         *latency.Quantiles `json:"visitMs,omitempty"` // from the dial to drained
	Costs           Costs              `json:"costs,omitzero"`

	Restart Restart `json:"restart,omitzero"`
	Crash   Crash   `json:"crash,omitzero"`

	Browsers *Browsers `json:"browsers,omitempty"`

	// The results of the join scenario.
	P99Ratio      float64 `json:"p99Ratio,omitempty"`      // p99 delivery latency during the move, divided by the p99 before it
	MoveSeconds   float64 `json:"moveSeconds,omitempty"`   // from the node's start until every group is where it ought to be
	MovedReplicas float64 `json:"movedReplicas,omitempty"` // of shards, that are where none was before
	MovedRatio    float64 `json:"movedRatio,omitempty"`    // to the least that evens out the load

	// groups
	PairCPUMicros           float64            `json:"pairCpuMicros,omitempty"` // per message of pairs with window 8
	ActiveMember            MemberCPU          `json:"activeMember,omitzero"`
	HibernatingMember       MemberCPU          `json:"hibernatingMember,omitzero"`
	OfflineMember           MemberCPU          `json:"offlineMember,omitzero"`
	Subscriber              MemberCPU          `json:"subscriber,omitzero"` // of a channel
	LastSubscriberMs        *latency.Quantiles `json:"lastSubscriberMs,omitempty"`
	LastMemberMs            *latency.Quantiles `json:"lastMemberMs,omitempty"` // at 10 messages/s
	BytesWrittenPerDelivery float64            `json:"bytesWrittenPerDelivery,omitempty"`

	// LostConnections counts connections that ended unexpectedly. Their devices came back, and
	// resent their unanswered messages.
	LostConnections int `json:"lostConnections"`

	// Closes names the event that frees a slot in a sender's window in the pairs scenario: "sent" or "receipt".
	Closes string `json:"closes,omitempty"`
	// Window1 and OpenLoop are phases of the pairs scenario.
	Window1  *Phase `json:"window1,omitempty"`
	Window8  *Phase `json:"window8,omitempty"`
	OpenLoop *Phase `json:"openLoop,omitempty"`
	// Phases are all that was measured, in order.
	Phases []Phase `json:"phases,omitempty"`

	// Timeline is what the clients saw, from the first phase on.
	Timeline   []Moment     `json:"timeline,omitempty"`
	Stops      []Stop       `json:"stops,omitempty"`
	Background []Background `json:"background,omitempty"`

	// Tally is the account of all messages of the run.
	Tally ledger.Tally `json:"tally"`
	// SetupMessages are those of Tally.Accepted from before the first phase.
	SetupMessages uint64 `json:"setupMessages,omitempty"`
	// Valid is false if the measurement is unreliable, and Invalid gives the reasons. Notes are
	// further caveats.
	Valid    bool     `json:"valid"`
	Invalid  []string `json:"invalid,omitempty"`
	Notes    []string `json:"notes,omitempty"`
	Problems []string `json:"problems,omitempty"`

	Command    []string            `json:"command,omitempty"`
	Version    string              `json:"version,omitempty"`
	Node       Node                `json:"node"`
	Machine    machine.Machine     `json:"machine"`
	FileSystem *machine.FileSystem `json:"fileSystem,omitempty"`

	// Runs are all runs, if there were several; the figures above are then
	// medians, and Spread the least and the most of each.
	Runs   []Result              `json:"runs,omitempty"`
	Spread map[string][2]float64 `json:"spread,omitempty"`

	retired []Figure // see keepRetired
}

// MemberCPU is the server CPU that one group message takes for one member.
type MemberCPU struct {
	Micros float64 `json:"cpuMicros"`
	Pairs  float64 `json:"pairs,omitempty"` // Micros over Result.PairCPUMicros
}

// Resident memory by what it is, bytes of each session.
type Resident struct {
	Heap     float64 `json:"heap"`     // Go's, in use
	FreeHeap float64 `json:"freeHeap"` // Go's, unused but not returned to the system
	Stacks   float64 `json:"stacks"`
	Runtime  float64 `json:"runtime"` // what Go's runtime needs for itself
	Files    float64 `json:"files"`   // mapped: the program and what the store reads
	OffHeap  float64 `json:"offHeap"` // the rest: allocated outside of Go's heap, and what Go took and has not touched, which is negative
}

// Minus is the difference of two.
func (r Resident) Minus(o Resident) Resident {
	return Resident{r.Heap - o.Heap, r.FreeHeap - o.FreeHeap, r.Stacks - o.Stacks, r.Runtime - o.Runtime, r.Files - o.Files, r.OffHeap - o.OffHeap}
}

// Sum of all parts.
func (r Resident) Sum() float64 {
	return r.Heap + r.FreeHeap + r.Stacks + r.Runtime + r.Files + r.OffHeap
}

// Each is the part of one of n.
func (r Resident) Each(n float64) Resident {
	return Resident{r.Heap / n, r.FreeHeap / n, r.Stacks / n, r.Runtime / n, r.Files / n, r.OffHeap / n}
}

// Node that was measured.
type Node struct {
	Version         string             `json:"version"`
	Go              string             `json:"go"`
	Own             bool               `json:"own"`
	Local           bool               `json:"local,omitempty"`    // all nodes ran on the generator's machine
	Replicas        int                `json:"replicas,omitempty"` // of each shard; gateways hold none
	History         bool               `json:"history,omitempty"`
	CheckpointEvery string             `json:"checkpointEvery,omitempty"`
	Lifted          []string           `json:"lifted,omitempty"`
	Set             []string           `json:"set,omitempty"`
	SendsPerSecond  float64            `json:"sendsPerSecond,omitempty"`
	Rates           map[string]float64 `json:"rates,omitempty"`
}

// DiskSync is how long the disk takes to make 4 KiB durable while nothing else
// writes, before and after the run together.
type DiskSync struct {
	P50    float64            `json:"p50"`
	P95    float64            `json:"p95,omitempty"`
	P99    float64            `json:"p99"`
	Before *latency.Quantiles `json:"before,omitempty"`
	After  *latency.Quantiles `json:"after,omitempty"`
	// BusyCores is the CPU that other processes used during the probe. It is near 0 on a quiet
	// machine.
	BusyCores float64 `json:"busyCores"`
}

// Phase is one stretch that was measured, warm-up and settling apart.
type Phase struct {
	Name          string  `json:"name"`
	Seconds       float64 `json:"seconds"`
	Messages      uint64  `json:"messages"` // accepted in it
	Rate          float64 `json:"rate"`
	Offered       float64 `json:"offered,omitempty"` // a second, of an open loop
	OfferedVisits float64 `json:"offeredVisits,omitempty"`
	// OfferedDeliveries is set where --rate counts deliveries to connected devices.
	OfferedDeliveries float64 `json:"offeredDeliveries,omitempty"`
	// Step marks traffic to the node at a given rate. Requirements hold for every step.
	Step bool `json:"step,omitempty"`
	// Chats is the kind of chat of a phase of phones.
	Chats string `json:"chats,omitempty"`
	// WithWarmUp is set if the step continues a ramp, so that no second of the ramp goes unchecked.
	WithWarmUp *Latencies `json:"withWarmUp,omitempty"`
	// ServerUnknown is why the server's figures are left out, or 0.
	ServerUnknown string `json:"serverUnknown,omitempty"`
	// Overload marks a deliberate overload, in which a late generator is expected.
	Overload bool `json:"overload,omitempty"`
	// Beside marks a phase that shared the machine with another binary. Its CPU counts, and its latencies do not.
	Beside bool `json:"beside,omitempty"`
	// SettleSeconds is how long the open messages took after sending stopped.
	SettleSeconds float64 `json:"settleSeconds,omitempty"`

	ServerCPUPerMillion float64 `json:"serverCpuPerMillion,omitempty"`
	ClientCPUPerMillion float64 `json:"clientCpuPerMillion,omitempty"`
	DeliveriesPerSecond float64 `json:"deliveriesPerSecond,omitempty"`

	SentMs       *latency.Quantiles `json:"sentMs,omitempty"`
	DeliverMs    *latency.Quantiles `json:"deliverMs,omitempty"`
	ReceiptMs    *latency.Quantiles `json:"receiptMs,omitempty"`
	LastMemberMs *latency.Quantiles `json:"lastMemberMs,omitempty"`
	AttemptMs    *latency.Quantiles `json:"attemptMs,omitempty"`
	PingMs       *latency.Quantiles `json:"pingMs,omitempty"`
	HelloMs      *latency.Quantiles `json:"helloMs,omitempty"`
	VisitMs      *latency.Quantiles `json:"visitMs,omitempty"`
	// LateMs is how late the generator itself was.
	LateMs *latency.Quantiles `json:"lateMs,omitempty"`

	// Cores used, of Cores in the machine.
	ServerCores float64 `json:"serverCores"`
	ClientCores float64 `json:"clientCores"`
	OtherCores  float64 `json:"otherCores"` // by other processes
	StealCores  float64 `json:"stealCores"`
	// LoopSeconds is the time for which the server's event loops did not wait for input.
	LoopSeconds float64 `json:"loopSeconds,omitempty"`
	// ClientBusy is the share of time in which the generator's loops had work.
	ClientBusy float64 `json:"clientBusy"`

	ResidentBytes          int64   `json:"residentBytes,omitempty"`
	MaxAnonymousBytes      int64   `json:"maxAnonymousBytes,omitempty"` // peak of resident memory without mapped files
	BytesWritten           int64   `json:"bytesWritten,omitempty"`      // to the block device, from /proc/PID/io
	BytesWrittenPerMessage float64 `json:"bytesWrittenPerMessage,omitempty"`
	LogBytes               float64 `json:"logBytes,omitempty"`
	Syncs                  float64 `json:"syncs,omitempty"` // of the log and the store
	SyncMeanMs             float64 `json:"syncMeanMs,omitempty"`
	Checkpoints            float64 `json:"checkpoints"`
	Activations            float64 `json:"activations,omitempty"` // actors loaded from the store
	Collections            float64 `json:"collections"`
	PauseMs                float64 `json:"pauseMs"` // all collections together
	MaxPauseMs             float64 `json:"maxPauseMs,omitempty"`
	PauseIsBound           bool    `json:"-"` // MaxPauseMs may cover several collections
	RowCacheBytes          float64 `json:"rowCacheBytes,omitempty"`

	Entries    float64 `json:"entries,omitempty"`   // proposed to Raft
	Mutations  float64 `json:"mutations,omitempty"` // in those entries
	Woke       uint64  `json:"woke,omitempty"`      // deliveries to a user who had been idle for hibernate-after
	Pushes     uint64  `json:"pushes,omitempty"`    // notifications that reached the push service
	Visits     uint64  `json:"visits,omitempty"`
	Heartbeats uint64  `json:"heartbeats,omitempty"` // pings of the clients, besides the server's own

	Refused uint64            `json:"refused,omitempty"` // error frames for sends
	Codes   map[string]uint64 `json:"codes,omitempty"`

	// Nodes and Generators report the usage of each node and generator, if the phase lasted at least a second.
	Nodes      []NodeUsage      `json:"nodes,omitempty"`
	Generators []GeneratorUsage `json:"generators,omitempty"`

	// Only a part's result has histograms. WarmUpHistograms cover both the warm-up and the measured time.
	Histograms       Histograms `json:"histograms,omitempty"`
	WarmUpHistograms Histograms `json:"warmUpHistograms,omitempty"`

	// For charts.
	Series []Second                   `json:"series,omitempty"`
	Curves map[string][]latency.Point `json:"curves,omitempty"`
}

// Latencies are those of a phase over a longer time.
type Latencies struct {
	SentMs    *latency.Quantiles `json:"sentMs,omitempty"`
	DeliverMs *latency.Quantiles `json:"deliverMs,omitempty"`
	ReceiptMs *latency.Quantiles `json:"receiptMs,omitempty"`
	VisitMs   *latency.Quantiles `json:"visitMs,omitempty"`
	AttemptMs *latency.Quantiles `json:"attemptMs,omitempty"`
}

// Accepted returns the latency of accepted messages: from the scheduled time, or from the retry if
// the message was refused first. A refusal is an answer, and the retry delay is the client's
// choice.
func (p *Phase) Accepted() *latency.Quantiles {
	if p.AttemptMs != nil {
		return p.AttemptMs
	}
	return p.SentMs
}

// DeliveryMicros is the server's CPU for each message that arrived in the phase. A server that
// falls behind has accepted more than it has delivered.
func (p *Phase) DeliveryMicros() float64 {
	if p.DeliveriesPerSecond == 0 {
		return 0
	}
	return 1e6 * p.ServerCores / p.DeliveriesPerSecond
}

// Second is one of a phase, warm-up and settling included: At is negative
// before what is measured.
type Second struct {
	At          float64 `json:"at"`
	Rate        float64 `json:"rate"`
	Deliveries  float64 `json:"deliveries"`
	ServerCores float64 `json:"serverCores"`
	ClientCores float64 `json:"clientCores"`
	Resident    int64   `json:"resident"`
}

// Moment is one second of a run, as the clients saw it.
type Moment struct {
	At         float64 `json:"at"` // its end, in seconds from the start of the first phase
	Phase      string  `json:"phase"`
	Rate       float64 `json:"rate"` // accepted messages a second
	Deliveries float64 `json:"deliveries"`
	Visits     float64 `json:"visits,omitempty"`
	// P50Ms and P99Ms are of the deliveries to connected users that arrived in it, if there were any.
	P50Ms float64 `json:"p50Ms,omitempty"`
	P99Ms float64 `json:"p99Ms,omitempty"`
	// Errors are refused sends, lost connections and failed attempts to connect.
	Errors      int `json:"errors"`
	Connections int `json:"connections"`
}

// Stop is a moment at which the bench has told a node to stop, or killed it.
type Stop struct {
	At   float64 `json:"at"` // as in Moment
	Node string  `json:"node"`
}

// RestartPhase is the name of the phase in which the bench restarts nodes.
const RestartPhase = "restart"

// Restart has the figures of --rolling-restart.
type Restart struct {
	Seconds        float64 `json:"seconds"`        // from the first SIGTERM until the status is OK after the last start
	MovedPerSecond float64 `json:"movedPerSecond"` // the nodes' connections over the time that they took to stop
	MostShares     float64 `json:"mostShares"`     // the connections of the fullest node over the mean, after any restart
	WorstP99Ms     float64 `json:"worstP99Ms"`     // of the deliveries in one second
	P50Ratio       float64 `json:"p50Ratio"`       // of deliveries, over that of the phase before
}

// New result of a scenario.
func New(scenario string) *Result {
	return &Result{Format: Format, Scenario: scenario, Started: time.Now().UTC().Truncate(time.Second), Valid: true}
}

// Invalidate records why the figures are unreliable.
func (r *Result) Invalidate(format string, args ...any) {
	r.Valid = false
	r.Invalid = appendOnce(r.Invalid, fmt.Sprintf(format, args...))
}

// Note records a caveat.
func (r *Result) Note(format string, args ...any) {
	r.Notes = appendOnce(r.Notes, fmt.Sprintf(format, args...))
}

func appendOnce(all []string, text string) []string {
	if slices.Contains(all, text) {
		return all
	}
	return append(all, text)
}

// DropUndefined leaves out the figures that were divided by one that is left out.
func (r *Result) DropUndefined() {
	for _, f := range figures(r) {
		if math.IsNaN(f.Value) || math.IsInf(f.Value, 0) {
			*f.at = 0
		}
	}
}

// Account takes the audited tally.
func (r *Result) Account(t ledger.Tally) {
	r.Tally = t
	r.Missing, r.Duplicates, r.OutOfOrder = t.Missing, t.Duplicates, t.OutOfOrder
}

// Failed returns an error if any message was lost, duplicated, reordered or corrupted.
func (r *Result) Failed() error {
	if r.Tally.Wrong() == 0 {
		return nil
	}
	t := r.Tally
	return fmt.Errorf("%s: of %d messages sent and %d accepted: %d missing, %d duplicates, %d out of order, %d never sent, %d bad receipts, %d unanswered, %d without a receipt, %d corrupt",
		r.Scenario, t.Sent, t.Accepted, t.Missing, t.Duplicates, t.OutOfOrder, t.Phantoms, t.BadReceipts, t.Unanswered, t.Unreceipted, t.Corrupt)
}
