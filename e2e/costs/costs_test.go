package costs

import (
	"runtime"
	"testing"
	"time"
)

// cost is the work of one delivery of 100 bytes, with its acks, receipts and half a read.
type cost struct {
	allocations, bytes float64
	mutations          float64
	rows               float64 // that reach Badger, tombstones included
	logBytes           float64
}

// recorded are the costs as they were last counted. Lower a figure when a change has lowered it.
var recorded = map[string]cost{
	"resident/direct":   {27.8, 5180, 6.50, 5.94, 734},
	"resident/groups8":  {43.5, 5670, 6.68, 5.89, 752},
	"resident/groups40": {30.2, 3851, 4.39, 3.81, 506},
	"waking/direct":     {93.5, 14344, 6.50, 9.78, 732},
	"waking/groups8":    {118.9, 14556, 9.14, 9.17, 848},
	"waking/groups40":   {86.0, 10886, 5.94, 5.77, 568},
}

// population has the node's timers. Each user gets a message every five seconds.
type population struct {
	name                            string
	hibernateAfter, checkpointEvery time.Duration
}

func TestCostOfADelivery(t *testing.T) {
	for _, p := range []population{{"resident", time.Minute, time.Minute}, {"waking", time.Second, 2 * time.Second}} {
		t.Run(p.name, func(t *testing.T) {
			w := newTown(t, p.hibernateAfter)
			for _, kind := range []struct {
				name  string
				chats []chat
			}{{"direct", w.directChats()}, {"groups8", w.groupChats(8)}, {"groups40", w.groupChats(40)}} {
				w.pass(kind.chats, p) // a chat's first messages write more
				w.pass(kind.chats, p)
				compare(t, p.name+"/"+kind.name, w.pass(kind.chats, p))
			}
		})
	}
}

func compare(t *testing.T, name string, got cost) {
	t.Helper()
	t.Logf("%q: {%.1f, %.0f, %.2f, %.2f, %.0f},", name, got.allocations, got.bytes, got.mutations, got.rows, got.logBytes)
	was := recorded[name]
	for _, count := range []struct {
		what     string
		got, was float64
	}{
		{"allocations", got.allocations, was.allocations}, {"bytes allocated", got.bytes, was.bytes},
		{"mutations", got.mutations, was.mutations}, {"rows written", got.rows, was.rows}, {"log bytes", got.logBytes, was.logBytes},
	} {
		if count.got > 1.05*count.was {
			t.Errorf("%s: a delivery takes %.2f %s, over 5%% more than the recorded %.2f. Keep the new work off the message path "+
				"(the package comment says how to find it), or raise the figure in recorded and say why in the commit",
				name, count.got, count.what, count.was)
		}
	}
}

// pass sends one message in each chat, evenly over five seconds, and waits for all that follows from them.
func (w *town) pass(chats []chat, p population) cost {
	const sending, settling = int(5 * time.Second / tick), int(5 * time.Second / tick)
	n := w.node
	n.mutations, n.logBytes, w.delivered, w.receipts = 0, 0, 0, 0

	var c cost
	heap, next := startCounting(), 0
	for i := 1; i <= sending+settling; i++ {
		for ; next < len(chats) && next*sending < i*len(chats); next++ {
			w.send(&chats[next])
		}
		w.tick()

		if i%int(p.checkpointEvery/tick) == 0 || i == sending+settling {
			heap.addTo(&c) // Badger's own allocations depend on timing
			c.rows += float64(n.checkpoint())
			heap = startCounting()
		}
	}

	deliveries := len(chats) * len(chats[0].recipients)
	if w.delivered != deliveries || w.receipts < len(chats) {
		n.t.Fatalf("%d messages made %d deliveries of %d, and %d receipts", len(chats), w.delivered, deliveries, w.receipts)
	}
	each := func(sum float64) float64 { return sum / float64(deliveries) }
	return cost{each(c.allocations), each(c.bytes), each(float64(n.mutations)), each(c.rows), each(float64(n.logBytes))}
}

// heapCount is what the process had allocated at one moment.
type heapCount struct{ allocations, bytes uint64 }

func startCounting() heapCount {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return heapCount{stats.Mallocs, stats.TotalAlloc}
}

func (since heapCount) addTo(c *cost) {
	now := startCounting()
	c.allocations += float64(now.allocations - since.allocations)
	c.bytes += float64(now.bytes - since.bytes)
}
