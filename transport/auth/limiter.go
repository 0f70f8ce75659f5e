package auth

import (
	"cmp"
	"container/list"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/transport/internal/address"
)

// The default rate of logins and registrations, per address and per user.
const (
	AccountsPerSecond = 5
	AccountsBurst     = 50
)

// LimiterConfig configures a Limiter.
type LimiterConfig struct {
	// Name is the limiter's label in the metrics.
	Name string
	// PerSecond and Burst of each key's bucket; AccountsPerSecond and
	// AccountsBurst if zero.
	PerSecond float64
	Burst     int
	// Keys is the number of buckets kept; 65,536 if zero. Beyond it the least recently used bucket
	// is evicted, which refills it.
	Keys int
	// Now is the clock; time.Now if nil.
	Now     func() time.Time
	Metrics *Metrics
}

func (c *LimiterConfig) fill() {
	if c.PerSecond == 0 {
		c.PerSecond = AccountsPerSecond
	}
	if c.Burst == 0 {
		c.Burst = AccountsBurst
	}
	if c.Keys == 0 {
		c.Keys = 1 << 16
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
}

// Validate reports every fault of the configuration.
func (c LimiterConfig) Validate() error {
	var faults []error
	if !(c.PerSecond > 0) {
		faults = append(faults, fmt.Errorf("auth: limiter %q: PerSecond %v must be greater than 0", c.Name, c.PerSecond))
	}
	if c.Burst < 1 {
		faults = append(faults, fmt.Errorf("auth: limiter %q: Burst %d must be at least 1", c.Name, c.Burst))
	}
	if c.Keys < 1 {
		faults = append(faults, fmt.Errorf("auth: limiter %q: Keys %d must be at least 1", c.Name, c.Keys))
	}
	return errors.Join(faults...)
}

// Limiter is a bounded table of token buckets, one for each key.
type Limiter[K comparable] struct {
	// immutable
	cfg     LimiterConfig // but mu guards its PerSecond and Burst
	refused prometheus.Counter
	evicted prometheus.Counter

	mu      sync.Mutex
	buckets map[K]*list.Element // of *bucket[K]
	used    *list.List          // most recently used first
}

type bucket[K comparable] struct {
	key    K
	tokens float64
	at     time.Time // when tokens was last updated
}

// NewLimiter makes a Limiter.
func NewLimiter[K comparable](cfg LimiterConfig) (*Limiter[K], error) {
	cfg.fill()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return &Limiter[K]{
		cfg:     cfg,
		refused: cfg.Metrics.limited.WithLabelValues(cfg.Name),
		evicted: cfg.Metrics.evicted.WithLabelValues(cfg.Name),
		buckets: make(map[K]*list.Element),
		used:    list.New(),
	}, nil
}

// Allow takes one token from the key's bucket. If there is none, it returns false and the time
// until there is one.
func (l *Limiter[K]) Allow(key K) (bool, time.Duration) { return l.AllowN(key, 1) }

// AllowN takes n tokens, capped at the burst.
func (l *Limiter[K]) AllowN(key K, n int) (bool, time.Duration) {
	now := l.cfg.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	cost := float64(min(n, l.cfg.Burst))
	b := l.refilledLocked(key, now)
	if b.tokens < cost {
		l.refused.Inc()
		return false, time.Duration((cost - b.tokens) / l.cfg.PerSecond * float64(time.Second))
	}
	b.tokens -= cost
	return true, 0
}

// Take takes n tokens even if the bucket lacks them. It must then refill from below zero.
func (l *Limiter[K]) Take(key K, n int) {
	now := l.cfg.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refilledLocked(key, now).tokens -= float64(n)
}

func (l *Limiter[K]) refilledLocked(key K, now time.Time) *bucket[K] {
	b := l.bucketLocked(key, now)
	if gone := now.Sub(b.at); gone > 0 { // a clock that went back gives nothing
		b.tokens = min(float64(l.cfg.Burst), b.tokens+gone.Seconds()*l.cfg.PerSecond)
	}
	b.at = now
	return b
}

// SetRate changes the rate of all buckets, and fills them if it differs. Zero means the default.
func (l *Limiter[K]) SetRate(perSecond float64, burst int) {
	perSecond, burst = cmp.Or(perSecond, AccountsPerSecond), cmp.Or(burst, AccountsBurst)
	l.mu.Lock()
	defer l.mu.Unlock()
	if perSecond != l.cfg.PerSecond || burst != l.cfg.Burst {
		l.cfg.PerSecond, l.cfg.Burst, l.buckets, l.used = perSecond, burst, map[K]*list.Element{}, list.New()
	}
}

func (l *Limiter[K]) bucketLocked(key K, now time.Time) *bucket[K] {
	if e, ok := l.buckets[key]; ok {
		l.used.MoveToFront(e)
		return e.Value.(*bucket[K])
	}
	if len(l.buckets) >= l.cfg.Keys {
		oldest := l.used.Back()
		delete(l.buckets, l.used.Remove(oldest).(*bucket[K]).key)
		l.evicted.Inc()
	}
	b := &bucket[K]{key: key, tokens: float64(l.cfg.Burst), at: now}
	l.buckets[key] = l.used.PushFront(b)
	return b
}

// Len is how many buckets are kept.
func (l *Limiter[K]) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.buckets)
}

// Client returns the prefix that identifies one client: an IPv4 address or an IPv6 /64, because one
// host gets a whole /64. All unknown addresses (Unix sockets) count as one client.
func Client(addr netip.Addr) netip.Prefix { return address.ClientPrefix(addr) }
