package observe

import (
	"cmp"
	"slices"
	"time"
)

// Top is the response of GET /v1/actors:top, or one node's part of it.
type Top struct {
	Seconds float64  `json:"seconds"`
	Nodes   []Load   `json:"nodes"`
	Shards  []Load   `json:"shards"`
	Actors  []Load   `json:"actors"`
	Senders []Sender `json:"senders"` // summed over each node's first 100
	// Partial means that a node had more than limits.TopActors. The sums of shards and nodes are complete.
	Partial    bool      `json:"partial"`
	Unanswered []Failure `json:"unanswered"`
}

// Place names a node, a shard on it, or an actor in that.
type Place struct {
	Actor string `json:"actor,omitempty"`
	Kind  string `json:"kind,omitempty"`
	Shard uint32 `json:"shard,omitempty"`
	Node  uint16 `json:"node"`
}

// Work is what actors have done.
type Work struct {
	Steps    int           `json:"steps"`        // inputs handled
	LoopTime time.Duration `json:"loopTimeNs"`   // of steps, loads and queries; without sockets, Raft and the store's readers
	Bytes    int           `json:"bytesWritten"` // to the shard's log, before replication
	Refusals int           `json:"refusals"`     // errors answered, and inputs that a full queue or a quarantine refused; without those of gateways
}

func (w Work) plus(more Work) Work {
	return Work{w.Steps + more.Steps, w.LoopTime + more.LoopTime, w.Bytes + more.Bytes, w.Refusals + more.Refusals}
}

// Load is the work done in one place.
type Load struct {
	Place
	Work
}

// Sender counts a user's sends. They are steps of their recipients, so a user who writes to many
// is not among the busy actors.
type Sender struct {
	User  string `json:"user"`
	Sends int    `json:"sends"`
}

// Failure says why a node has not answered.
type Failure struct {
	Node  uint16 `json:"node"`
	Error string `json:"error"`
}

// Rank sets the senders, sorts each list with the busiest first, and cuts all but the nodes to so many rows.
func (t *Top) Rank(sends map[string]int, rows int) {
	for user, n := range sends {
		t.Senders = append(t.Senders, Sender{user, n})
	}
	t.Senders = first(rows, t.Senders, func(a, b Sender) int {
		return cmp.Or(cmp.Compare(b.Sends, a.Sends), cmp.Compare(a.User, b.User))
	})

	busier := func(a, b Load) int {
		return cmp.Or(cmp.Compare(b.LoopTime, a.LoopTime), cmp.Compare(b.Refusals, a.Refusals), cmp.Compare(a.Node, b.Node))
	}
	t.Nodes = first(len(t.Nodes), t.Nodes, busier)
	t.Shards = first(rows, t.Shards, busier)
	t.Actors = first(rows, t.Actors, busier)
}

// first never returns nil, which would be null in JSON.
func first[T any](n int, list []T, order func(a, b T) int) []T {
	slices.SortFunc(list, order)
	return append([]T{}, list[:min(n, len(list))]...)
}
