// Package hostile holds misbehaving clients, each an [Attack] on a node. Its tests
// check that the node's memory and descriptors stay bounded.
//
// An attacker knows the node's address and the protocol, and has its own accounts
// where it needs them. It connects from 127.x.y.z to loopback addresses only, so
// the node sees one client address or thousands.
//
// A [Pair] is two users who exchange messages during an attack and measure their
// latency.
package hostile
