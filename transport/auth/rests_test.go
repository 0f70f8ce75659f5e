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

// guess has a place for a hash, after which it rests.
func guess(ctx context.Context, p *places, from netip.Prefix) bool {
	err := p.take(ctx, from)
	<-time.After(hashTakes)
	if err == nil {
		p.giveAfter(restFor * hashTakes)
	}
	return err == nil
}

// flood has so many ask again and again until the test ends, and counts what they get.
func flood(t *testing.T, p *places, n byte, from func(i byte) netip.Prefix) *atomic.Int64 {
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

// everNew networks.
func everNew() func(byte) netip.Prefix {
	var made atomic.Int32
	return func(byte) netip.Prefix {
		n := made.Add(1)
		return Client(netip.AddrFrom4([4]byte{11, byte(n >> 8), byte(n), 1}))
	}
}

// Also where the flood fills the queue.
func TestPeopleWaitForOneHashOfAFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, person := newPlaces(1, 32, 16, NewMetrics(nil), time.Now), everNew()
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
		p := newPlaces(1, 32, 16, NewMetrics(nil), time.Now)
		rare, usual := flood(t, p, 8, everNew()), flood(t, p, 8, client)
		<-time.After(hashes * (1 + restFor) * hashTakes)
		if rare.Load()+usual.Load() > hashes+mostCuts+1 || usual.Load() < hashes/5 {
			t.Errorf("%d and %d of %d", rare.Load(), usual.Load(), hashes)
		}
	})
}

func TestSeveralPlacesRestAsWell(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const workers, hashes = 2, 2000
		p := newPlaces(workers, 32, 16, NewMetrics(nil), time.Now)
		served := flood(t, p, 8, everNew())
		<-time.After(hashes / workers * (1 + restFor) * hashTakes)
		if served.Load() > hashes+hashes/50 {
			t.Errorf("%d of %d", served.Load(), hashes)
		}
	})
}
