package membership

import (
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Survey is the result of dialing every address that the seeds resolve to.
type Survey struct {
	// Answered and Silent leave out addresses of the other IP family than this node's,
	// at which a name lists the same nodes again.
	Answered, Silent []string
	// Unresolved are the seeds whose names have no address.
	Unresolved []string
}

// Survey publishes this node's ballot and exchanges member lists with all seeds, in
// the background. It calls done when every dial has ended.
func (m *Membership) Survey(ballot []byte, done func(Survey)) {
	m.wg.Go(func() {
		self := m.self()
		if !slices.Equal(self.Ballot, ballot) {
			// There is no need to wait for gossip: the exchanges carry it.
			_ = m.announce(time.Nanosecond, func(self *Member) { self.Ballot = ballot })
		}
		done(m.survey(self.Gossip))
	})
}

func (m *Membership) survey(self string) (s Survey) {
	var addresses []string
	for _, seed := range m.cfg.Seeds {
		resolved, err := m.resolve(seed)
		if err != nil {
			s.Unresolved = append(s.Unresolved, seed)
		}
		addresses = append(addresses, resolved...)
	}
	slices.Sort(addresses)
	addresses = slices.Compact(addresses)
	errs := make([]error, len(addresses))
	var dials sync.WaitGroup
	for i, address := range addresses {
		if address != self {
			dials.Go(func() { _, errs[i] = m.exchange(address) })
		}
	}
	dials.Wait()
	for i, address := range addresses {
		switch {
		case isIPv4(address) != isIPv4(self):
		case errs[i] == nil:
			s.Answered = append(s.Answered, address)
		default:
			s.Silent = append(s.Silent, address)
		}
	}
	return s
}

func isIPv4(address string) bool {
	at, err := netip.ParseAddrPort(address)
	return err == nil && at.Addr().Is4()
}

func (m *Membership) self() Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.view.self
}
