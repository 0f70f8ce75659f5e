package poll

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// A handshake waits for another one's computation, but never for its peer. Application data
// does not wait at all.
func TestHandshakesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slots := make(HandshakeSlots, 1)
		read := func(kind byte, want time.Duration) *TLSSocket {
			t.Helper()
			s, began := &TLSSocket{Conn: &memoryConn{in: []byte{kind, 3, 3, 0, 1, 0}}, Handshakes: slots}, time.Now()
			if _, err := io.ReadFull(s, make([]byte, 6)); err != nil || time.Since(began) != want {
				t.Fatalf("waited %v, want %v: %v", time.Since(began), want, err)
			}
			return s
		}
		_, _ = read(handshakeRecord, 0).Write(nil)
		_, _ = read(handshakeRecord, 0).Read(nil)
		read(handshakeRecord, 0)
		read(handshakeRecord+1, 0)
		read(handshakeRecord, slotMax)
		slots.Wait()
	})
}
