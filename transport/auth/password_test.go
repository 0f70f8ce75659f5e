package auth

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var home = netip.MustParseAddr("192.0.2.1")

// cheap are parameters for tests that are not about them.
var cheap = Params{Memory: 8, Time: 1, Threads: 1, Salt: 16, Hash: 32}

func passwords(t testing.TB, cfg PasswordsConfig) *Passwords {
	t.Helper()
	p, err := NewPasswords(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestPasswords(t *testing.T) {
	ctx := t.Context()
	p := passwords(t, PasswordsConfig{Params: cheap})
	hash, err := p.Hash(ctx, home, "correct horse")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(hash, "$argon2id$v=19$m=8,t=1,p=1$") {
		t.Errorf("hash %s", hash)
	}
	other, _ := p.Hash(ctx, home, "correct horse")
	if other == hash {
		t.Error("two hashes share a salt")
	}
	for _, c := range []struct {
		name, hash, password string
		want                 bool
		err                  error
	}{
		{"right", hash, "correct horse", true, nil},
		{"wrong", hash, "correct horsf", false, nil},
		{"empty", hash, "", false, nil},
		{"nobody", "", "", false, nil},
		// Made by the reference implementation: echo -n password | argon2 somesalt -id -t 2 -k 65536 -p 1 -l 32
		{"another's making", "$argon2id$v=19$m=65536,t=2,p=1$c29tZXNhbHQ$CTFhFdXPJO1aFaMaO6Mm5c8y7cJHAph8ArZWb2GRPPc", "password", true, nil},
		{"not a hash", "secret", "secret", false, ErrHash},
		{"another function", strings.Replace(hash, "argon2id", "argon2i", 1), "correct horse", false, ErrHash},
		{"too much memory", strings.Replace(hash, "m=8", "m=4294967295", 1), "correct horse", false, ErrHash},
		{"no passes", strings.Replace(hash, "t=1", "t=0", 1), "correct horse", false, ErrHash},
		{"too many lanes", strings.Replace(hash, "p=1", "p=257", 1), "correct horse", false, ErrHash},
		{"cut", hash[:len(hash)-30], "correct horse", false, ErrHash},
	} {
		got, err := p.Verify(ctx, home, c.hash, c.password)
		if got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %v, %v; want %v, %v", c.name, got, err, c.want, c.err)
		}
	}
}

// A wrong password is answered at once, and its slot then cools down for three times as long as the
// hash took. A correct one frees the slot immediately.
func TestWrongPasswordStartsCooldown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		p := passwords(t, PasswordsConfig{Params: cheap, Workers: 1, Clock: func() time.Time { now = now.Add(10 * time.Millisecond); return now }})
		hash, err := p.Hash(t.Context(), home, "correct horse")
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			hash, password string
			rest           time.Duration
		}{{hash, "wrong", 30 * time.Millisecond}, {"", "nobody's", 30 * time.Millisecond}, {hash, "correct horse", 0}} {
			begin := time.Now()
			if _, err := p.Verify(t.Context(), home, c.hash, c.password); err != nil {
				t.Fatal(err)
			}
			answered := time.Since(begin)
			if _, err := p.Hash(t.Context(), home, "the next"); err != nil {
				t.Fatal(err)
			}
			if rest := time.Since(begin); answered != 0 || rest != c.rest {
				t.Errorf("%q: answered after %v, the next after %v", c.password, answered, rest)
			}
		}
	})
}

// Correct and new passwords skip the cooldown until the credit is used up. The credit recovers with
// time.
func TestFloodStartsCooldown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const took = 20 * time.Millisecond
		p := passwords(t, PasswordsConfig{Params: cheap, Clock: time.Now})
		hashing := func(n int) time.Duration {
			begin := time.Now()
			for range n {
				if err := p.slots.acquire(t.Context(), client(1)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(took)
				p.slots.releaseAfter(p.cooldownAfter(took))
			}
			return time.Since(begin)
		}
		const burst = int(credit / took)
		if got := hashing(burst); got != credit {
			t.Errorf("the first took %v, not %v", got, credit)
		}
		hashing(burst)
		if got, want := hashing(100), 100*took*(1+cooldownFactor); got != want {
			t.Errorf("a flood goes on at 100 in %v, not in %v", got, want)
		}
		time.Sleep(2 * cooldownFactor * credit)
		if got := hashing(burst); got != credit {
			t.Errorf("after a rest as many took %v, not %v", got, credit)
		}
	})
}

