package clock

import "time"

// Cache gives one goroutine the times of a Clock, which it reads once in a millisecond. Between
// those readings, a call costs only a look at the monotonic clock.
type Cache struct {
	clock   *Clock
	elapsed func() time.Duration

	validUntil          time.Duration // by elapsed
	latest, expiry, lag uint64
}

// NewCache returns a Cache of c.
func NewCache(c *Clock) *Cache {
	start := time.Now()
	return &Cache{clock: c, elapsed: func() time.Duration { return time.Since(start) }}
}

// LatestMillis returns what Clock.LatestMillis does.
func (c *Cache) LatestMillis() uint64 {
	if at := c.elapsed(); at >= c.validUntil {
		latest := c.clock.Latest()
		c.latest = millis(latest)
		c.expiry, c.lag = c.clock.Expiry()
		c.validUntil = at + time.Millisecond - time.Duration(latest.Nanosecond())%time.Millisecond
	}
	return c.latest
}

// ExpiryMillis returns what Clock.ExpiryMillis did at the last call of LatestMillis.
func (c *Cache) ExpiryMillis() uint64 { return c.expiry }

// LagMillis returns how far ExpiryMillis is behind the clock.
func (c *Cache) LagMillis() uint64 { return c.lag }
