package main

import "fmt"

// protocol is the client side of one peer's protocol. The fleet's goroutine owns its state.
type protocol interface {
	// answers returns how a sender learns that a message was accepted.
	answers() answers
	// hello starts the handshake on a connection that is still being established.
	hello(f *fleet, i int)
	// consume handles the complete packets at the start of b, and returns their length.
	consume(f *fleet, i int, b []byte) (int, error)
	// send writes one message of the chat of user i to its recipient.
	send(f *fleet, i int, number uint64)
	// round is called at the end of a loop iteration for a connection that was marked dirty.
	round(f *fleet, i int)
	// forget drops the state of a closed connection.
	forget(i int)
}

// handshakeStep is a connection's progress through its handshake. Each protocol defines its own.
type handshakeStep uint8

// live is the last step of every protocol: the connection carries messages.
const live handshakeStep = 255

// user is the name of a user at every peer.
func user(i int) string { return fmt.Sprintf("u%d", i) }
