//go:build e2e

package hostile

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// bound of an attack.
type bound struct {
	attack string
	conns  int           // Field.Conns
	users  int           // attackers
	during time.Duration // of the attack
	rss    float64       // MB that the process may grow by, at its peak
}

// duration is shorter for a flood, which reaches its steady state at once.
func (b bound) duration() time.Duration {
	switch {
	case os.Getenv("ROOKERY_TORTURE") == "1":
		return max(b.during, 10*time.Second)
	case b.conns == 0 && b.during == usual:
		return usual / 2
	}
	return b.during
}

func TestMemoryStaysBounded(t *testing.T) {
	attacks := map[string]Attack{}
	for _, a := range Attacks() {
		attacks[a.Name] = a
	}
	for _, b := range bounds {
		a, ok := attacks[b.attack]
		if !ok {
			t.Errorf("no attack is called %q", b.attack)
			continue
		}
		delete(attacks, b.attack)
		t.Run(a.Name, func(t *testing.T) { withstand(t, startServer(t), a, b) })
		t.Run(a.Name+"-over-TLS", func(t *testing.T) { withstand(t, startTLSServer(t), a, b.overTLS()) })
	}
	for name := range attacks {
		t.Errorf("no memory bound is defined for %s", name)
	}
}

// Waiting connections use only the descriptors that max-connections leaves free, or a few if
// there are none, so that the log and the store have enough.
func TestDescriptorsStayBounded(t *testing.T) {
	const allowed, few = 500, 320
	for _, name := range []string{"half-open", "half-open-one-address", "slow-request-line", "slow-headers", "slow-body", "refused-body", "keep-alive"} {
		t.Run(name, func(t *testing.T) {
			s := startServer(t, "--max-connections", number(allowed))
			ctx, cancel := context.WithCancel(t.Context())
			var attacking sync.WaitGroup
			defer func() { cancel(); attacking.Wait() }()
			a := Attacks()[slices.IndexFunc(Attacks(), func(a Attack) bool { return a.Name == name })]
			before, most, score := s.descriptors(), 0, &Score{}
			attacking.Go(func() { _ = a.Run(ctx, &Field{Address: s.address, Subnet: 66, Conns: 4 * allowed}, score) })
			waittest.For(s.t, "the node has evicted as many connections as it allows", func() error {
				if most = max(most, s.descriptors()-before); score.Ended.Load() < allowed {
					return errors.New(score.String())
				}
				return nil
			})
			if most > allowed+few {
				t.Errorf("the process opened %d descriptors more, not %d at most", most, allowed+few)
			}
		})
	}
}

// withstand attacks a node while two users exchange messages.
func withstand(t *testing.T, s *server, a Attack, b bound) {
	people := s.users("person", 2, 1)
	f := &Field{Address: s.address, Attackers: s.users("attacker", b.users, 1), Victim: people[1].Name, Subnet: 66, Conns: b.conns}
	honest := &Field{Address: s.address, Subnet: 1}
	if s.tls {
		f.UseTLS()
		honest.UseTLS()
	}
	pair, err := honest.Talk(t.Context(), people[0], people[1], 20*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	sleep(t.Context(), time.Second/2)
	before := pair.Lap()
	s.resetPeak()
	rss, _ := s.memory()

	ctx, cancel := context.WithTimeout(t.Context(), b.duration())
	defer cancel()
	score := &Score{}
	err = a.Run(ctx, f, score)
	during := pair.Lap()
	_, most := s.memory()
	m := s.metrics()
	if err != nil {
		t.Error("the attacker gave up:", err)
	}
	longest, err := pair.Stop(10 * time.Second)
	if err != nil {
		t.Error("the pair:", err)
	}
	if longest > 5*time.Second {
		t.Errorf("a message took %v", longest)
	}
	t.Logf("bound: %s", a.Bound)
	t.Logf("rss %.0f MB, at most %.0f; heap in use %.0f MB, goroutines %.0f; %v", rss, most, m["go_memstats_heap_inuse_bytes"]/(1<<20), m["go_goroutines"], score)
	t.Logf("before: %v; during: %v; p50 x%.2f p99 x%.2f", before, during, float64(during.P50)/float64(before.P50), float64(during.P99)/float64(before.P99))
	if opened := int(score.Opened.Load()); opened < b.conns/2 || opened == 0 && score.Frames.Load() == 0 {
		t.Errorf("the attacker did nothing: %v", score)
	}
	if most-rss > b.rss {
		t.Errorf("the process grew by %.0f MB, more than %.0f", most-rss, b.rss)
	}
}
