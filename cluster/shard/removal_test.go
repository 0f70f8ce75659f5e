package shard

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// All nodes lose power right after a replica is removed, and one also loses its disk. The others
// are a majority of the new configuration, and know it.
func TestPowerCutAfterARemoval(t *testing.T) {
	for _, demotedFirst := range []bool{true, false} {
		n := on(t, "abcd")
		if id := n.at("b").Replica(); demotedFirst {
			n.remove(id)
		} else { // remove the voter without demoting it first, as release 0.8 does
			must(n.at("a").change(&raftpb.ConfChange{Type: raftpb.ConfChangeRemoveNode.Enum(), NodeId: &id}))
		}
		n.until("b has left", func() bool { return n.at("b") == nil })
		for _, name := range []string{"a", "b", "c"} {
			n.crash(name, true)
		}
		n.cut["d"] = true
		n.write("b=2")
		n.want("a", "c")
	}
}
