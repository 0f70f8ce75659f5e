package observer

import (
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/slowsend"
)

// A paused node is blamed for the delay. The hook and the shard leader are not blamed when they only waited for that
// node.
func TestPausedNodesAreBlamed(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(1e12 + int64(ms)) }
	stall := func(node uint16, from, to int) slowsend.Wait {
		return slowsend.Wait{Part: slowsend.Queue, Node: node, Began: at(from), Ended: at(to)}
	}
	ledBy2 := func(former uint16, since int, waits ...slowsend.Wait) leg {
		return leg{slowsend.Leg{Shard: 7, Leader: 2, Waits: waits}, route.Succession{Leader: 2, Former: former, At: at(since)}}
	}
	plain := slowsend.Send{Began: at(0), Forwarded: at(0), Ended: at(1000), Outcome: slowsend.Sent}
	hooked, retried, failed := plain, plain, plain
	hooked.Forwarded, hooked.Hook = at(900), 900*time.Millisecond
	retried.Retried = true
	failed.Outcome = slowsend.Unknown
	hookedREST := hooked
	hookedREST.From = "ann"
	steady, paused := ledBy2(3, -5000), []slowsend.Wait{stall(0, 60, 750), stall(0, 50, 740)}

	for name, c := range map[string]struct {
		send  slowsend.Send
		own   []slowsend.Wait
		shard leg
		want  string // cause, hook, queue, peers
	}{
		"the gateway pauses in the hook":  {hooked, paused, steady, "queue 200ms 800ms []"},
		"the same by REST":                {hookedREST, paused, steady, "queue 200ms 800ms []"},
		"a short stall in a slow hook":    {hooked, []slowsend.Wait{stall(0, -500, 200)}, steady, "hook 700ms 300ms []"},
		"the gateway pauses later":        {plain, paused, steady, "queue 0s 1s []"},
		"the leader is replaced":          {retried, nil, ledBy2(3, 900), "queue 0s 1s [3]"},
		"it is replaced after a timeout":  {failed, nil, ledBy2(3, 1500), "queue 0s 1s [3]"},
		"it is replaced after the answer": {retried, nil, ledBy2(3, 1500), "queue 0s 1s []"},
		"a retry outlasts its pause":      {retried, nil, ledBy2(3, -5000, stall(2, 0, 400)), "queue 0s 1s [2]"},
		"a slow link to the leader":       {plain, nil, steady, "queue 0s 1s [2]"},
	} {
		e := explainSend(c.send, c.own, c.shard, c.shard)
		if got := fmt.Sprint(e.Cause, " ", e.Times[slowsend.Hook], e.Times[slowsend.Queue], distinct(e.Peers[:])); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
