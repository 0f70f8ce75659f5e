package peer

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

// A copy gets neither link of a running node, whatever its incarnation, and learns that it is one.
func TestCopyGetsNoLink(t *testing.T) {
	for _, incarnation := range []uint64{4, 5, 6} {
		t.Run(fmt.Sprint(incarnation), func(t *testing.T) {
			t.Parallel()
			a, b := start(t, "a", 5, nil), start(t, "b", 1, nil)
			exchange := func(i int) {
				if a.Send("b", body(i)) != nil || b.Send("a", body(i)) != nil {
					t.Fatal("not sent")
				}
				a.until(func() bool { return len(a.got) == i+1 })
				b.until(func() bool { return len(b.got) == i+1 })
			}
			meet(a, b)
			exchange(0)

			told := make(chan struct{})
			tell := sync.OnceFunc(func() { close(told) })
			meet(b, start(t, "a", incarnation, func(c *Config) { c.Silence, c.OnCopy = minSilence, func(string, bool) { tell() } }))
			select {
			case <-told:
			case <-time.After(20 * time.Second):
				t.Fatal("the copy is not told")
			}
			exchange(1)
		})
	}
}

// Pods swap addresses, so only the node itself counts as its original.
func TestRunsAt(t *testing.T) {
	a := start(t, "a", 1, nil)
	runs := func(cluster, node string) bool { return RunsAt(Config{Cluster: cluster, Node: node}, a.address) }
	if !runs("cluster", "a") || runs("cluster", "b") || runs("other", "a") {
		t.Error("the node is mistaken")
	}
	if a.stop(); runs("cluster", "a") {
		t.Error("a stopped node runs")
	}
}
