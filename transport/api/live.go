package api

// Pending is the mode of a node that does not know yet who may register. Only Update sets it.
const Pending Mode = "pending"

// Update changes the configuration while the API serves. Mode, the rates, GroupMembers and the
// sizes of Media take effect; handlers read those from a.live. Calls must not overlap.
func (a *API) Update(change func(*Config)) {
	c := a.cfg
	change(&c)
	c.fill()
	a.addresses.SetRate(c.AccountsPerSecond, c.AccountsBurst)
	a.users.SetRate(c.AccountsPerSecond, c.AccountsBurst)
	a.devices.SetRate(c.RequestsPerSecond, c.RequestsBurst)
	a.keys.SetRate(c.ServerRate.PerSecond, c.ServerRate.Burst)
	a.typings.SetRate(c.Typing.PerSecond, c.Typing.Burst)
	a.signals.SetRate(c.Signals.PerSecond, c.Signals.Burst)
	a.live.Store(&c)
}
