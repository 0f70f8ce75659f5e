package node

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/ws"
)

func TestPressure(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		rounds int           // that are behind
		every  time.Duration // from one to the next
		left   time.Duration // after the last
	}{
		"never behind":                    {0, 0, 0},
		"once":                            {1, 0, pressedFor},
		"now and then adds up to no more": {100, 2 * pressedFor, pressedFor},
		"a few in a row":                  {4, 5 * ms, 4*pressedFor - 15*ms},
		"for a minute, and it ends soon":  {12_000, 5 * ms, pressedMost},
	} {
		t.Run(name, func(t *testing.T) {
			var p pressure
			now := time.Unix(1e9, 0)
			for range c.rounds {
				now = now.Add(c.every)
				p.note(now, true)
			}
			if c.rounds > 0 && !p.lasts(now.Add(time.Minute)) {
				t.Error("a long round is not pressed, though the one before it was behind")
			}
			p.note(now, false)
			if c.left > 0 && !p.lasts(now.Add(c.left-1)) {
				t.Errorf("it is over before %v", c.left)
			}
			if p.lasts(now.Add(c.left)) {
				t.Errorf("it lasts beyond %v", c.left)
			}
		})
	}
}

// The test ends a round in the loop's place, and says when that round began.
func TestLongRoundWithMoreToReadPresses(t *testing.T) {
	for name, c := range map[string]struct {
		took          time.Duration
		more, presses bool
	}{
		"long, and somebody waits":  {time.Minute, true, true},
		"long, and nobody waits":    {time.Minute, false, false},
		"short, and somebody waits": {-time.Minute, true, false}, // however slow the machine is
	} {
		t.Run(name, func(t *testing.T) {
			n := startReady(t, nil)
			anna := newTalker(t, n, "anna")
			n.end()
			t.Cleanup(func() {
				n.endRequests(time.Now())
				if err := n.close(); err != nil {
					t.Error(err)
				}
			})
			if c.more {
				anna.say(`{"ping":{}}`)
				for until := time.Now().Add(time.Minute); !n.conns.More(); {
					if time.Now().After(until) {
						t.Fatal("the ping does not come")
					}
				}
			}
			n.pressure, n.due.now = pressure{}, time.Now().Add(-c.took)
			n.finish()
			if got := n.pressed(); got != c.presses {
				t.Errorf("pressed: %v, not %v", got, c.presses)
			}
		})
	}
}

// Under pressure an ack waits its time, and then the receipt; both come though nothing else does.
// A slow machine makes them later only, so that no more than a least time is asked for.
func TestPressedNodeLetsAcksAndReceiptsWait(t *testing.T) {
	n := startReady(t, nil)
	t.Cleanup(func() {
		if err := n.Drain(); err != nil {
			t.Error(err)
		}
	})
	anna, bert := newTalker(t, n, "anna"), newTalker(t, n, "bert")
	anna.say(`{"send":{"id":%q,"to":{"user":"bert"},"payload":"aGk="}}`, messageID(1))
	bert.await(`"deliver"`)

	began, pressed := time.Now(), make(chan struct{})
	if !n.conns.Post(func() { n.pressure.until = began.Add(time.Hour); close(pressed) }) {
		t.Fatal("the loop takes nothing")
	}
	<-pressed
	bert.say(`{"ack":{"seq":"1"}}`)
	anna.await(`"deliveredUpTo":"1"`)
	// A round that is behind cuts the hour down to pressedMost; clocks count milliseconds.
	if took, least := time.Since(began), min(limits.AckBacklog+limits.ReceiptDelay, pressedMost)-5*time.Millisecond; took < least {
		t.Errorf("the receipt came after %v, before %v", took, least)
	}
}

// talker is the one device of a new user, connected.
type talker struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
}

func newTalker(t *testing.T, n *Node, user string) talker {
	t.Helper()
	_, answer := post(t, "http://"+n.AdminAddr()+"/v1/users:bulk", "", fmt.Sprintf(`{"users":[{"user":%q}]}`, user))
	var made struct{ Users []bulkMade }
	if err := json.Unmarshal(answer, &made); err != nil || len(made.Users) != 1 || len(made.Users[0].Devices) != 1 {
		t.Fatalf("%s: %v", answer, err)
	}
	k := talker{t: t}
	k.conn, k.in = upgrade(t, n, conns.Path)
	t.Cleanup(func() { _ = k.conn.Close() })
	if err := k.conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	k.say(`{"hello":{"token":%q}}`, made.Users[0].Devices[0].Token)
	k.await(`"drained"`)
	return k
}

func (k talker) say(format string, args ...any) {
	k.t.Helper()
	if _, err := k.conn.Write(ws.AppendMasked(nil, ws.Text, fmt.Appendf(nil, format, args...), [4]byte{1})); err != nil {
		k.t.Fatal(err)
	}
}

// await reads until the text has come.
func (k talker) await(text string) {
	k.t.Helper()
	var heard strings.Builder
	for !strings.Contains(heard.String(), text) {
		if _, err := io.CopyN(&heard, k.in, 1); err != nil {
			k.t.Fatalf("no %s in %q: %v", text, heard.String(), err)
		}
	}
}
