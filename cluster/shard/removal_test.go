package shard

import "testing"

// All nodes lose power right after a replica is removed, and one also loses its disk. The others
// are a majority of the new configuration, and know it.
func TestPowerCutAfterARemoval(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c", "d")
	n.write("a=1")
	id := n.grow("b")
	n.grow("c")
	n.grow("d")
	must(n.at("a").Remove(id))
	n.until("b has left", func() bool { return n.at("b") == nil })
	for _, name := range []string{"a", "b", "c"} {
		n.crash(name, true)
	}
	n.cut["d"] = true
	n.write("b=2")
	n.want("a", "c")
}
