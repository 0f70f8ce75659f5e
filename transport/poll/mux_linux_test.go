package poll

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// muxPair is two loops joined by a mux.
type muxPair struct {
	t           *testing.T
	near, far   *Loop
	nearW, farW *recorder
	opened      []ID // at the far end
}

func newMuxPair(t *testing.T) *muxPair {
	t.Helper()
	p := &muxPair{t: t}
	p.near, p.nearW = newLoop(t, Config{})
	p.far, p.farW = newLoop(t, Config{})
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	opened := func(id ID) { p.opened = append(p.opened, id) }
	if err := errors.Join(p.near.AttachMux(fds[0], nil), p.far.AttachMux(fds[1], opened)); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *muxPair) open() ID {
	p.t.Helper()
	id, err := p.near.OpenVirtual()
	if err != nil {
		p.t.Fatal(err)
	}
	return id
}

// round has both ends read and write once.
func (p *muxPair) round() {
	p.t.Helper()
	for _, l := range []*Loop{p.near, p.far} {
		l.Flush()
		wait(p.t, l)
		l.Flush()
	}
}

// A virtual connection behaves like a real one: bytes arrive in order both ways, also when the
// mux is full or the connection is paused, and ends are reported.
func TestMux(t *testing.T) {
	p := newMuxPair(t)
	rng := rand.New(rand.NewPCG(1, 2))
	const streams = 50
	p.farW.onData = func(id ID) {
		p.far.Write(id, nil, []byte(p.farW.got[id])) // back
		p.farW.got[id] = ""
		if rng.IntN(10) == 0 {
			p.far.Pause(id)
		}
	}
	var ids []ID
	said := map[ID]*bytes.Buffer{}
	for i := range streams {
		id := p.open()
		ids = append(ids, id)
		said[id] = &bytes.Buffer{}
		fmt.Fprint(said[id], "stream ", i, ": ")
		p.near.Write(id, []byte("stream "), []byte(fmt.Sprint(i, ": ")))
	}
	for n := range 2000 {
		id := ids[rng.IntN(streams)]
		b := bytes.Repeat([]byte{byte(n)}, 1+rng.IntN(10_000))
		said[id].Write(b)
		p.near.Write(id, nil, b)
		if rng.IntN(20) == 0 {
			p.round()
		}
		if len(p.opened) > 0 {
			p.far.Resume(p.opened[rng.IntN(len(p.opened))])
		}
	}
	back := func() (n int) {
		for id, b := range said {
			if len(p.nearW.got[id]) == b.Len() {
				n++
			}
		}
		return n
	}
	for range 1000 {
		if back() == streams {
			break
		}
		for _, id := range p.opened {
			p.far.Resume(id)
		}
		p.round()
	}
	if p.far.Len() != streams || len(p.opened) != streams {
		t.Fatalf("%d opened, %d open", len(p.opened), p.far.Len())
	}
	for id, b := range said {
		if p.nearW.got[id] != b.String() {
			t.Errorf("%v: %d bytes were sent, %d came back", id, b.Len(), len(p.nearW.got[id]))
		}
	}
	if p.near.Queued() != 0 || p.far.Queued() != 0 {
		t.Errorf("%d and %d bytes wait for ever", p.near.Queued(), p.far.Queued())
	}
}

// A write to a full mux blocks the connection, which continues by itself once there is space.
func TestMuxBackPressure(t *testing.T) {
	p := newMuxPair(t)
	const streams, each = 40, 256 << 10
	for range streams {
		p.near.Write(p.open(), nil, make([]byte, each))
	}
	p.near.Flush()
	if p.near.Queued() < streams*each/2 {
		t.Fatalf("%d bytes wait: the mux has no limit", p.near.Queued())
	}
	for range 10_000 {
		if p.near.Queued() == 0 {
			break
		}
		wait(t, p.near) // no Flush
		wait(t, p.far)
	}
	for range 100 {
		p.round()
	}
	total := 0
	for _, got := range p.farW.got {
		total += len(got)
	}
	if total != streams*each {
		t.Errorf("%d bytes came of %d", total, streams*each)
	}
}

// More reads nothing: the mux gets one share in each Wait.
func TestMuxIsReadOncePerRound(t *testing.T) {
	p := newMuxPair(t)
	p.near.Write(p.open(), nil, []byte("hello"))
	p.near.Flush()
	if more := p.far.More(); !more || len(p.opened) != 0 {
		t.Fatalf("more: %v; opened %v", more, p.opened)
	}
	wait(t, p.far)
	if len(p.opened) != 1 || p.farW.got[p.opened[0]] != "hello" || p.far.More() {
		t.Fatalf("opened %v, got %q, more: %v", p.opened, p.farW.got, p.far.More())
	}
	p.near.Write(p.open(), nil, make([]byte, 3*muxShare))
	p.near.Flush()
	before := p.far.Stats().Read
	if wait(t, p.far); p.far.Stats().Read-before != muxShare || !p.far.More() {
		t.Errorf("a round read %d bytes, want %d and more to come", p.far.Stats().Read-before, muxShare)
	}
}

// A close reaches the other end, a used stream number is ignored, and all connections end with
// the mux.
func TestMuxEnds(t *testing.T) {
	p := newMuxPair(t)
	a, b, c := p.open(), p.open(), p.open()
	for _, id := range []ID{a, b, c} {
		p.near.Write(id, nil, []byte("hello"))
	}
	p.round()
	if len(p.opened) != 3 {
		t.Fatalf("opened %v", p.opened)
	}
	p.far.Write(p.opened[0], nil, []byte("too late"))
	p.near.Close(a)
	p.far.Write(p.opened[1], nil, []byte("last words"))
	p.far.Flush()
	p.far.Shutdown(p.opened[1])
	for range 3 {
		p.round()
	}
	if !errors.Is(p.farW.gone[p.opened[0]], io.EOF) || !errors.Is(p.nearW.gone[b], io.EOF) || p.nearW.got[b] != "last words" || p.nearW.got[a] != "" {
		t.Errorf("far %v, near %v, got %q", p.farW.gone, p.nearW.gone, p.nearW.got)
	}
	p.far.Close(p.opened[0])
	p.near.Close(b)
	p.far.Close(p.opened[1])
	d := p.open() // in a slot that was another's
	p.near.Write(d, nil, []byte("next"))
	for range 3 {
		p.round()
	}
	if len(p.opened) != 4 || p.farW.got[p.opened[3]] != "next" {
		t.Errorf("opened %v, got %q", p.opened, p.farW.got)
	}
	p.far.Pause(p.opened[2])
	p.near.Write(c, nil, []byte(strings.Repeat("x", muxHeld+1)))
	for range 2 * muxHeld / muxShare {
		p.round()
	}
	if !errors.Is(p.farW.gone[p.opened[2]], errMuxHeld) {
		t.Errorf("a paused virtual connection buffers without limit: %v", p.farW.gone)
	}
	if err := unix.Shutdown(p.far.mux.fd, unix.SHUT_WR); err != nil {
		t.Fatal(err)
	}
	p.round()
	if p.nearW.gone[d] == nil {
		t.Errorf("the mux has ended, but %v is open: %v", d, p.nearW.gone)
	}
	if _, err := p.near.OpenVirtual(); err == nil {
		t.Error("a virtual connection was opened on an ended mux")
	}
	if _, err := p.far.OpenVirtual(); err == nil {
		t.Error("both ends may open virtual connections, with the same numbers")
	}
}
