package membership

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Join dials the absent seeds and lost members, all at once, and returns how many
// responded. The rest are retried in the background.
func (m *Membership) Join() (int, error) {
	m.mu.Lock()
	targets := m.view.dialTargets(slices.Concat(m.cfg.Seeds, m.cfg.Known))
	m.mu.Unlock()
	return dialAll(targets, m.dial)
}

// JoinAsync is like Join, but does not wait. It skips the addresses that an earlier
// call is still dialing, so that a silent machine delays no other.
func (m *Membership) JoinAsync() { m.dialAbsent(math.MaxInt) }

// redials is how many lost members are dialed in one period. In a starved cluster each node
// loses most others, and one exchange of member lists finds them all again.
const redials = 3

// dialAbsent dials the absent seeds, and up to limit other absent nodes, chosen at random.
func (m *Membership) dialAbsent(limit int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	targets := m.view.dialTargets(slices.Concat(m.cfg.Seeds, m.cfg.Known))
	for _, i := range rand.Perm(len(targets)) {
		address := targets[i]
		if m.dialing[address] {
			continue
		}
		if !slices.Contains(m.cfg.Seeds, address) {
			if limit--; limit < 0 {
				continue
			}
		}
		m.dialing[address] = true
		m.wg.Go(func() {
			_, err := m.dial(address)
			m.mu.Lock()
			delete(m.dialing, address)
			m.dialError = cmp.Or(err, m.dialError)
			m.mu.Unlock()
			if err != nil {
				m.cfg.Logger.Debug("a seed or lost member does not respond", "address", address, "err", err)
			}
		})
	}
}

// DialError returns the error of JoinAsync's last failed dial, or nil.
func (m *Membership) DialError() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.dialError
}

// rejoinLoop dials absent seeds and lost members periodically. It does so more often
// after the start, when DNS may not list the other nodes yet.
func (m *Membership) rejoinLoop(ctx context.Context) {
	for every := min(time.Second, m.cfg.Rejoin); ; every = min(every*5/4, m.cfg.Rejoin) {
		pause := every/2 + rand.N(every)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		m.dialAbsent(redials)
	}
}

// dial exchanges member lists with every node at an address. It resolves a host name
// itself, because memberlist would dial the name's addresses one after the other.
func (m *Membership) dial(address string) (int, error) {
	m.cfg.Metrics.Calls.Inc()
	addresses, err := m.resolve(address)
	if err != nil {
		return 0, err
	}
	for _, member := range m.Members() { // a name is dialed again and again, even if all its nodes are known
		addresses = slices.DeleteFunc(addresses, func(a string) bool { return a == member.Gossip && a != address })
	}
	return dialAll(addresses, m.exchange)
}

// resolve returns up to limits.Seeds addresses with an IP address in place of the host.
func (m *Membership) resolve(address string) (addresses []string, err error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), limits.AnswerTimeout)
	defer cancel()
	ips, err := m.cfg.Lookup(ctx, host)
	for _, ip := range ips[:min(len(ips), limits.Seeds)] {
		addresses = append(addresses, net.JoinHostPort(ip, port))
	}
	return addresses, err
}

func (m *Membership) exchange(address string) (int, error) {
	n, err := m.list.Join([]string{address})
	return n, cmp.Or(errors.Unwrap(err), err) // without memberlist's list format
}

// ForgetLost stops dialing the lost nodes for which keep is false.
func (m *Membership) ForgetLost(keep func(node string) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.view.lost, func(node string, _ Member) bool { return !keep(node) })
}

// dialAll calls dial for all targets at once and adds up the nodes that responded. It
// fails only if none did.
func dialAll(targets []string, dial func(string) (int, error)) (int, error) {
	counts, errs := make([]int, len(targets)), make([]error, len(targets))
	var dials sync.WaitGroup
	for i, target := range targets {
		dials.Go(func() { counts[i], errs[i] = dial(target) })
	}
	dials.Wait()
	total := 0
	for _, n := range counts {
		total += n
	}
	if total > 0 {
		return total, nil
	}
	return 0, errors.Join(errs...)
}
