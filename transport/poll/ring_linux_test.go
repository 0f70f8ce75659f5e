package poll

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// With a ring and without, what comes of a read or a write is the same.
func TestRing(t *testing.T) {
	r, err := newRing()
	if err != nil {
		t.Log("one by one only:", err)
	} else {
		defer func() {
			if err := r.close(); err != nil {
				t.Error(err)
			}
		}()
	}
	socket := func() (ours int32, peer int) {
		fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			for _, fd := range fds {
				_ = unix.Close(fd) // some are closed by then
			}
		})
		return int32(fds[0]), fds[1]
	}
	for name, r := range map[string]*ring{"ring": r, "one by one": nil} {
		t.Run(name, func(t *testing.T) {
			for round := range 3 * together { // the queues go round
				spoke, speaker := socket()
				silent, _ := socket()
				ended, ender := socket()
				say(t, speaker, "hello")
				if err := unix.Shutdown(ender, unix.SHUT_WR); err != nil {
					t.Fatal(err)
				}
				room := make([]byte, 30)
				reads := []call{{fd: spoke, b: room[:3]}, {fd: silent, b: room[10:20]}, {fd: ended, b: room[20:]}, {fd: -1, b: room[:1]}}
				r.receive(reads)
				if c := reads[0]; c.err != nil || string(c.b[:c.n]) != "hel" {
					t.Fatalf("round %d: who spoke: %d, %v", round, c.n, c.err)
				}
				if c := reads[1]; c.err != unix.EAGAIN || c.n != 0 {
					t.Fatalf("round %d: who is silent: %d, %v", round, c.n, c.err)
				}
				if c := reads[2]; c.err != nil || c.n != 0 {
					t.Fatalf("round %d: who has ended: %d, %v", round, c.n, c.err)
				}
				if c := reads[3]; c.err != unix.EBADF || c.n != 0 {
					t.Fatalf("round %d: nobody: %d, %v", round, c.n, c.err)
				}
				if err := unix.Close(ender); err != nil {
					t.Fatal(err)
				}
				much := make([]byte, 4<<20)
				writes := []call{{fd: ended, b: []byte("anybody?")}, {fd: silent, b: much}, {fd: spoke, b: []byte("hello yourself")}}
				r.send(writes)
				if c := writes[0]; c.err != unix.EPIPE || c.n != 0 { // and no signal
					t.Fatalf("round %d: to who has gone: %d, %v", round, c.n, c.err)
				}
				if c := writes[1]; c.err != nil || c.n == 0 || c.n == len(much) {
					t.Fatalf("round %d: too much: %d, %v", round, c.n, c.err)
				}
				if c := writes[2]; c.err != nil || c.n != len(c.b) {
					t.Fatalf("round %d: an answer: %d, %v", round, c.n, c.err)
				}
			}
		})
	}
}

// crowded is a loop with connections that have all said something, and been heard.
func crowded(t *testing.T, n int) (l *Loop, w *witness, ids []ID, peers []int) {
	now := time.Now() // a round that no other process cuts short
	l, w = newLoop(t, Config{Clock: func() time.Time { return now }})
	for range n {
		id, peer := pair(t, l)
		ids, peers = append(ids, id), append(peers, peer)
		say(t, peer, "hello")
	}
	return l, w, ids, peers
}

func TestSeveralInOneCall(t *testing.T) {
	l, w, ids, peers := crowded(t, together)
	if l.Alone() != nil {
		t.Skip(l.Alone())
	}
	wait(t, l)
	for _, id := range ids {
		l.Write(id, nil, []byte("hello"))
	}
	l.Flush()
	if s := l.Stats(); s.Reads != 1 || s.Writes != 1 || s.Written != s.Read || len(w.got) != together {
		t.Errorf("%+v", s)
	}
	for _, peer := range peers {
		var b [10]byte
		if n, err := unix.Read(peer, b[:]); err != nil || string(b[:n]) != "hello" {
			t.Errorf("%q, %v", b[:n], err)
		}
	}
}

// The room that many had who wrote at once goes, and comes again.
func TestTrim(t *testing.T) {
	l, _, ids, peers := crowded(t, together)
	for range 2 {
		for _, id := range ids {
			l.Write(id, nil, []byte("hello"))
		}
		if l.Trim(); len(l.queues) != together || l.Queued() != 5*together {
			t.Fatalf("%d queues with %d bytes", len(l.queues), l.Queued())
		}
		l.Flush()
		if l.Trim(); l.queues != nil || l.spare != nil {
			t.Fatalf("%d queues are kept", len(l.queues))
		}
	}
	for _, peer := range peers {
		var b [20]byte
		if n, err := unix.Read(peer, b[:]); err != nil || string(b[:n]) != "hellohello" {
			t.Errorf("%q, %v", b[:n], err)
		}
	}
}

