package poll

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// ear is the far end of a connection, with what it has yet to hear.
type ear struct {
	id   ID
	fd   int
	owed []byte
}

func (e *ear) listen(t *testing.T) {
	t.Helper()
	for b := make([]byte, 16<<10); ; {
		n, _ := unix.Read(e.fd, b)
		if n <= 0 {
			return
		}
		var ok bool
		if e.owed, ok = bytes.CutPrefix(e.owed, b[:n]); !ok {
			t.Fatalf("%v heard what was not next", e.id)
		}
	}
}

// Each hears what was written for it, once and in order, while sockets fill up, and
// connections end whose slots, descriptors and buffers others take at once.
func TestHelpedWritesArrive(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	l, _ := newLoop(t, Config{Helped: several})
	open := func() *ear {
		id, fd := pair(t, l)
		if err := unix.SetsockoptInt(int(l.get(id).fd), unix.SOL_SOCKET, unix.SO_SNDBUF, 4<<10); err != nil {
			t.Fatal(err)
		}
		return &ear{id: id, fd: fd}
	}
	ears := make([]*ear, 4*several)
	for i := range ears {
		ears[i] = open()
	}
	for range 500 {
		for range random.IntN(2 * len(ears)) {
			e, b := ears[random.IntN(len(ears))], bytes.Repeat([]byte{byte(random.Uint32())}, 1<<random.IntN(14))
			l.Write(e.id, nil, b)
			e.owed = append(e.owed, b...)
		}
		l.Flush()
		if i := random.IntN(2 * len(ears)); i < len(ears) {
			l.Close(ears[i].id)
			ears[i] = open()
		}
		for range several {
			ears[random.IntN(len(ears))].listen(t)
		}
		wait(t, l)
	}
	for _, e := range ears {
		for rounds := 0; len(e.owed) > 0 || l.Pending(e.id) > 0; rounds++ {
			if rounds > 1000 {
				t.Fatalf("%v misses %d bytes", e.id, len(e.owed))
			}
			wait(t, l)
			l.Flush()
			e.listen(t)
		}
	}
	if l.Queued() != 0 {
		t.Errorf("%d bytes are queued", l.Queued())
	}
}

// A loop that has nothing else to do comes back to tell the handler.
func TestWriterWakesTheLoop(t *testing.T) {
	l, w := newLoop(t, Config{Helped: 1})
	id, fd := pair(t, l)
	e := ear{id, fd, []byte("hello")}
	l.Write(id, nil, e.owed)
	l.Flush()
	const patience = 20 * time.Second
	for begin := time.Now(); len(e.owed) > 0; e.listen(t) {
		if err := l.Wait(patience); err != nil || time.Since(begin) >= patience {
			t.Fatal("nobody woke it:", err)
		}
	}
	if l.Flush(); len(w.left) != 1 || l.Pending(id) != 0 {
		t.Errorf("heard %v", w.left)
	}
}
