package session

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func allCloses(t *testing.T, g *Gateway) (all []observe.Connection) {
	var cursor CloseCursor
	for more := true; more; {
		before := len(all)
		if all, more = g.AppendCloses(all, &cursor); len(all)-before > limits.ConnectionStep {
			t.Fatalf("one step has %d closes", len(all)-before)
		}
	}
	return all
}

// An operator sees the same description of a session whether it is awake, hibernated or closed.
// Listing wakes no session.
func TestConnectionIsDescribed(t *testing.T) {
	s, from := newScene(t, nil), netip.MustParseAddr("203.0.113.7")
	s.now = s.now.Add(time.Hour)
	s.g.Opened(7, from, frames.JSON, "")
	want := observe.Connection{Address: from, Transport: "websocket"}
	expect := func(when string, got []observe.Connection) {
		t.Helper()
		if !slices.Equal(got, []observe.Connection{want}) {
			t.Errorf("%s: %+v, want %+v", when, got, want)
		}
	}
	expect("before hello", s.g.AppendConnection(nil, 7))

	name := strings.Repeat("x", limits.Client-1)
	s.write(`{"ref":1,"hello":{"token":"good","client":"` + name + `é and more"}}`)
	s.reply(&nodepb.Attached{Session: 5})
	s.reply(&nodepb.Page{Session: 5, End: true})
	s.now = s.now.Add(90 * time.Second)
	if !s.hibernate() {
		t.Fatal("awake")
	}
	s.pending = 300
	want.User, want.Device, want.Client, want.AgeSeconds, want.UnsentBytes = "alice", 1, name, 90, 300
	expect("hibernated", s.g.AppendConnection(nil, 7))
	if len(s.g.table.awake) != 0 {
		t.Error("the listing woke the session")
	}
	s.g.table.find(7)
	expect("awake", s.g.AppendConnection(nil, 7))

	s.g.NoteClose(7, 4001, "slow consumer")
	s.g.Closed(7)
	want.UnsentBytes, want.ClosedAt, want.Code, want.Reason = 0, s.now.UTC(), 4001, "slow consumer"
	expect("closed", allCloses(t, s.g))
	if left := len(s.g.AppendConnection(nil, 7)) + len(s.g.table.clients.numbers); left != 0 {
		t.Error("the connection or its client's name is left")
	}
}

// Clients choose their names, so the table is bounded, and an unused name frees its slot.
func TestClientNamesAreBounded(t *testing.T) {
	names := clientNames{numbers: map[string]uint32{}}
	peers := make([]peer, limits.ClientNames+10)
	for i := range peers {
		names.set(&peers[i], fmt.Sprint("client/", i))
	}
	var known, late peer
	names.set(&known, "client/0")
	names.set(&late, "late")
	if got := names.name(known.client) + " " + names.name(late.client); got != "client/0 (other)" || names.entries.Len() != limits.ClientNames+1 {
		t.Errorf("a full table of %d gives %q", names.entries.Len(), got)
	}

	for i := range peers {
		names.release(&peers[i])
	}
	names.set(&late, "late")
	if got := names.name(known.client) + " " + names.name(late.client); got != "client/0 late" || names.entries.Len() != 2 {
		t.Errorf("a table of %d gives %q", names.entries.Len(), got)
	}
}

// Unauthenticated clients and routine disconnects cause most closes. Their entries in the close log must not overwrite
// the rare entry that explains a user's complaint.
func TestRareClosesOutlastFloods(t *testing.T) {
	g := newScene(t, nil).g
	g.recordClose(observe.Connection{User: "alice"}, 4001, "slow consumer")
	for i := range uint32(limits.RecentCloses + 5) {
		g.recordClose(observe.Connection{Device: i}, CloseUnauthenticated, strings.Repeat("x", 1000))
		g.recordClose(observe.Connection{User: "bob", Device: i}, 1006, "lost")
	}

	all := allCloses(t, g)
	isAlices := func(c observe.Connection) bool { return c.User == "alice" }
	if len(all) != 2*limits.RecentCloses+1 || !slices.ContainsFunc(all, isAlices) {
		t.Errorf("%d closes; with Alice's: %v", len(all), slices.ContainsFunc(all, isAlices))
	}
	for _, c := range slices.DeleteFunc(all, isAlices) {
		if c.Device < 5 || len(c.Reason) > limits.CloseReason {
			t.Fatalf("kept %+v", c)
		}
	}
}

// Every idle session stores a peer, so the struct's size adds to the memory per connection.
func TestPeerIsSmallAndHasNoPointer(t *testing.T) {
	p := reflect.TypeFor[peer]()
	if p.Size() > 32 {
		t.Errorf("%d bytes", p.Size())
	}
	for f := range p.Fields() {
		if f.Type != reflect.TypeFor[[16]byte]() && f.Type.Kind() != reflect.Uint32 {
			t.Errorf("%s is a %v", f.Name, f.Type)
		}
	}
}

// BenchmarkListing measures how long each step of listing the connections blocks an event loop that has a million
// sessions.
func BenchmarkListing(b *testing.B) {
	const sessions = 1_000_000
	g := attachMany(b, sessions)
	batch := make([]observe.Connection, 0, limits.ConnectionStep)
	var steps []time.Duration
	for b.Loop() {
		for first := uint64(1); first <= sessions; first += limits.ConnectionStep {
			begin := time.Now()
			batch = batch[:0]
			for i := range uint64(limits.ConnectionStep) {
				batch = g.AppendConnection(batch, first+i)
			}
			steps = append(steps, time.Since(begin))
		}
	}
	slices.Sort(steps)
	for unit, at := range map[string]int{"ms/median-step": len(steps) / 2, "ms/p99-step": len(steps) * 99 / 100, "ms/longest-step": len(steps) - 1} {
		b.ReportMetric(steps[at].Seconds()*1000, unit)
	}
}
