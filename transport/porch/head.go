package porch

import (
	"bytes"
	"encoding/binary"
)

// A record of TLS: type, version, length (RFC 8446, 5.1).
const (
	tlsHandshake = 22
	tlsHeader    = 5
)

// answerable says whether a server has something to say to these first bytes of a connection:
// the head of a request (RFC 9112, 2.1 and 2.2), a line that begins none, or a record of TLS.
func answerable(said []byte) bool {
	if len(said) > 0 && said[0] == tlsHandshake {
		return len(said) >= tlsHeader && len(said)-tlsHeader >= int(binary.BigEndian.Uint16(said[3:]))
	}
	line, _, ended := bytes.Cut(said, []byte("\n"))
	return ended && (!bytes.Contains(line, []byte(" HTTP/")) || bytes.Contains(said, []byte("\n\r\n")) || bytes.Contains(said, []byte("\n\n")))
}
