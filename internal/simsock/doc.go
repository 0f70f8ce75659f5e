// Package simsock simulates connected sockets between processes of one machine, so that a
// benchmark can hold more connections than the kernel gives it descriptors. Package poll calls it
// in place of the kernel. It works only on Linux.
//
// A connection begins as a real TCP connection on loopback, from an address that [Reserve] has
// returned. After the TLS and WebSocket handshakes each side closes its real socket, and calls
// [Open] with that address. So a server's accept queue and handshakes stay real.
//
// A simulated socket is a small receive buffer in shared memory, outside every Go heap. It has one
// reader and one writer, and no lock, so a process that is descheduled does not stop the other.
// Unlike the kernel, the package does not close the sockets of a process that dies.
//
// A process has no simulated socket until it calls [Join].
package simsock

// DirVariable is the environment variable that tells a benchmark's node which directory to join.
const DirVariable = "BENCH_SIMULATED_SOCKETS"

// ClientsMax is the maximum number of clients on one network. Each client needs an address in
// 127.128.0.0/9, and the remaining addresses are for clients that reconnect.
const ClientsMax = 8_000_000
