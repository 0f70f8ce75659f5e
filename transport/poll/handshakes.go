package poll

import (
	"runtime"
	"time"
)

// HandshakeSlots is a semaphore for the cryptography of TLS handshakes. Go's scheduler has no
// priorities, so thousands of runnable handshakes would each get as much time as the loop.
//
// A TLSSocket takes a slot when it has read a handshake record, and releases it before its next
// read or write. So no slot is held while waiting for a peer.
type HandshakeSlots chan struct{}

// slotMax ends the slot of a handshake that has failed silently or waits for a certificate.
const slotMax = 20 * time.Millisecond

// NewHandshakeSlots leaves one processor free, if there are several.
func NewHandshakeSlots() HandshakeSlots { return make(HandshakeSlots, max(runtime.GOMAXPROCS(0)-1, 1)) }

// Wait returns when the handshakes that were waiting have had their slot.
func (h HandshakeSlots) Wait() {
	h <- struct{}{}
	h.release()
}

func (h HandshakeSlots) release() { <-h }

func (s *TLSSocket) takeSlot() {
	if s.Handshakes != nil {
		s.Handshakes <- struct{}{}
		s.slot.Store(time.AfterFunc(slotMax, s.Handshakes.release))
	}
}

func (s *TLSSocket) releaseSlot() {
	if timer := s.slot.Swap(nil); timer != nil && timer.Stop() {
		s.Handshakes.release()
	}
}
