package membership

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
)

// Join dials the absent seeds and lost members, all at once, and returns how many
// responded. The rest are retried in the background.
func (m *Membership) Join() (int, error) {
	m.mu.Lock()
	targets := m.view.dialTargets(m.cfg.Seeds)
	m.mu.Unlock()
	return dialAll(targets, m.dial)
}

// JoinAsync is like Join, but does not wait. It skips the addresses that an earlier
// call is still dialing, so that a silent machine delays no other.
func (m *Membership) JoinAsync() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, address := range m.view.dialTargets(m.cfg.Seeds) {
		if m.dialing[address] {
			continue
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

// rejoinLoop dials absent seeds and lost members periodically.
func (m *Membership) rejoinLoop(ctx context.Context) {
	for {
		pause := m.cfg.Rejoin/2 + rand.N(m.cfg.Rejoin)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		m.JoinAsync()
	}
}

// dial exchanges member lists with every node at an address. It resolves a host name
// itself, because memberlist would dial the name's addresses one after the other.
func (m *Membership) dial(address string) (int, error) {
	m.cfg.Metrics.Calls.Inc()
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), limits.AnswerTimeout)
	defer cancel()
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return 0, err
	}
	return dialAll(ips[:min(len(ips), limits.Seeds)], func(ip string) (int, error) {
		n, err := m.list.Join([]string{net.JoinHostPort(ip, port)})
		if cause := errors.Unwrap(err); cause != nil {
			err = cause // without memberlist's list format
		}
		return n, err
	})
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
