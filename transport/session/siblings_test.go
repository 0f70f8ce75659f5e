package session

import "testing"

// Reconnecting to another loop must not refill a device's rates.
func TestLoopsShareRates(t *testing.T) {
	oneSend := func(c *Config) { c.Limits.Sends = Rate{1, 1} }
	a, b := newScene(t, oneSend), newScene(t, oneSend)
	Connect([]*Gateway{a.g, b.g})
	a.attach()
	a.write(sendLine(1))
	b.attach()
	b.write(sendLine(2))
	b.expect(errorLine(2, "rate_limited"))
}
