package admission

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// period is some seconds in which a loop measures the same.
type period struct {
	seconds   int
	micros    int     // that a heartbeat takes
	due, seen float64 // heartbeats a second; seen is due if it is 0
	behind    bool    // the loop never catches up with its sockets
	full      bool    // at its end; a period that begins and ends with room must have it throughout
}

// A loop is full when heartbeats take most of its time, and for no other reason.
func TestCapacity(t *testing.T) {
	usual := period{seconds: 20, micros: 10, due: 40_000}
	for name, story := range map[string][]period{
		"clients come, and leave": {
			usual, {seconds: 1, micros: 10, due: 59_000}, {seconds: 1, micros: 10, due: 61_000, full: true},
			{seconds: 30, micros: 10, due: 56_000, full: true}, {seconds: 1, micros: 10, due: 54_000},
		},
		"clients count before their first heartbeat": {usual, {seconds: 1, micros: 10, due: 61_000, seen: 40_000, full: true}},
		"the CPU is taken away, and returned":        {usual, {seconds: 8, micros: 30, due: 40_000, full: true}, {seconds: 8, micros: 10, due: 40_000}},
		"a collection of 7 s in every 15": {
			usual, {seconds: 7, micros: 100, due: 40_000, behind: true}, {seconds: 8, micros: 10, due: 40_000},
			{seconds: 7, micros: 100, due: 40_000, behind: true},
		},
		"a burst of sends":                    {usual, {seconds: 9, micros: 12, due: 40_000, behind: true}, usual},
		"other work leaves too little":        {usual, {seconds: 10, micros: 10, due: 40_000, behind: true, full: true}, usual},
		"too many sends from a small crowd":   {{seconds: 60, micros: 20, due: 5000, behind: true}},
		"few clients on a very busy machine":  {{seconds: 60, micros: 5000, due: 999, behind: true}},
		"a crowd joins a node that was quiet": {{seconds: 20, micros: 50, due: 300}, {seconds: 20, micros: 50, due: 30_000, seen: 300}},
		"a slow start":                        {{seconds: 7, micros: 100, due: 40_000}, usual},
	} {
		var c Capacity
		var got Verdict
		for i, p := range story {
			if p.seen == 0 {
				p.seen = p.due
			}
			mustHaveRoom := !got.Full && !p.full
			for second := range p.seconds {
				var behind time.Duration
				if p.behind {
					behind = time.Duration(second+1) * time.Second
				}
				c.Add(HeartbeatSample{Cost: time.Duration(p.micros) * time.Microsecond, PerSecond: p.seen})
				if got = c.Judge(p.due, behind); got.Full && mustHaveRoom {
					t.Errorf("%s: full in second %d of period %d, at a load of %.2f", name, second, i, got.Load)
				}
			}
			if got.Full != p.full {
				t.Errorf("%s: %+v after period %d", name, got, i)
			}
		}
	}
}

// One full loop makes the node refuse WebSockets and count them as shut out. Those inside still get slots for their files.
func TestFullNodeRefusesHandshakes(t *testing.T) {
	g, _ := newGate(100, 100)
	admit := func() *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		if ticket, ok := g.Admit(w, httptest.NewRequest(http.MethodGet, "/handshake", nil)); ok {
			g.Abort(ticket, 0)
		}
		return w
	}

	g.SetVerdict(1, Verdict{Load: 0.7, Full: true})
	g.SetVerdict(0, Verdict{Load: 0.1})
	for range 2 * g.cfg.Handshakes { // a refusal must not count against its address
		if w := admit(); w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "CPU") {
			t.Fatalf("%d %s", w.Code, w.Body)
		}
	}
	if err := g.AcquireSlot(); err != nil || g.Slots() != 1 || !g.ShutOut() || g.Verdict().Load != 0.7 {
		t.Errorf("a slot: %v; %d in use; shut out: %v; %+v", err, g.Slots(), g.ShutOut(), g.Verdict())
	}

	g.SetVerdict(1, Verdict{Load: 0.5})
	if w := admit(); w.Code != http.StatusOK {
		t.Errorf("with room again: %d %s", w.Code, w.Body)
	}
}
