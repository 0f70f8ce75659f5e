package admission

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// With the PROXY protocol, a proxy sends the client's address in one header before any other
// data. Versions 1 and 2: https://www.haproxy.org/download/3.0/doc/proxy-protocol.txt
const (
	proxyTextMax   = 107 // bytes of a version 1 header, its end included
	proxyBinaryMax = 536 // bytes accepted after the fixed part of version 2
	proxyTimeout   = 5 * time.Second
)

var proxySignature = []byte("\r\n\r\n\x00\r\nQUIT\n")

var errProxy = errors.New("invalid PROXY protocol header")

// proxied is a connection from a proxy. The first call of RemoteAddr or Read consumes exactly
// the header, so that nothing is buffered and the descriptor can be detached.
type proxied struct {
	net.Conn
	once   sync.Once
	remote net.Addr // from the header
	err    error
}

// fromProxy wraps a connection where it comes from a configured network.
func fromProxy(conn net.Conn, networks []netip.Prefix) net.Conn {
	if len(networks) > 0 && isProxy(parseAddr(conn.RemoteAddr().String()).Addr(), networks) {
		return &proxied{Conn: conn}
	}
	return conn
}

func isProxy(addr netip.Addr, networks []netip.Prefix) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(addr.Unmap().WithZone("")) })
}

// clientOf implements queueConfig.client. An invalid header is left for Read to report.
func (g *Gate) clientOf(peer netip.Addr, received []byte) (netip.Addr, []byte) {
	if !isProxy(peer, g.cfg.Proxies) {
		return g.forwardedInHead(peer, received), received
	}
	r := bytes.NewReader(received)
	addr, err := readProxy(r)
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return peer, nil
	case err != nil:
		return peer, received
	}
	received = received[len(received)-r.Len():]
	return g.forwardedInHead(cmp.Or(addr.Addr(), peer), received), received
}

func (p *proxied) header() {
	p.once.Do(func() {
		p.remote = p.Conn.RemoteAddr()
		if p.err = p.SetReadDeadline(time.Now().Add(proxyTimeout)); p.err != nil {
			return
		}
		addr, err := readProxy(p.Conn)
		if err == nil {
			err = p.SetReadDeadline(time.Time{})
		}
		if p.err = err; err == nil && addr.IsValid() {
			p.remote = net.TCPAddrFromAddrPort(addr)
		}
	})
}

// RemoteAddr returns the client's address.
func (p *proxied) RemoteAddr() net.Addr {
	p.header()
	return p.remote
}

// Read reads what follows the header.
func (p *proxied) Read(b []byte) (int, error) {
	if p.header(); p.err != nil {
		return 0, p.err
	}
	return p.Conn.Read(b)
}

// SyscallConn is the socket's own.
func (p *proxied) SyscallConn() (syscall.RawConn, error) {
	sc, ok := p.Conn.(syscall.Conn)
	if !ok {
		return nil, fmt.Errorf("admission: %T has no descriptor", p.Conn)
	}
	return sc.SyscallConn()
}

// NetConn is the connection beneath.
func (p *proxied) NetConn() net.Conn { return p.Conn }

// CloseWrite ends our half of the stream.
func (p *proxied) CloseWrite() error {
	if half, ok := p.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return p.Close()
}

// readProxy reads a header and not a byte more. The address is zero for the proxy's own
// connections and for clients without an IP address.
func readProxy(r io.Reader) (netip.AddrPort, error) {
	// The shortest header of version 1 is longer than version 2's signature.
	head := make([]byte, len(proxySignature), proxyTextMax)
	if _, err := io.ReadFull(r, head); err != nil {
		return netip.AddrPort{}, fmt.Errorf("%w: %w", errProxy, err)
	}
	if bytes.Equal(head, proxySignature) {
		return readProxyBinary(r)
	}
	if !bytes.HasPrefix(head, []byte("PROXY ")) {
		return netip.AddrPort{}, errProxy
	}
	for !bytes.HasSuffix(head, []byte("\r\n")) {
		if len(head) == proxyTextMax {
			return netip.AddrPort{}, errProxy
		}
		head = head[:len(head)+1]
		if _, err := io.ReadFull(r, head[len(head)-1:]); err != nil {
			return netip.AddrPort{}, fmt.Errorf("%w: %w", errProxy, err)
		}
	}
	return parseProxyText(string(head[:len(head)-2]))
}

// parseProxyText takes "PROXY TCP4 from to fromPort toPort".
func parseProxyText(line string) (netip.AddrPort, error) {
	f := strings.Split(line, " ")
	if len(f) >= 2 && f[1] == "UNKNOWN" {
		return netip.AddrPort{}, nil
	}
	if len(f) != 6 || f[1] != "TCP4" && f[1] != "TCP6" {
		return netip.AddrPort{}, errProxy
	}
	addr, err := netip.ParseAddrPort(net.JoinHostPort(f[2], f[4]))
	if err != nil || addr.Addr().Is4() != (f[1] == "TCP4") || addr.Addr().Zone() != "" {
		return netip.AddrPort{}, errProxy
	}
	return netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()), nil
}

func readProxyBinary(r io.Reader) (netip.AddrPort, error) {
	var fixed [4]byte // version and command, family, length
	if _, err := io.ReadFull(r, fixed[:]); err != nil {
		return netip.AddrPort{}, fmt.Errorf("%w: %w", errProxy, err)
	}
	length := int(binary.BigEndian.Uint16(fixed[2:]))
	if fixed[0]>>4 != 2 || fixed[0]&0xf > 1 || length > proxyBinaryMax {
		return netip.AddrPort{}, errProxy
	}
	body := make([]byte, length)
	if _, err := io.ReadFull(r, body); err != nil {
		return netip.AddrPort{}, fmt.Errorf("%w: %w", errProxy, err)
	}
	if fixed[0]&0xf == 0 { // LOCAL: a health check
		return netip.AddrPort{}, nil
	}
	var size int
	switch fixed[1] {
	case 0x11:
		size = net.IPv4len
	case 0x21:
		size = net.IPv6len
	default:
		return netip.AddrPort{}, nil
	}
	if length < 2*size+4 {
		return netip.AddrPort{}, errProxy
	}
	addr, _ := netip.AddrFromSlice(body[:size])
	return netip.AddrPortFrom(addr.Unmap(), binary.BigEndian.Uint16(body[2*size:])), nil
}
