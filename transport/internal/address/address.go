// Package address groups IP addresses into prefixes for rate limits. An invalid address gives
// the zero prefix.
package address

import "net/netip"

// ClientPrefix returns the prefix that one client typically controls: a single IPv4 address or
// an IPv6 /64.
func ClientPrefix(a netip.Addr) netip.Prefix { return within(a, 32, 64) }

// Network returns the smallest separately routed prefix, which one party may control: a /24 or
// a /48.
func Network(a netip.Addr) netip.Prefix { return within(a, 24, 48) }

func within(a netip.Addr, bits4, bits6 int) netip.Prefix {
	if a = a.Unmap(); a.Is4() {
		return netip.PrefixFrom(a, bits4).Masked()
	}
	return netip.PrefixFrom(a, bits6).Masked()
}
