package adminkey

import (
	"crypto/rand"
	"net"
	"net/netip"
	"path/filepath"
	"strings"

	"github.com/rookery-im/rookery/internal/atomicfile"
)

// A node without admin-token-file generates a local token for callers that it cannot identify. The token begins with
// the node's admin address, so that a CLI command never sends the token to another address. The node generates a new
// token at each start, because another user may have listened on the address while the node was stopped, and so
// captured the old token.

// LocalFile returns the file of the local token in a data directory.
func LocalFile(data string) string { return filepath.Join(data, "local-admin-token") }

// NewLocalToken returns a random token for an admin address.
func NewLocalToken(address string) string { return localPrefix(address) + rand.Text() }

// WriteLocalToken stores a token in a data directory, where only this process's user can read it.
func WriteLocalToken(data, token string) error {
	return atomicfile.Write(LocalFile(data), []byte(token+"\n"))
}

// LocalToken returns the token that a data directory has for an admin address, or "".
func LocalToken(data, address string) string {
	token, err := ReadToken(LocalFile(data))
	if err != nil || !strings.HasPrefix(token, localPrefix(address)) {
		return "" // if the node wants a token, its refusal names the file
	}
	return token
}

// localPrefix takes a wildcard for 127.0.0.1, where a command on the same machine calls such a node.
func localPrefix(address string) string {
	host, port, _ := net.SplitHostPort(address) // no token begins with the empty address
	if ip, _ := netip.ParseAddr(host); host == "" || ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port) + "/"
}
