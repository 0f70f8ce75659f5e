package api

import (
	"errors"
	"net/netip"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/api/rest"
	"github.com/rookery-im/rookery/transport/auth"
)

// Update changes the configuration while the API serves. The service's settings take effect, and so do the
// parts that are built from them. For the origins, see ForOrigins. Calls must not overlap.
func (a *API) Update(change func(*Config)) {
	c := a.cfg
	change(&c)
	c.fill()
	a.limiters.addresses.SetRate(c.AccountsPerSecond, c.AccountsBurst)
	a.limiters.users.SetRate(c.AccountsPerSecond, c.AccountsBurst)
	a.limiters.devices.SetRate(c.RequestsPerSecond, c.RequestsBurst)
	a.limiters.keys.SetRate(c.ServerRate.PerSecond, c.ServerRate.Burst)
	a.limiters.typings.SetRate(c.Typing.PerSecond, c.Typing.Burst)
	a.limiters.signals.SetRate(c.Signals.PerSecond, c.Signals.Burst)
	a.server.Update(func(env *rest.Env) { env.Hook, env.ExactIDs = c.Hook, c.Tokens.External() })
	a.live.Store(&c)
}

// limiters are the rate limits. Each is used by one part of the API.
type limiters struct {
	addresses                 *auth.Limiter[netip.Prefix]
	users, keys, exports      *auth.Limiter[string]
	devices, typings, signals *auth.Limiter[rest.Caller]
}

func newLimiters(c Config) (l limiters, err error) {
	named := func(name string, r Rate) auth.LimiterConfig {
		return auth.LimiterConfig{Name: name, PerSecond: r.PerSecond, Burst: r.Burst, Now: c.Now, Metrics: c.AuthMetrics}
	}
	logins := Rate{PerSecond: c.AccountsPerSecond, Burst: c.AccountsBurst}
	var errs [7]error
	l.addresses, errs[0] = auth.NewLimiter[netip.Prefix](named("api_address", logins))
	l.users, errs[1] = auth.NewLimiter[string](named("api_user", logins))
	l.devices, errs[2] = auth.NewLimiter[rest.Caller](named("api_device", c.deviceRate()))
	l.typings, errs[3] = auth.NewLimiter[rest.Caller](named("api_typing", c.Typing))
	l.signals, errs[4] = auth.NewLimiter[rest.Caller](named("api_signals", c.Signals))
	l.keys, errs[5] = auth.NewLimiter[string](named("api_key", c.ServerRate))
	l.exports, errs[6] = auth.NewLimiter[string](named("api_export", Rate{PerSecond: 1 / limits.ExportEvery.Seconds(), Burst: limits.ExportBurst}))
	return l, errors.Join(errs[:]...)
}

func (c *Config) deviceRate() Rate {
	return Rate{PerSecond: c.RequestsPerSecond, Burst: c.RequestsBurst}
}
