package route

import (
	"cmp"
	"slices"
	"time"

	"github.com/rookery-im/rookery/internal/domain/overload"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

const (
	// HeartbeatEvery is how often each node announces what it leads.
	HeartbeatEvery = 300 * time.Millisecond
	// SuspectAfter is how long a leader may go unconfirmed and still get requests.
	// Heartbeats may be lost, but rarely five in a row.
	SuspectAfter = 1500 * time.Millisecond
	// HandOverWithin replaces SuspectAfter for a shard whose leader has stepped down. Its
	// successor needs an election and a commit, and may have a log to replay.
	HandOverWithin = 3 * time.Second
	// UnreachableAfter is how long a shard may have no confirmed leader before its
	// users' sessions close. It is longer than any failover.
	UnreachableAfter = 10 * time.Second
	// ExpireAfter is how long a node may be silent before its connections are
	// evicted. By then it has closed its sessions or is not running. The margin covers
	// the time that links take to break, in which it may still hear this node.
	ExpireAfter = UnreachableAfter + 5*time.Second
)

// Directory tracks which node leads each shard. It belongs to one goroutine, which
// passes in the monotonic time.
//
// For each shard it keeps the highest term seen and that term's leader. A term has
// one leader, so reports of earlier terms are ignored. Invariants:
//
//  1. A shard's term never decreases.
//  2. Its leader was reported as the leader of exactly that term.
type Directory struct {
	shards []leadership // by shard; index 0 is unused
	nodes  map[uint16]*node
	dirty  bool // a leader has changed since TakeLeaderChanges
}

// leadership is what is known about one shard's leader.
type leadership struct {
	term        uint64
	confirmed   time.Time // last confirmation, or the creation of the directory
	learned     time.Time // when the term became known
	node        uint16    // 0 if the term's leader is unknown
	exited      uint16    // the term's leader, if its process was reported to have exited
	elected     uint16    // the term's leader, even after it has stopped leading
	former      uint16    // the leader of the previous known term
	left        bool      // the term's leader has stepped down, so the term stays leaderless
	changed     bool      // since TakeLeaderChanges
	unreachable bool      // reported by Unreachable and not confirmed since
}

// node is what is known about one node.
type node struct {
	incarnation, seq uint64
	lastMessage      time.Time
	recovered        time.Time // the end of its last gap of SuspectAfter
	lastHeartbeat    time.Time
	epoch            uint32 // the highest that it has stated
	fenced           uint32 // epochs up to this one ended with such a gap
	termsDigest      uint64 // of its last heartbeat
	load             Load
	links            *wirepb.Links // of its last heartbeat
}

// Load is how busy a node is.
type Load struct {
	Connections uint32
	Lag         time.Duration // of its loop
	Degraded    bool          // it is draining, or its clock or disk is bad, so other nodes should lead
	Draining    bool          // it takes no clients
	Standby     bool          // it should lead only where no other node can
	Overload    overload.Signal
	Sync, CPU   Reading // set only for this node; peers report their readings in Health

	Disk         overload.DiskLevel
	EventBacklog bool // webhook events are piling up in the shards that the node leads

	HelloTime      time.Duration // how long recent hellos have waited for their shards; 0 if there were none
	MaxConnections uint32        // 0 for any number
	drains         uint32        // the draining nodes that it knows of, if it relays loads
}

// Lead is a shard that a node leads.
type Lead struct {
	Shard uint32
	Term  uint64
}

// Heartbeat is a node's periodic announcement.
type Heartbeat struct {
	Node             uint16
	Incarnation, Seq uint64
	Leads            []Lead
	TermsDigest      uint64
	Load             Load
	Links            *wirepb.Links
}

// Freshness classifies a message by its sender's incarnation.
type Freshness uint8

const (
	Stale     Freshness = iota // from an earlier incarnation, or reordered; it was ignored
	Current                    // from the known incarnation
	Restarted                  // from a new incarnation
)

func (n Freshness) String() string { return [...]string{"stale", "current", "restarted"}[n] }

// NewDirectory returns a directory of shards 1 to shards, with no known leaders.
func NewDirectory(shards uint32, now time.Time) *Directory {
	d := &Directory{shards: make([]leadership, shards+1), nodes: map[uint16]*node{}}
	for i := range d.shards {
		d.shards[i].confirmed = now
	}
	return d
}

func (d *Directory) has(shard uint32) bool { return shard > 0 && int(shard) < len(d.shards) }

// Confirm records that a node leads a shard in a term, according to that node or to
// a replica that follows it.
func (d *Directory) Confirm(shard uint32, node uint16, term uint64, now time.Time) {
	known := d.Term(shard)
	if d.learn(shard, node, term) {
		l := &d.shards[shard]
		if term > known {
			l.learned = now
		}
		l.confirmed, l.unreachable = now, false
	}
}

// Hint records a third party's report of a leader. It counts only if the term is
// newer or no leader is known.
func (d *Directory) Hint(shard uint32, node uint16, term uint64, now time.Time) {
	if d.has(shard) && (term > d.shards[shard].term || d.shards[shard].node == 0) {
		d.Confirm(shard, node, term, now)
	}
}

// learn records a leadership, and reports whether the node is now the known leader.
func (d *Directory) learn(shard uint32, node uint16, term uint64) bool {
	if !d.has(shard) || node == 0 || term < d.shards[shard].term {
		return false
	}
	l := &d.shards[shard]
	if term > l.term {
		l.former, l.elected = l.elected, node
	}
	if term > l.term || l.node == 0 && !l.left {
		if l.term != 0 { // otherwise no session can have attached yet
			l.changed, d.dirty = true, true
		}
		l.node, l.term, l.exited, l.left = node, term, 0, false
	}
	return l.node == node
}

// Resign records that a node does not lead a shard in a term.
func (d *Directory) Resign(shard uint32, node uint16, term uint64) {
	if d.has(shard) && d.shards[shard].node == node && d.shards[shard].term <= term {
		d.shards[shard].node = 0
	}
}

// Left records that a node has stepped down from a term. A later claim to that term
// is stale, such as a heartbeat that waited for a slow disk.
func (d *Directory) Left(shard uint32, node uint16, term uint64) {
	if d.learn(shard, node, term) {
		d.shards[shard].node, d.shards[shard].left = 0, true
	}
}

// Heartbeat records a node's heartbeat.
func (d *Directory) Heartbeat(s Heartbeat, now time.Time) Freshness {
	freshness := d.Seen(s.Node, s.Incarnation, now)
	n := d.nodes[s.Node]
	if freshness == Stale || freshness == Current && s.Seq <= n.seq {
		return Stale
	}
	n.seq, n.lastHeartbeat, n.load, n.termsDigest = s.Seq, now, s.Load, s.TermsDigest
	n.links = s.Links
	leads := make(map[uint32]bool, len(s.Leads))
	for _, l := range s.Leads {
		d.Confirm(l.Shard, s.Node, l.Term, now)
		leads[l.Shard] = true
	}
	for i := range d.shards {
		if d.shards[i].node == s.Node && !leads[uint32(i)] {
			d.shards[i].node = 0
		}
	}
	return freshness
}

// Seen records any message from a node. A new incarnation loses the leaderships of
// the previous one.
func (d *Directory) Seen(number uint16, incarnation uint64, now time.Time) Freshness {
	n := d.nodes[number]
	if n == nil {
		n = &node{}
		d.nodes[number] = n
	}
	switch {
	case number == 0 || incarnation < n.incarnation:
		return Stale
	case incarnation == n.incarnation:
		if now.Sub(n.lastMessage) >= SuspectAfter {
			n.recovered, n.fenced = now, n.epoch
		}
		n.lastMessage = now
		return Current
	}
	first := n.incarnation == 0
	*n = node{incarnation: incarnation, lastMessage: now}
	if first {
		return Current
	}
	d.forgetLeader(number)
	return Restarted
}

// Remove forgets a node that is no longer a member.
func (d *Directory) Remove(number uint16) {
	delete(d.nodes, number)
	d.forgetLeader(number)
}

// Exited records a report, possibly wrong, that a node's process has exited. It
// returns the shards that the node led.
func (d *Directory) Exited(number uint16) (led []uint32) {
	led = d.forgetLeader(number)
	for _, shard := range led {
		d.shards[shard].exited = number
	}
	return led
}

// forgetLeader clears a node's leaderships and returns their shards.
func (d *Directory) forgetLeader(number uint16) (led []uint32) {
	for i := range d.shards {
		if d.shards[i].node == number && number != 0 {
			d.shards[i].node = 0
			led = append(led, uint32(i))
		}
	}
	return led
}

// Incarnation returns a node's latest known incarnation, or 0.
func (d *Directory) Incarnation(number uint16) uint64 {
	if n := d.nodes[number]; n != nil {
		return n.incarnation
	}
	return 0
}

// Term returns a shard's highest known term.
func (d *Directory) Term(shard uint32) uint64 {
	if !d.has(shard) {
		return 0
	}
	return d.shards[shard].term
}

// Last returns a shard's known leader, however old its confirmation, or 0.
func (d *Directory) Last(shard uint32) uint16 {
	if !d.has(shard) {
		return 0
	}
	return d.shards[shard].node
}

// LastOrExited is like Last, but falls back to a leader reported as exited.
func (d *Directory) LastOrExited(shard uint32) uint16 {
	if !d.has(shard) {
		return 0
	}
	return cmp.Or(d.shards[shard].node, d.shards[shard].exited)
}

// Succession describes a shard's latest leader change. A node number is 0 if the node is unknown.
type Succession struct {
	Leader uint16    // the node that leads the shard, or that led it last
	Former uint16    // the node that led in the previous term
	At     time.Time // when the new term became known
}

// Succession returns a shard's latest leader change.
func (d *Directory) Succession(shard uint32) Succession {
	if !d.has(shard) {
		return Succession{}
	}
	return Succession{Leader: d.LastOrExited(shard), Former: d.shards[shard].former, At: d.shards[shard].learned}
}

// Leader returns the node to send a shard's requests to. The result is false if the
// leader is unknown or suspect.
func (d *Directory) Leader(shard uint32, now time.Time) (node uint16, term uint64, ok bool) {
	if !d.has(shard) {
		return 0, 0, false
	}
	l := &d.shards[shard]
	return l.node, l.term, l.node != 0 && now.Sub(l.confirmed) < SuspectAfter
}

// ConfirmedRecently reports whether the shard had a leader less than SuspectAfter ago.
func (d *Directory) ConfirmedRecently(shard uint32, now time.Time) bool {
	return d.has(shard) && now.Sub(d.shards[shard].confirmed) < SuspectAfter
}

// HandingOver reports whether the shard's leader has stepped down, and was confirmed less than
// HandOverWithin ago.
func (d *Directory) HandingOver(shard uint32, now time.Time) bool {
	return d.has(shard) && d.shards[shard].left && now.Sub(d.shards[shard].confirmed) < HandOverWithin
}

// TakeLeaderChanges returns the shards whose leader or term changed since the last call. Their
// actors have forgotten all attachments.
func (d *Directory) TakeLeaderChanges() (changed []uint32) {
	if !d.dirty {
		return nil
	}
	d.dirty = false
	for i := range d.shards {
		if l := &d.shards[i]; l.changed {
			changed = append(changed, uint32(i))
			l.changed = false
		}
	}
	return changed
}

// Unreachable returns the shards that have been unconfirmed for UnreachableAfter. It
// returns each once per outage.
func (d *Directory) Unreachable(now time.Time) (shards []uint32) {
	for i := range d.shards {
		if l := &d.shards[i]; i > 0 && !l.unreachable && now.Sub(l.confirmed) >= UnreachableAfter {
			shards = append(shards, uint32(i))
			l.unreachable = true
		}
	}
	return shards
}

// SetLoad records the load of this node, which gets no heartbeats from itself.
func (d *Directory) SetLoad(number uint16, l Load, now time.Time) {
	if d.nodes[number] == nil {
		d.nodes[number] = &node{}
	}
	d.nodes[number].lastHeartbeat, d.nodes[number].load = now, l
}

// Suspect reports whether a node has sent no heartbeat for SuspectAfter.
func (d *Directory) Suspect(number uint16, now time.Time) bool {
	n := d.nodes[number]
	return n == nil || now.Sub(n.lastHeartbeat) >= SuspectAfter
}

// SilentSince returns the nodes that have sent nothing since the given time.
func (d *Directory) SilentSince(since time.Time) (silent []uint16) {
	for number, n := range d.nodes {
		if n.incarnation != 0 && n.lastMessage.Before(since) {
			silent = append(silent, number)
		}
	}
	return silent
}

// Resume records that this node was paused, so that the pause does not count as its
// peers' silence.
func (d *Directory) Resume(now time.Time) {
	for _, n := range d.nodes {
		n.lastMessage = now
	}
}

// SeenEpoch records the epoch that a node has stated.
func (d *Directory) SeenEpoch(number uint16, epoch uint32) {
	if n := d.nodes[number]; n != nil {
		n.epoch = max(n.epoch, epoch)
	}
}

// FencedEpoch returns a node's last epoch that ended with a gap, or 0.
func (d *Directory) FencedEpoch(number uint16) uint32 {
	if n := d.nodes[number]; n != nil {
		return n.fenced
	}
	return 0
}

// Recovering reports whether a node returned from a gap less than UnreachableAfter
// ago. It may not know yet what happened meanwhile.
func (d *Directory) Recovering(number uint16, now time.Time) bool {
	n := d.nodes[number]
	return n != nil && !n.recovered.IsZero() && now.Sub(n.recovered) < UnreachableAfter
}

// Draining reports whether a node has announced that it takes no clients.
func (d *Directory) Draining(number uint16) bool {
	n := d.nodes[number]
	return n != nil && n.load.Draining
}

// Nodes returns the nodes that are not suspect, least loaded first. It compares loop
// lag in steps of 10 ms, which hides noise, and then connections.
func (d *Directory) Nodes(now time.Time) []uint16 {
	var list []uint16
	for number, n := range d.nodes {
		if !n.lastHeartbeat.IsZero() && now.Sub(n.lastHeartbeat) < SuspectAfter {
			list = append(list, number)
		}
	}
	slices.SortFunc(list, func(a, b uint16) int { return cmp.Or(d.nodes[a].load.compare(d.nodes[b].load), cmp.Compare(a, b)) })
	return list
}

func (l Load) compare(m Load) int {
	const step = 10 * time.Millisecond
	return cmp.Or(cmp.Compare(l.Lag/step, m.Lag/step), cmp.Compare(l.Connections, m.Connections))
}

// HasLeaderChanges reports whether TakeLeaderChanges would return any shard.
func (d *Directory) HasLeaderChanges() bool { return d.dirty }
