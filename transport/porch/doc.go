// Package porch is where connections wait until they are worth a goroutine.
//
// The kernel's queue of a listener is first come, first served, and a node that takes
// connections at a pace would have everybody wait behind whoever fills it. So all are
// accepted at once, as bare descriptors, and nothing is read of them:
//
//	accepted → mute ──a whole request head, or TLS record──→ in line ──its turn──→ handed on
//	             │                                             │
//	             └────────────────→ closed ←───────────────────┘ it ends, is here for too long, or has to make room
//
// Who is mute takes no turn. There is one line for each network, and lines take turns; the
// first of a network that has no line may go ahead. So a flood keeps waiting only those of
// its own networks, unless it has ever new ones, or there is room for less than a flood.
//
// The waiting is done by whoever calls Accept: there is no goroutine.
package porch
