package agent

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Addresses are where a node listens for other nodes, and where it finds them.
type Addresses struct {
	// Gossip and Peer are listen addresses. An empty one means a free port on the
	// other's IP address.
	Gossip, Peer string
	// Advertise is the host that other nodes connect to, if it differs from the
	// listen address.
	Advertise string
	// Join lists gossip addresses of members.
	Join []string
}

// Standalone reports whether no address is set.
func (a Addresses) Standalone() bool { return a.Gossip == "" && a.Peer == "" && len(a.Join) == 0 }

// listeners returns both listen addresses.
func (a Addresses) listeners() (gossip, peer string) {
	freePortAt := func(address string) string {
		ip, _ := SplitHost(address)
		return net.JoinHostPort(cmp.Or(ip, "127.0.0.1"), "0")
	}
	gossip = cmp.Or(a.Gossip, freePortAt(a.Peer))
	return gossip, cmp.Or(a.Peer, freePortAt(gossip))
}

// resolve returns both listen addresses and the IP address to advertise.
func (a Addresses) resolve() (gossip, peer, host string, err error) {
	gossip, peer = a.listeners()
	host, _ = SplitHost(gossip)
	if a.Advertise != "" {
		host, err = resolveAdvertised(a.Advertise, host)
	}
	return gossip, peer, host, err
}

// peerHost returns the IP address to advertise for links, given the results of resolve.
func (a Addresses) peerHost(peer, host string) string {
	if a.Advertise == "" {
		host, _ = SplitHost(peer)
	}
	return host
}

// resolveAdvertised returns the IP address to advertise for a node that listens
// on bound.
func resolveAdvertised(advertise, bound string) (string, error) {
	host, _ := SplitHost(advertise)
	if _, err := netip.ParseAddr(host); err == nil {
		return host, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), limits.AnswerTimeout)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return "", fmt.Errorf("advertise: %w", err)
	}
	ip, ok := reachable(ips, bound)
	if !ok {
		return "", fmt.Errorf("advertise: %s resolves to %v, where other machines cannot reach this node (it listens on %s); use an IP address instead", host, ips, bound)
	}
	return ip.String(), nil
}

// reachable returns the first of ips at which other machines can reach a listener
// on bound. Many machines map their own name to a loopback address in /etc/hosts.
func reachable(ips []netip.Addr, bound string) (netip.Addr, bool) {
	at, err := netip.ParseAddr(bound)
	var other netip.Addr
	for _, ip := range ips {
		ip = ip.Unmap()
		switch {
		case err != nil:
			return ip, true
		case ip.IsLoopback() && !at.IsLoopback():
		case ip.Is4() == at.Is4():
			return ip, true
		case at.IsUnspecified() && !other.IsValid(): // it listens on IPv4 and IPv6
			other = ip
		}
	}
	return other, other.IsValid()
}

// IsLoopback reports whether an address is certainly on this machine.
func IsLoopback(address string) bool {
	host, _ := SplitHost(address)
	if host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback()
}

// SplitHost splits an address whose port is optional.
func SplitHost(address string) (host, port string) {
	if h, p, err := net.SplitHostPort(address); err == nil {
		return h, p
	}
	return strings.Trim(address, "[]"), ""
}

// listenForPeers listens on the peer address. Gossip does not listen yet, so the kernel can assign
// gossip's port as a free one.
func listenForPeers(listen func(network, address string) (net.Listener, error), peer, gossip string) (net.Listener, error) {
	l, err := listen("tcp", peer)
	if _, port := SplitHost(peer); err != nil || port != "0" {
		return l, err
	}
	_, assigned := SplitHost(l.Addr().String())
	if _, port := SplitHost(gossip); assigned != port {
		return l, nil
	}
	defer func() { _ = l.Close() }()
	return listen("tcp", peer)
}

// CheckAdvertise fails if the advertised name gives no address that other nodes could use.
func (a Addresses) CheckAdvertise() error {
	_, _, _, err := a.resolve()
	return err
}

// CheckReachable fails if a change from the addresses last to the addresses a would cut the node off from members on other machines.
// A name that does not resolve passes here, because CheckAdvertise reports such a name.
func (a Addresses) CheckReachable(last Addresses, self control.Member, others []control.Member) error {
	ownHost, _ := SplitHost(self.Gossip)
	isOnAnotherMachine := func(m control.Member) bool {
		host, _ := SplitHost(m.Gossip)
		return host != "" && host != ownHost && !IsLoopback(host)
	}
	if a.Standalone() || IsLoopback(self.Gossip) || !slices.ContainsFunc(others, isOnAnotherMachine) {
		return nil
	}

	gossip, peer, host, _ := a.resolve()
	lastGossip, lastPeer := last.listeners()
	for _, at := range []struct{ setting, next, last string }{{"gossip", gossip, lastGossip}, {"peer", peer, lastPeer}} {
		hasTunnel := a.Advertise != "" && IsLoopback(at.last)
		if IsLoopback(at.next) && !hasTunnel {
			return fmt.Errorf("%s: the members on other machines cannot reach %s; use an address of this machine that they can reach", at.setting, at.next)
		}
	}
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsGlobalUnicast() && !ip.IsLinkLocalUnicast() {
		return fmt.Errorf("advertise: the members on other machines cannot reach %s; use a host that they can reach", host)
	}

	// Members behind one NAT share a host that none of them has, but they never share a port.
	for _, listener := range []string{gossip, peer} {
		_, port := SplitHost(listener)
		at := net.JoinHostPort(host, port)
		i := slices.IndexFunc(others, func(m control.Member) bool { return m.Gossip == at || m.Peer == at })
		if i >= 0 && a.Advertise != "" && host != ownHost {
			return fmt.Errorf("advertise: %s is the address of node %d; use this node's host, or remove that node first", at, others[i].Number)
		}
	}
	return nil
}

// AdvertiseWarning reports that the node has started without DNS. Call it after Connect.
func (a *Agent) AdvertiseWarning() *status.Problem {
	if a.network.unresolved == nil {
		return nil
	}
	return &status.Problem{
		Kind: "advertise", Cause: fmt.Sprintf("it advertises its previous address, %s, because its host name did not resolve at startup (%v)", a.Host(), a.network.unresolved),
		Next: "Check the host name, and restart the node if its address has changed.",
	}
}
