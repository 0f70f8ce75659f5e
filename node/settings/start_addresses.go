package settings

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/transport/admin"
)

// This file tries the addresses on which a node would listen.

// listenAddresses needs a resolved configuration.
func (c *Config) listenAddresses() map[string]string {
	return map[string]string{"listen": c.Listen, "admin": c.Admin, "metrics-listen": c.MetricsListen, "gossip": c.Place.Gossip, "peer": c.Place.Peer}
}

func (s startCheck) tryAddresses() error {
	var errs []error
	addresses := s.own.listenAddresses()
	settings := slices.Sorted(maps.Keys(addresses))
	for i, setting := range settings {
		address := addresses[setting]
		for _, other := range settings[:i] {
			if overlap(address, addresses[other]) {
				errs = append(errs, fmt.Errorf("%s, %s: both need %s", other, setting, address))
			}
		}
		// An operator's shell may lack the service's right to low ports.
		if err := s.tryListening(setting, address); s.running != nil || !errors.Is(err, os.ErrPermission) {
			errs = append(errs, Blame(setting, err))
		}
	}
	if s.own.Place.Advertise != s.last().Place.Advertise {
		errs = append(errs, s.own.Place.addresses().CheckAdvertise())
	}
	return errors.Join(errs...)
}

// overlap reports whether only one of two addresses can be listened on.
func overlap(a, b string) bool {
	isWildcard := func(host string) bool {
		ip, _ := netip.ParseAddr(host)
		return host == "" || ip.IsUnspecified()
	}
	hostA, portA := agent.SplitHost(a)
	hostB, portB := agent.SplitHost(b)
	isAlias := agent.IsLoopback(a) && hostB == "localhost" || agent.IsLoopback(b) && hostA == "localhost"
	hostsOverlap := hostA == hostB || isAlias || isWildcard(hostA) || isWildcard(hostB)
	hasFixedPort := portA != "" && portA != "0"
	return hasFixedPort && portA == portB && hostsOverlap
}

// tryListening listens on an address. If the running node may hold its port, it tries only the host.
func (s startCheck) tryListening(setting, address string) error {
	held := slices.Collect(maps.Values(s.last().listenAddresses()))
	mayBeHeld := slices.ContainsFunc(held, func(own string) bool { return absolute(own) == absolute(address) || overlap(own, address) })
	switch isSocketFile := strings.Contains(address, "/"); {
	case address == "":
		return nil
	case isSocketFile && mayBeHeld:
		_, err := os.Stat(filepath.Dir(address))
		return err
	case isSocketFile:
		return closed(admin.Listen(address))
	case mayBeHeld:
		host, _ := agent.SplitHost(address)
		address = net.JoinHostPort(host, "0")
	}

	if err := closed(net.Listen("tcp", address)); err != nil || setting != "gossip" {
		return err
	}
	return closed(net.ListenPacket("udp", address))
}

func closed(c io.Closer, err error) error {
	if err != nil {
		return err
	}
	return c.Close()
}
