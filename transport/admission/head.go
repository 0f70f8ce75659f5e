package admission

import (
	"bytes"
	"encoding/binary"
)

// A TLS record starts with type, version and length (RFC 8446, 5.1).
const (
	tlsHandshake = 22
	tlsHeader    = 5
)

func startsTLS(received []byte) bool { return len(received) > 0 && received[0] == tlsHandshake }

// headComplete reports whether a server can answer the first bytes of a connection: they hold
// a request head (RFC 9112, 2.1 and 2.2), a line that is not HTTP, or a TLS record.
func headComplete(received []byte) bool {
	if startsTLS(received) {
		return len(received) >= tlsHeader && len(received)-tlsHeader >= int(binary.BigEndian.Uint16(received[3:]))
	}
	subnet, _, ended := bytes.Cut(received, []byte("\n"))
	return ended && (!bytes.Contains(subnet, []byte(" HTTP/")) || bytes.Contains(received, []byte("\n\r\n")) || bytes.Contains(received, []byte("\n\n")))
}
