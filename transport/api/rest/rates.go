package rest

import (
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Rate is the size of a token bucket.
type Rate struct {
	PerSecond float64
	Burst     int
}

// LimitDevice applies the rate limit of the caller's device.
func (c *Call) LimitDevice(weight int) *nodepb.Fault {
	if ok, wait := c.server.cfg.Devices.AllowN(c.Caller, weight); !ok {
		return c.Throttle(wait, "too many requests from this device")
	}
	return nil
}

// Charge adds to the weight that a call paid when it was authenticated. A retry pays that
// weight again, so the sum must fit the burst, and the retry time must cover both.
func (c *Call) Charge(weight int) *nodepb.Fault {
	if c.ByBackend() {
		return c.chargeServer(weight)
	}
	weight = min(weight, c.DeviceRate().Burst-c.Weight)
	if weight <= 0 {
		return nil
	}
	ok, wait := c.server.cfg.Devices.AllowN(c.Caller, weight)
	wait += time.Duration(float64(c.Weight) / c.DeviceRate().PerSecond * float64(time.Second))
	if !ok {
		return c.Throttle(wait, "too many requests from this device")
	}
	return nil
}

// Owe is Charge for work that must not be refused. The caller's later calls wait until it is paid.
func (c *Call) Owe(weight int) {
	if c.ByBackend() {
		c.server.cfg.Keys.Take(c.apiKey, weight)
	} else {
		c.server.cfg.Devices.Take(c.Caller, weight)
	}
}

// chargeServer is Charge for an API key.
func (c *Call) chargeServer(weight int) *nodepb.Fault {
	if weight = min(weight, c.server.cfg.KeyRate().Burst-c.Weight); weight <= 0 {
		return nil
	}
	if ok, wait := c.server.cfg.Keys.AllowN(c.apiKey, weight); !ok {
		return c.Throttle(wait, "too many requests with this API key")
	}
	return nil
}

// A rate-limit error is delayed by the retry time, up to tarpitDelay. A client that
// retries at once would otherwise cost the node more than itself.
const (
	tarpitDelay  = 250 * time.Millisecond
	MaxTarpitted = 64
)

// Throttle returns a rate-limit error after a delay: see tarpitDelay.
func (c *Call) Throttle(wait time.Duration, message string) *nodepb.Fault {
	select {
	case c.server.tarpit <- struct{}{}:
	default:
		return Limited(wait, message)
	}
	defer func() { <-c.server.tarpit }()
	timer := time.NewTimer(min(wait, tarpitDelay))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-c.R.Context().Done():
	case <-c.Serving.Done():
	}
	return Limited(wait, message)
}

// Limited is a rate-limit error with its retry time.
func Limited(wait time.Duration, message string) *nodepb.Fault {
	f := fault.New(fault.RateLimited, "", "%s", message)
	f.RetryAfterMs = uint32(max(1, (wait+time.Millisecond-1)/time.Millisecond))
	return f
}