// Pings to a million are one burst after the other: what they need again and again stays.
func TestTrimKeepsWhatIsNeeded(t *testing.T) {
	l, _, ids, _ := crowded(t, together)
	for _, c := range []struct{ writers, kept int }{
		{together, together}, {together, together}, {together / 2, together}, {together/2 - 1, 0}, {1, 1}, {0, 0},
	} {
		for _, id := range ids[:c.writers] {
			l.Write(id, nil, []byte("hello"))
		}
		l.Flush()
		if l.Trim(); len(l.queues) != c.kept {
			t.Fatalf("%d queues after %d wrote at once, want %d", len(l.queues), c.writers, c.kept)
		}
	}
}

// Who is heard may do anything to those who were read together with it.
func TestReadTogether(t *testing.T) {
	l, w, ids, peers := crowded(t, 4)
	w.onData = func(id ID) {
		if id != ids[0] || w.got[id] != "hello" {
			return
		}
		l.Close(ids[1])
		l.gone(ids[2], l.get(ids[2]), io.ErrUnexpectedEOF)
		l.Pause(ids[3])
	}
	wait(t, l)
	if len(w.got[ids[1]])+len(w.got[ids[2]]) > 0 {
		t.Error("heard of one that is closed, or gone")
	}
	if got := w.got[ids[3]]; got != "hello" {
		t.Errorf("what was read before the pause is %q", got)
	}
	say(t, peers[3], ", are you there")
	wait(t, l)
	if got := w.got[ids[3]]; got != "hello" {
		t.Errorf("read in the pause: %q", got)
	}
	l.Resume(ids[3])
	wait(t, l)
	if got := w.got[ids[3]]; got != "hello, are you there" {
		t.Errorf("read after the pause: %q", got)
	}
}

// So may who hears that it was written.
func TestWrittenTogether(t *testing.T) {
	l, w, ids, peers := crowded(t, 6)
	wait(t, l)
	long := strings.Repeat("x", 3*chunkMax)
	for i, id := range ids {
		if i >= 2 && i <= 4 {
			l.Write(id, nil, []byte(long))
		}
		l.Write(id, nil, []byte("one."))
	}
	w.onWrote = func(id ID, _ int) {
		w.onWrote = nil
		l.Close(ids[1])
		l.Discard(ids[3]) // before its turn, which comes after the first long one
		l.Write(ids[3], nil, []byte("two."))
		l.Discard(ids[4])
		l.Write(ids[5], nil, []byte("two."))
	}
	for range 4 {
		l.Flush()
		wait(t, l)
	}
	for i, want := range []string{"one.", "one.", long + "one.", "two.", "", "one.two."} {
		var got strings.Builder
		for b := make([]byte, len(long)); ; {
			n, err := unix.Read(peers[i], b)
			if n <= 0 {
				if err != nil && !errors.Is(err, unix.EAGAIN) {
					t.Error(err)
				}
				break
			}
			got.Write(b[:n])
			l.Flush()
			wait(t, l)
		}
		if got.String() != want {
			t.Errorf("%d got %d bytes, not %d", i, got.Len(), len(want))
		}
	}
	if l.Queued() != 0 {
		t.Errorf("%d bytes are queued", l.Queued())
	}
}

// overLoopback is both ends of a TCP connection, detached.
func overLoopback(b *testing.B) (one, other int32) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	server, err := listener.Accept()
	if err != nil {
		b.Fatal(err)
	}
	var fds [2]int32
	for i, c := range []net.Conn{client, server} {
		fd, err := Detach(c)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = unix.Close(fd) })
		fds[i] = int32(fd)
	}
	return fds[0], fds[1]
}

// A message written to each of 16 connections on loopback, and read there: what a
// call costs alone, and together with others.
func BenchmarkRing(b *testing.B) {
	r, err := newRing()
	if err != nil {
		b.Skip(err)
	}
	defer func() { _ = r.close() }()
	var writes, reads []call
	for range together {
		one, other := overLoopback(b)
		writes = append(writes, call{fd: one, b: make([]byte, 200)})
		reads = append(reads, call{fd: other, b: make([]byte, aheadBytes)})
	}
	for name, r := range map[string]*ring{"together": r, "alone": nil} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				r.send(writes)
				r.receive(reads)
			}
			if c := reads[together-1]; c.n != 200 {
				b.Fatal(c.n, c.err)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*2*together), "ns/call")
		})
	}
}
