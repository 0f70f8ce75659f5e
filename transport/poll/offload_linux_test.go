package poll

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// farEnd is the peer of a connection, with the bytes that it still expects.
type farEnd struct {
	id   ID
	fd   int
	owed []byte
}

func (e *farEnd) listen(t *testing.T) {
	t.Helper()
	for b := make([]byte, 16<<10); ; {
		n, _ := unix.Read(e.fd, b)
		if n <= 0 {
			return
		}
		var ok bool
		if e.owed, ok = bytes.CutPrefix(e.owed, b[:n]); !ok {
			t.Fatalf("%v received bytes out of order", e.id)
		}
	}
}

// Each peer receives its bytes once and in order, while sockets fill up and the slots,
// descriptors and buffers of closed connections are reused.
func TestOffloadedWritesArrive(t *testing.T) {
	random := rand.New(rand.NewPCG(seedtest.Seed(t), 0))
	l, _ := newLoop(t, Config{Helped: several})
	open := func() *farEnd {
		id, fd := pair(t, l)
		if err := unix.SetsockoptInt(int(l.conns.get(id).fd), unix.SOL_SOCKET, unix.SO_SNDBUF, 4<<10); err != nil {
			t.Fatal(err)
		}
		return &farEnd{id: id, fd: fd}
	}
	ends := make([]*farEnd, 4*several)
	for i := range ends {
		ends[i] = open()
	}
	for range 500 {
		for range random.IntN(2 * len(ends)) {
			e, b := ends[random.IntN(len(ends))], bytes.Repeat([]byte{byte(random.Uint32())}, 1<<random.IntN(14))
			l.Write(e.id, nil, b)
			e.owed = append(e.owed, b...)
		}
		l.Flush()
		if i := random.IntN(2 * len(ends)); i < len(ends) {
			l.Close(ends[i].id)
			ends[i] = open()
		}
		for range several {
			ends[random.IntN(len(ends))].listen(t)
		}
		wait(t, l)
	}
	for _, e := range ends {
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

// An otherwise idle loop is woken to notify the handler.
func TestWriterWakesTheLoop(t *testing.T) {
	l, w := newLoop(t, Config{Helped: 1})
	id, fd := pair(t, l)
	e := farEnd{id, fd, []byte("hello")}
	l.Write(id, nil, e.owed)
	l.Flush()
	const testTimeout = 20 * time.Second
	for begin := time.Now(); len(e.owed) > 0; e.listen(t) {
		if err := l.Wait(testTimeout); err != nil || time.Since(begin) >= testTimeout {
			t.Fatal("the loop was not woken:", err)
		}
	}
	if l.Flush(); len(w.left) != 1 || l.Pending(id) != 0 {
		t.Errorf("reported %v", w.left)
	}
}

// Only completing a batch takes it back from the writer. If an empty one were handed
// over, the writer could read the next batch while the loop is still building it.
func TestEmptyBatchIsNotOffloaded(t *testing.T) {
	l, _ := newLoop(t, Config{Helped: several})
	for range several {
		id, _ := pair(t, l)
		l.Write(id, nil, make([]byte, batchWriteMax+1))
	}
	l.Flush()
	if l.batch.writer.allowed {
		t.Error("the writer may access the batch")
	}
}
