// Package ws implements WebSocket (RFC 6455) for a server without a goroutine per
// connection: the opening handshake on a hijacked net/http connection, and an
// incremental parser.
//
// Only [Upgrade] does I/O. A [Parser] holds no pointer, so a million of them fit
// in a slab that the garbage collector does not scan. A partial message is kept in
// an [Assembly], which the caller lends to the parser and may take back when
// [Parser.Idle] is true.
//
//	header ----> payload ----> header ...      a frame
//	   |            |
//	   |            +--> Message, Ping, Pong   the last frame of a message
//	   |            +--> Close                 then dead
//	   +------------+--> Fault                 then dead
//
// A message that arrives as one complete frame is unmasked in place and not copied.
// Everything else is copied into the assembly as it arrives. Text is checked at once,
// so invalid UTF-8 is refused at its first wrong byte.
//
// There are no extensions: permessage-deflate costs about a megabyte for each
// connection, and ciphertext does not compress.
package ws
