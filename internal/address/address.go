// Package address says which addresses count as one party's. What is no address gives the zero prefix.
package address

import "net/netip"

// Household is one address of IPv4, and a /64 of IPv6: whoever has one there has those.
func Household(a netip.Addr) netip.Prefix { return within(a, 32, 64) }

// Network is the least that is routed on its own, and that one party may have all of: a /24 or a /48.
func Network(a netip.Addr) netip.Prefix { return within(a, 24, 48) }

func within(a netip.Addr, bits4, bits6 int) netip.Prefix {
	if a = a.Unmap(); a.Is4() {
		return netip.PrefixFrom(a, bits4).Masked()
	}
	return netip.PrefixFrom(a, bits6).Masked()
}
