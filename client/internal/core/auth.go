package core

import "time"

// NeedsLogin reports that there is no device yet, and a password to link one.
func (m *Machine) NeedsLogin() bool { return m.authMethod() == ByLogin }

// Bearer is the token in force; empty where none is known.
func (m *Machine) Bearer() string { return m.device.Token }

// authMethod returns how to get a token, or 0 if none is needed or possible.
func (m *Machine) authMethod() AuthMethod {
	switch {
	case m.device.Token != "":
		return 0 // also when it seems to have run out: the server's clock decides, by 4101
	case m.cfg.HasSource:
		return BySource
	case m.device.Refresh != "":
		return ByRefresh
	case m.cfg.HasPassword && m.device.Device == 0:
		return ByLogin
	case m.cfg.HasPassword:
		return ByPassword
	default:
		return 0
	}
}

func (m *Machine) getToken(means AuthMethod) {
	m.asked = means
	get := GetToken{Method: means, Device: m.device.Device, Token: m.device.Token}
	if means == ByRefresh {
		get.Refresh = m.device.Refresh
	}
	m.do(get)
}

// token stores a token for the next connection.
func (m *Machine) token(in Token) {
	fresh := in.Device != 0 && in.Device != m.device.Device
	if fresh {
		m.resetCursor()
	}
	if in.Device == 0 {
		in.User, in.Device = m.device.User, m.device.Device
	}
	if !fresh && in.Refresh == "" {
		in.Refresh = m.device.Refresh
	}
	m.device = device{User: in.User, Device: in.Device, Token: in.Token, Issued: m.now, Refresh: in.Refresh}
	if in.Life > 0 {
		m.device.Expires = m.now.Add(in.Life)
	}
	m.renewing = false
	m.planRenewal()
	if !m.cfg.HasSource {
		m.write(true, m.device.record())
	}
	if m.state == asking {
		m.dial()
	}
}

// noToken backs off, or stops if the refusal is permanent.
func (m *Machine) noToken(in NoToken) {
	if in.Method == ByToken {
		m.renewing = false
		m.renewAt = time.Time{}
		if in.Gone {
			m.unlinked(in.Err)
		} else if !in.Refused {
			m.renewAt = m.now.Add(max(in.After, renewPause, m.device.Expires.Sub(m.now)/8))
		}
		return
	}
	if m.state != asking {
		return
	}
	switch {
	case in.Gone:
		m.unlinked(in.Err)
	case in.Refused && in.Method == ByRefresh && m.cfg.HasPassword:
		m.device.Refresh = ""
		m.connect()
	case in.Refused:
		m.stop(Unauthenticated, in.Err)
	default:
		m.err = in.Err
		m.retryAfter(max(in.After, m.backoff()))
	}
}

// planRenewal puts renewal somewhere between 70% and 90% of a token's life, so
// that devices linked together do not come back together.
func (m *Machine) planRenewal() {
	m.renewAt = time.Time{}
	d := m.device
	if m.cfg.HasSource || d.Token == "" || d.Expires.IsZero() {
		return
	}
	life := d.Expires.Sub(d.Issued)
	m.renewAt = d.Issued.Add(time.Duration(float64(life) * (0.7 + 0.2*m.roll)))
	if soonest := m.now.Add(renewPause); m.renewAt.Before(soonest) || d.Issued.After(m.now) {
		m.renewAt = soonest // whatever the clocks say
	}
}

// adjustRenewal moves the renewal earlier by the time that the computer was
// suspended. The monotonic clock stopped meanwhile, but the token kept aging.
func (m *Machine) adjustRenewal() {
	if left := m.renewAt.Round(0).Sub(m.now); !m.renewAt.IsZero() && left < m.renewAt.Sub(m.now) {
		m.renewAt = m.now.Add(max(left, renewPause))
	}
}

// renew uses the current token to get a new one, while the connection stays open.
func (m *Machine) renew() {
	m.renewAt = time.Time{}
	if !m.renewing {
		m.renewing = true
		m.getToken(ByToken)
	}
}

// adoptDevice records the device that welcome names. An external token does not tell
// the client which one it is.
func (m *Machine) adoptDevice(user string, number uint32) {
	if m.device.Device != 0 {
		m.resetCursor()
		m.device.Refresh = ""
	}
	m.device.User, m.device.Device = user, number
	d := m.device
	if m.cfg.HasSource {
		d.Token, d.Expires, d.Issued = "", time.Time{}, time.Time{}
	}
	m.write(true, d.record())
}

// unauthenticated handles a refused token. It reconnects at once if it already has a
// newer one, and otherwise gets one.
func (m *Machine) unauthenticated(err error) {
	m.err = err
	m.refusals++
	m.state = asking
	switch {
	case m.refusals > tokenTries:
		m.stop(Unauthenticated, err)
	case m.device.Token != m.used:
		m.dial() // a fresh one came while the old one was in use
	case m.cfg.HasSource || m.cfg.HasPassword || m.device.Refresh != "":
		m.device.Token = ""
		m.retryAfter(m.tokenRetryDelay())
	default:
		m.stop(Unauthenticated, err)
	}
}

// tokenRetryDelay is 0 after the first refusal, which is normally just an expired
// token.
func (m *Machine) tokenRetryDelay() time.Duration {
	if m.refusals == 1 {
		return 0
	}
	return m.backoff()
}

// unlinked forgets the device, so that opening the store again links a new one.
func (m *Machine) unlinked(err error) {
	m.resetCursor()
	m.device = device{User: m.device.User}
	m.write(true, m.device.record())
	m.stop(Unlinked, err)
}

// resetCursor drops the cursor and read marks, which belong to the previous device.
func (m *Machine) resetCursor() {
	m.inbox.forget(m)
	m.reads.forget(m)
}
