package conns

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/transport/ws"
)

// A tab sends a ping frame at every heartbeat. In five idle minutes, those 10 and their answers are all its frames.
func TestClientThatPingsGetsNoPings(t *testing.T) {
	const heartbeat = 30 * time.Second
	n := start(t, Config{Heartbeat: heartbeat}, &recorder{})
	c, id := n.open()
	n.on(func() { n.conns.Authenticated(id) })
	for range 10 {
		n.pass(heartbeat / 2)
		c.send("ping")
		n.next("message")
		n.on(func() {
			n.conns.PostponePing(id)
			n.conns.Ping(id, []byte("mark"))
		})
		c.expect(ws.Ping, "mark")           // no ping of the heartbeat is ahead of it
		n.pass(heartbeat/2 + 2*time.Second) // a browser's timers are late in the background
	}

	// Once the client is silent, it is pinged before the Go SDK would miss that, and closed as ever.
	n.pass(heartbeat*3/4 - 3*time.Second)
	c.expect(ws.Ping, "")
	n.silent()
	n.pass(heartbeat*3/4 + time.Second)
	if got := n.next("closed"); got.code != ws.CloseSilent {
		t.Errorf("%+v", got)
	}
}

// The pings that fell due during a stall go out together, but the next ones are as far apart as before.
func TestStallDoesNotLinePingsUp(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	c := still(t, &recorder{}, func() time.Time { return now })
	const count = 50
	side, pinged := due(t, c, count)
	for i := range uint32(count) {
		side.records.At(i).pinged += tick(i)
	}
	now = now.Add(1900 * time.Millisecond)
	if err := c.Poll(0); err != nil {
		t.Fatal(err)
	}
	next := map[tick]bool{}
	for i := range uint32(count) {
		next[side.records.At(i).pinged] = true
	}
	if pinged() != count || len(next) != count {
		t.Errorf("%d of %d were pinged, and their next pings have %d different times", pinged(), count, len(next))
	}
}
