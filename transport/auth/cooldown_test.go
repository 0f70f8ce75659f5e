package auth

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const hashTakes = 20 * time.Millisecond

// guess holds a slot for one hash and starts its cooldown.
func guess(ctx context.Context, p *hashSlots, from netip.Prefix) bool {
	err := p.acquire(ctx, from)
	<-time.After(hashTakes)
	if err == nil {
		p.releaseAfter(cooldownFactor * hashTakes)
	}
	return err == nil
}

// flood runs n clients that guess until the test ends, and counts their hashes.
func flood(t *testing.T, p *hashSlots, n byte, from func(i byte) netip.Prefix) *atomic.Int64 {
	var served atomic.Int64
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for i := range n {
		running.Go(func() {
			for t.Context().Err() == nil {
				if guess(t.Context(), p, from(i)) {
					served.Add(1)
				}
			}
		})
	}
	return &served
}

// everNew returns a new subnet each time.
func everNew() func(byte) netip.Prefix {
	var made atomic.Int32
	return func(byte) netip.Prefix {
		n := made.Add(1)
		return Client(netip.AddrFrom4([4]byte{11, byte(n >> 8), byte(n), 1}))
	}
}

// This holds even when the flood fills the queue.
func TestRareClientWaitsForOneHashOfAFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, person := newHashSlots(1, 32, 16, NewMetrics(nil), time.Now), everNew()
		flood(t, p, 64, client)
		for range 50 {
			<-time.After(time.Second + 7*time.Millisecond)
			begin, from := time.Now(), person(0)
			registered := guess(t.Context(), p, from)
			if in := guess(t.Context(), p, from); !registered || !in || time.Since(begin) > 3*hashTakes {
				t.Fatalf("registered %v, logged in %v, after %v", registered, in, time.Since(begin))
			}
		}
	})
}

func TestNewNetworksGetNoMoreHashed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hashes = 1000
		p := newHashSlots(1, 32, 16, NewMetrics(nil), time.Now)
		rare, usual := flood(t, p, 8, everNew()), flood(t, p, 8, client)
		<-time.After(hashes * (1 + cooldownFactor) * hashTakes)
		if rare.Load()+usual.Load() > hashes+maxInterrupts+1 || usual.Load() < hashes/5 {
			t.Errorf("%d and %d of %d", rare.Load(), usual.Load(), hashes)
		}
	})
}

func TestSeveralSlotsCoolDownToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const workers, hashes = 2, 2000
		p := newHashSlots(workers, 32, 16, NewMetrics(nil), time.Now)
		served := flood(t, p, 8, everNew())
		<-time.After(hashes / workers * (1 + cooldownFactor) * hashTakes)
		if served.Load() > hashes+hashes/50 {
			t.Errorf("%d of %d", served.Load(), hashes)
		}
	})
}
