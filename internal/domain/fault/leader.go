package fault

import (
	"errors"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// ErrLeaderChanged is LeaderChanged for an input that was refused before it left the node.
var ErrLeaderChanged = errors.New("the shard is changing leader")

// LeaderChanged returns the fault with ReasonLeaderChanged. A gateway repeats such a request for a
// while before a client sees the fault.
func LeaderChanged() *nodepb.Fault {
	return New(Unavailable, ReasonLeaderChanged, "the shard has moved; try again")
}
