package bench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/scenario"
	"github.com/rookery-im/rookery/bench/target"
)

const (
	// jobIndexVariable numbers the pods of a Kubernetes indexed Job, from 0.
	jobIndexVariable = "JOB_COMPLETION_INDEX"
	startWithin      = 24 * time.Hour
	// clockSkewMax is the largest accepted difference between this machine's clock and a node's. It exceeds a second
	// because the node's time comes from a Date header, which has only whole seconds.
	clockSkewMax = 1500 * time.Millisecond
)

// partFlags adds the flags that distribute one run over several generators.
func (o *options) partFlags(fs *flag.FlagSet) {
	fs.Func("part", "this load generator's `share` of a distributed run, such as 2/4; the sizes and rates in other flags are totals for all load generators. In a Kubernetes indexed Job, pass auto/4 to use the pod's index", o.setPart)
	fs.Func("start-at", "with --part: the `time` at which all parts begin their load, such as 2030-01-31T12:00:00Z", func(text string) (err error) {
		if o.startAt, err = time.Parse(time.RFC3339, text); err != nil {
			return errors.New("write a time in RFC 3339, such as " + time.Now().UTC().Add(5*time.Minute).Format(time.RFC3339))
		}
		return nil
	})
	fs.Func("source-addresses", "the local IP `addresses` from which devices connect, separated by commas; each has its own range of ports", o.setSources)
}

func (o *options) setPart(text string) error {
	indexText, ofText, _ := strings.Cut(text, "/")
	index, _ := strconv.Atoi(indexText) // a parse error yields 0, which is refused below
	of, _ := strconv.Atoi(ofText)
	if indexText == "auto" {
		pod, err := strconv.Atoi(os.Getenv(jobIndexVariable))
		if err != nil {
			return fmt.Errorf("auto needs %s, which an indexed Job sets", jobIndexVariable)
		}
		index = pod + 1
	}
	if index < 1 || index > of || of > report.PartsMax {
		return fmt.Errorf("write the part's number (starting at 1) and the number of parts (at most %d), as in --part 2/4", report.PartsMax)
	}
	o.part = &report.Part{Index: index, Of: of}
	return nil
}

func (o *options) setSources(list string) error {
	o.sources = nil
	items := splitList(list)
	if len(items) == 0 || len(items) > addressesMax {
		return fmt.Errorf("pass between 1 and %d addresses", addressesMax)
	}
	for _, text := range items {
		ip, err := netip.ParseAddr(text)
		if ip = ip.Unmap(); err != nil || !ip.IsGlobalUnicast() && !ip.IsLoopback() {
			return fmt.Errorf("%q is not a unicast IP address", text)
		}
		if slices.Contains(o.sources, ip) {
			return fmt.Errorf("%s is repeated", ip)
		}
		socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 0)))
		if err != nil {
			return fmt.Errorf("%s is not an address of this machine: %w", ip, err)
		}
		_ = socket.Close() // the socket only tested that the address can be bound
		o.sources = append(o.sources, ip)
	}
	return nil
}

// divide reduces a validated scenario to this generator's share of the load, if --part is set.
func (o *options) divide(s scenario.Scenario) error {
	switch {
	case o.part == nil && o.startAt.IsZero():
		return nil
	case o.part == nil:
		return errors.New("start-at: requires --part")
	case o.startAt.IsZero():
		return errors.New("part: requires --start-at, with the same time for all parts")
	case time.Until(o.startAt) > startWithin:
		return fmt.Errorf("start-at: must be within %.0f hours", startWithin.Hours())
	case o.self:
		return errors.New("part: cannot be combined with --self, because all parts must target the same running nodes")
	case o.runs > 1:
		return errors.New("part: cannot be combined with --runs")
	}
	o.part.StartAt = o.startAt.UTC()
	o.probe = 0                          // the disk probe would be skewed by the other parts' load
	o.seed += uint64(o.part.Index) << 32 // otherwise all parts would send at the same moments
	s.(scenario.Divisible).Divide(*o.part)
	if err := s.Validate(); err != nil {
		return fmt.Errorf("the share of %s is too small: %w", o.part, err)
	}
	return nil
}

// checkNetwork refuses source addresses that cannot reach the nodes. It also refuses a part whose clock is so skewed that it would
// not start together with the other parts.
func (o *options) checkNetwork(ctx context.Context, n *target.Node) error {
	for _, to := range n.Addresses() {
		for _, from := range o.sources {
			if ip := to.IP.Addr(); from.Is4() != ip.Is4() || from.IsLoopback() && !ip.IsLoopback() {
				return fmt.Errorf("--source-addresses: %s cannot connect to %s", from, ip)
			}
		}
	}
	if o.part == nil {
		return nil
	}
	o.part.Cluster = n.Cluster
	skew, err := n.ClockSkew(ctx)
	if skew > clockSkewMax {
		return fmt.Errorf("this machine's clock differs by about %.0f s from the clock of %s, so the parts would not start together; synchronize the clocks", skew.Seconds(), n.Name())
	}
	return err
}
