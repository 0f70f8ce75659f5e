package observe

import (
	"cmp"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Usage is the response of GET /v1/usage, or one node's part of it.
type Usage struct {
	Nodes     []NodeUsage `json:"nodes"`
	Mailboxes []Mailbox   `json:"mailboxes"` // the largest first
	// Partial means that a node could not count every mailbox in time.
	Partial    bool      `json:"partial"`
	Unanswered []Failure `json:"unanswered"`
}

// NodeUsage says what fills the data directory and the memory of a node.
type NodeUsage struct {
	Node   uint16    `json:"node"`
	Disk   Breakdown `json:"disk"`
	Memory Breakdown `json:"memory"`
	// ResidentBytes is the part of Memory that is in RAM, or 0 if the system does not report it.
	ResidentBytes int64 `json:"residentBytes"`
}

// Breakdown divides bytes into kinds, the largest first.
type Breakdown struct {
	Bytes int64       `json:"bytes"`
	Kinds []KindBytes `json:"kinds"`
}

// KindBytes is an item of a Breakdown.
type KindBytes struct {
	Kind  string `json:"kind"`
	Bytes int64  `json:"bytes"`
}

// BreakdownOf builds a Breakdown from the bytes of each kind. It omits kinds with zero bytes.
func BreakdownOf(kinds map[string]int64) (b Breakdown) {
	for kind, bytes := range kinds {
		if bytes > 0 {
			b.Bytes, b.Kinds = b.Bytes+bytes, append(b.Kinds, KindBytes{kind, bytes})
		}
	}
	b.Kinds = first(len(b.Kinds), b.Kinds, func(a, b KindBytes) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Kind, b.Kind))
	})
	return b
}

// Mailbox describes the entries that are queued for one user's devices.
type Mailbox struct {
	User    string `json:"user"`
	Shard   uint32 `json:"shard"`
	Entries int    `json:"entries"`
	Bytes   int64  `json:"bytes"`
}

// LargestMailboxes returns the n largest mailboxes, at most one per user. It reorders the list.
func LargestMailboxes(list []Mailbox, n int) []Mailbox {
	slices.SortFunc(list, func(a, b Mailbox) int { return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(b.Bytes, a.Bytes)) })
	list = slices.CompactFunc(list, func(a, b Mailbox) bool { return a.User == b.User })
	return first(n, list, func(a, b Mailbox) int { return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.User, b.User)) })
}

// Add merges another node's part of the response into u.
func (u *Usage) Add(node uint16, part Usage) {
	for _, n := range part.Nodes {
		n.Node = node
		u.Nodes = append(u.Nodes, n)
	}
	u.Mailboxes = LargestMailboxes(append(u.Mailboxes, part.Mailboxes...), limits.UsageMailboxes)
	u.Partial = u.Partial || part.Partial
}
