package porch

import (
	"net/netip"
	"time"
)

// Turn is what somebody asks to be let in by.
type Turn uint8

const (
	// InTurn is asked first.
	InTurn Turn = iota
	// Ahead is asked next, for the first of a network that had no line.
	Ahead
)

// Config of a porch; everything is needed. Its functions are called within Accept.
type Config struct {
	// Room is how many may wait here now, one at least. Beyond that they wait in the kernel.
	Room func() int
	// Patience is for how long a connection may be mute; it may be here for twice that.
	Patience time.Duration
	// Grace is for how long nobody has to make room. After it the mute do, or those
	// of the longest line where thousands wait.
	Grace time.Duration
	// Admit says whether one more may come in now, and then one does.
	Admit func(Turn) bool
	// Client says on whose behalf a peer connects, given what it has said so far, and which
	// part of that is the client's; nothing where that is not known yet.
	Client func(peer netip.Addr, said []byte) (netip.Addr, []byte)
	// Dismissed hears of each that was here for too long, or had to make room.
	Dismissed func()
	// Clock tells the time.
	Clock func() time.Time
}
