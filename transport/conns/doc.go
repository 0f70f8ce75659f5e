// Package conns manages a node's WebSocket connections: heartbeats,
// back-pressure, memory limits and closing. Package admission decides which
// connections are accepted, and package ws parses their bytes. The I/O backend is
// the epoll loop of package poll, with or without TLS. Systems without epoll
// have a goroutine for each connection. The caller cannot tell them apart.
//
// A [Conns] belongs to one goroutine, the loop, which calls Poll and Flush in turn
// and receives events through its [Handler]. Other goroutines may use Gate and
// call Post, Upgrade, Echo, StopAccepting and Len.
//
// A connection is in one of these states:
//
//	free --Opened--> open ----Close, fault, peer's close frame, silence----> closing
//	                  |                                                        |
//	                  |  lost                  close frames sent and received  |
//	                  v                                                        v
//	                 free <----------lost, or lingered too long---------- draining
//
// Once a connection leaves open, the handler gets no event for it but Closed. That
// call comes at the end of a Poll, never from inside a call that the handler made.
// Within Config.Linger the connection then flushes its output, exchanges close
// frames, half-closes and reads to the end, so that no TCP reset overtakes the
// close code.
//
// Partial messages and unsent output are also bounded for all connections
// together; see memory.go.
//
// Reading stops during a Pause and while more than Config.PendingHigh bytes wait
// to be written. That time does not count as silence, and neither does the loop's own lateness; see silence.go.
package conns