// On a busy or paused machine a hash is slow although it uses no more CPU. The next login must not
// wait three times as long again, which would exceed its timeout.
func TestStalledHashStartsNoLongCooldown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		p := passwords(t, PasswordsConfig{Params: cheap, Clock: func() time.Time { now = now.Add(20 * time.Second); return now }})
		hash, err := p.Hash(t.Context(), home, "correct horse")
		if err != nil {
			t.Fatal(err)
		}

		for _, password := range []string{"correct horse", "wrong", "correct horse"} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if _, err := p.Verify(ctx, home, hash, password); err != nil {
				t.Errorf("%q: %v", password, err)
			}
			cancel()
		}
	})
}

// A login for an unknown user must cost as much as any other.
func TestUnknownUserIsHashedToo(t *testing.T) {
	p := passwords(t, PasswordsConfig{Params: cheap})
	params, salt, hash, err := parsePHC(p.dummy)
	if err != nil || params != cheap || len(salt) != 16 || len(hash) != 32 {
		t.Errorf("the dummy is %+v, %v", params, err)
	}
}

func TestDefaultParamsAreOWASPs(t *testing.T) {
	p := passwords(t, PasswordsConfig{})
	if !strings.HasPrefix(p.dummy, "$argon2id$v=19$m=7168,t=5,p=1$") {
		t.Errorf("defaults %s", p.dummy)
	}
}

func client(i byte) netip.Prefix { return Client(netip.AddrFrom4([4]byte{10, 0, 0, i})) }

// One client queues three, two others one each: the slot goes round.
func TestSlotsGoRoundRobin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newHashSlots(1, 10, 3, NewMetrics(nil), time.Now)
		if err := p.acquire(t.Context(), client(9)); err != nil {
			t.Fatal(err)
		}
		got := make(chan string)
		queue := func(c byte, name string) {
			go func() {
				if err := p.acquire(context.Background(), client(c)); err != nil {
					name = err.Error()
				}
				got <- name
			}()
			synctest.Wait()
		}
		queue(1, "a1")
		queue(1, "a2")
		queue(1, "a3")
		queue(2, "b1")
		queue(3, "c1")
		if err := p.acquire(t.Context(), client(1)); !errors.Is(err, ErrClientBusy) {
			t.Errorf("a fourth of one client: %v", err)
		}
		for _, want := range []string{"a1", "b1", "c1", "a2", "a3"} {
			p.release()
			if name := <-got; name != want {
				t.Errorf("the slot went to %s, want %s", name, want)
			}
		}
		p.release()
		if p.free != 1 || p.waiting != 0 || len(p.queues) != 0 || p.rings[0].Len()+p.rings[1].Len() != 0 {
			t.Errorf("left over: %+v", p)
		}
	})
}

// A client without wrong guesses waits for two hashes at most, however many clients are guessing.
func TestSuspectsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newHashSlots(1, 10, 3, NewMetrics(nil), time.Now)
		if err := p.acquire(t.Context(), client(9)); err != nil {
			t.Fatal(err)
		}
		got := make(chan byte)
		for i := range byte(6) {
			if i < 4 {
				p.recordFailure(client(i))
			}
			go func() {
				if err := p.acquire(context.Background(), client(i)); err != nil {
					t.Error(err)
				}
				got <- i
			}()
			synctest.Wait()
		}
		for _, want := range []byte{0, 4, 1, 5, 2, 3} {
			p.release()
			if i := <-got; i != want {
				t.Errorf("the slot went to %d, want %d", i, want)
			}
		}
		for i := range maxRecent {
			p.recordFailure(Client(netip.AddrFrom4([4]byte{11, 0, byte(i >> 8), byte(i)})))
		}
		if p.failures.count(client(3), time.Now()) > 0 || len(p.failures.entries) != maxRecent || p.failures.order.Len() != maxRecent {
			t.Errorf("%d suspects, %d in order", len(p.failures.entries), p.failures.order.Len())
		}
		// A client that keeps guessing stays suspect; one that mistyped once does not.
		p.recordFailure(client(1))
		time.Sleep(recentWindow / 2)
		p.recordFailure(client(2))
		time.Sleep(recentWindow / 2)
		if p.failures.count(client(1), time.Now()) > 0 || p.failures.count(client(2), time.Now()) == 0 {
			t.Error("a wrong password counts for longer, or shorter")
		}
	})
}

func TestSlotQueueIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newHashSlots(2, 3, 3, NewMetrics(nil), time.Now)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		for i := range 2 {
			if err := p.acquire(ctx, client(byte(i))); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 3 {
			go func() { done <- p.acquire(ctx, client(byte(i))) }()
		}
		synctest.Wait()
		if err := p.acquire(ctx, client(7)); !errors.Is(err, ErrBusy) {
			t.Errorf("one too many: %v", err)
		}
		cancel()
		for range 3 {
			if err := <-done; !errors.Is(err, context.Canceled) {
				t.Errorf("given up: %v", err)
			}
		}
		p.release()
		p.release()
		if p.free != 2 || p.waiting != 0 || len(p.queues) != 0 || p.rings[0].Len()+p.rings[1].Len() != 0 {
			t.Errorf("left over: %+v", p)
		}
	})
}

// A slot granted to a waiter that is cancelled at that moment goes to the next waiter.
func TestSlotOfCancelledWaiterIsPassedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newHashSlots(1, 10, 10, NewMetrics(nil), time.Now)
		if err := p.acquire(t.Context(), client(9)); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		left, next := make(chan error), make(chan error)
		go func() { left <- p.acquire(ctx, client(1)) }()
		synctest.Wait()
		go func() { next <- p.acquire(t.Context(), client(2)) }()
		synctest.Wait()
		p.mu.Lock() // hold back the cancellation until the slot is granted
		cancel()
		p.releaseLocked()
		p.mu.Unlock()
		if err := <-left; !errors.Is(err, context.Canceled) {
			t.Errorf("a caller that left: %v", err)
		}
		synctest.Wait()
		select {
		case err := <-next:
			if err != nil {
				t.Errorf("the next: %v", err)
			}
			p.release()
		default:
			t.Fatal("the slot is lost")
		}
		if p.free != 1 || p.waiting != 0 {
			t.Errorf("left over: free %d, waiting %d", p.free, p.waiting)
		}
	})
}

// No slot is lost or duplicated when waiters cancel as they are served.
func TestSlotsUnderRace(t *testing.T) {
	p := newHashSlots(2, 64, 64, NewMetrics(nil), time.Now)
	done := make(chan struct{})
	for i := range 16 {
		go func() {
			defer func() { done <- struct{}{} }()
			for j := range 200 {
				ctx, cancel := context.WithCancel(context.Background())
				go cancel()
				if p.acquire(ctx, client(byte(i*j))) == nil {
					p.release()
				}
				cancel()
			}
		}()
	}
	for range 16 {
		<-done
	}
	if p.free != 2 || p.waiting != 0 || len(p.queues) != 0 || p.rings[0].Len()+p.rings[1].Len() != 0 {
		t.Errorf("left over: free %d, waiting %d", p.free, p.waiting)
	}
}

func FuzzParsePHC(f *testing.F) {
	f.Add("$argon2id$v=19$m=19456,t=2,p=1$c29tZXNhbHQ$CTFhFdXPJO1aFaMaO6Mm5c8y7cJHAph8ArZWb2GRPPc")
	f.Add("$argon2id$v=19$m=8,t=1,p=256$c29tZXNhbHQ$")
	f.Fuzz(func(t *testing.T, s string) {
		p, salt, hash, err := parsePHC(s)
		if err != nil {
			return
		}
		if err := p.check(); err != nil {
			t.Fatalf("accepted %+v: %v", p, err)
		}
		if again, _, _, err := parsePHC(phc(p, salt, hash)); err != nil || again != p {
			t.Fatalf("written and read again: %+v, %v", again, err)
		}
	})
}

func BenchmarkHash(b *testing.B) {
	p := passwords(b, PasswordsConfig{})
	for b.Loop() {
		if _, err := p.Hash(b.Context(), home, "correct horse"); err != nil {
			b.Fatal(err)
		}
	}
}
