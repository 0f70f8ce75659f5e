package settings

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/retention"
	"github.com/rookery-im/rookery/cluster/status"
)

// shortRetention is the time below which a retention was probably meant in months, not minutes.
const shortRetention = time.Hour

// LogWarning logs a warning of the status.
func LogWarning(log *slog.Logger, w status.Problem) {
	log.Warn("this node needs attention: "+w.Cause, "kind", w.Kind, "next", w.Next)
}

// warning judges the address on which the admin API listens.
func (l AdminLock) warning(address net.Addr) *status.Problem {
	tcp, isTCP := address.(*net.TCPAddr)
	switch {
	case !isTCP || tcp.IP.IsLoopback():
		return nil
	case l.TokenFile == "":
		return &status.Problem{
			Kind:  "admin",
			Cause: "its admin address is not on loopback and has no token, so anyone who can reach the address can download every message",
			Next:  "Set admin-token-file and admin-tls-cert, or move admin to 127.0.0.1.",
		}
	case l.TLSCert == "":
		return &status.Problem{
			Kind:  "admin",
			Cause: "its admin address is not on loopback and has no TLS, so its token and backups travel unencrypted",
			Next:  "Set admin-tls-cert and admin-tls-key, or move admin to 127.0.0.1.",
		}
	}
	return nil
}

// PublicURLWarning finds a node that would tell clients to go around its proxy.
func (c Config) PublicURLWarning() *status.Problem {
	hasPublicURL := c.PublicURL != "" || c.ACME.enabled()
	tcpProxyMayEndTLS := len(c.Conns.Proxies) > 0 && c.TLSCert == ""
	othersNameIt := len(c.Conns.TrustedProxies) > 0 && !c.Place.addresses().Standalone()
	if hasPublicURL || !c.Place.isGateway() || !tcpProxyMayEndTLS && !othersNameIt {
		return nil
	}
	return &status.Problem{
		Kind:  "public-url",
		Cause: "it is behind a proxy and has no public-url, so clients may be sent to an address that they cannot use",
		Next:  "Set public-url to the proxy's address, such as wss://chat.example.org.",
	}
}

// settingWarning is a warning about one setting in force.
type settingWarning struct {
	setting string
	status.Problem
}

// settingWarnings judges a configuration in force.
func (c *InForce) settingWarnings(own *Config) []settingWarning {
	return slices.Concat(c.hiddenSettings(own), c.offeredHistory(own), c.serviceWarnings(own), c.shortRetentions())
}

// hiddenSettings finds the values that the node was given, and that the cluster's replace with others.
func (c *InForce) hiddenSettings(own *Config) (found []settingWarning) {
	if c.Settings == nil || len(c.Applied) == 0 {
		return nil
	}
	inForce := c.Settings.List(c.Applied)
	for i, given := range c.Settings.List(nil) {
		name, value := given.Name, inForce[i].Value
		// The values as shown leave out the secrets of a URL.
		differs := value != given.Value || given.Name == "webhook-url" && c.Events.URL != own.Events.URL
		if !differs || given.Source == "default" || c.problems[given.Name] != "" || c.origin(given.Name) != "" {
			continue
		}

		next := fmt.Sprintf("Run `rookery ctl setting unset %s` to use the node's value, or remove that value.", name)
		if given.Name == retention.HistorySetting || given.Name == retention.QuotaSetting { // these outlive an unset
			next = fmt.Sprintf("Remove the node's value, or run `rookery ctl setting set %s %s`, which asks before it deletes anything.", name, given.Value)
		}
		if given.Name == retention.HistorySetting && own.History > c.History && c.Stored.GetValues()[given.Name] == "" {
			next = fmt.Sprintf("Give every data node that value, or run `rookery ctl setting set history %s`.", given.Value)
		}
		found = append(found, settingWarning{given.Name, status.Problem{
			Kind:  "hidden-setting",
			Cause: fmt.Sprintf("the cluster setting %s=%q is in effect, and overrides %q from its %s", name, value, given.Value, given.Source),
			Next:  next,
		}})
	}
	return found
}

// offeredHistory finds a history that comes from the own value of another node, or of an earlier run.
// Users may not expect that their messages are kept.
func (c *InForce) offeredHistory(own *Config) []settingWarning {
	by := c.Stored.GetHistoryOfferedBy()
	if by == 0 || own.History > 0 || c.History == 0 || !own.Place.isDataNode() { // hiddenSettings has a shorter own value
		return nil
	}
	from, inherited := c.inherited[retention.HistorySetting]
	if joinedLater := uint32(c.number) > by; inherited && joinedLater && !from.Unstated {
		return nil
	}
	value := retention.Text(c.History)
	return []settingWarning{{retention.HistorySetting, status.Problem{
		Kind:  "history",
		Cause: fmt.Sprintf("it keeps history (%s) although its own settings do not enable history, because node %d once started with that value", value, by),
		Next:  fmt.Sprintf("Run `rookery ctl setting set history %s` to confirm that, or set it to off.", value),
	}}}
}

// shortRetentions finds the settings that delete data within an hour.
func (c *InForce) shortRetentions() (found []settingWarning) {
	check := func(setting string, value, kept time.Duration, what string) {
		if kept <= 0 || kept >= shortRetention {
			return
		}
		next := "Raise the value, unless this is intended."
		if value%time.Minute == 0 {
			next = "If you meant months, write mo: m is minutes."
		}
		found = append(found, settingWarning{setting, status.Problem{
			Kind:  "retention",
			Cause: fmt.Sprintf("%s is %v, so %s are deleted within an hour", setting, value, what),
			Next:  next,
		}})
	}
	check(retention.HistorySetting, c.History, c.History, "delivered messages")
	if !c.Place.isDataNode() {
		return found
	}
	check("time-to-live", c.TimeToLive, c.TimeToLive, "queued messages and offline devices")
	if b := c.Backup; b.To != "" && b.Every < shortRetention {
		check("backup-every", b.Every, b.Every*time.Duration(b.Keep), "backups")
	}
	return found
}

// logNewWarnings logs those that the earlier configuration did not have.
func (v *Live) logNewWarnings(was, now *InForce) {
	for _, w := range now.warnings {
		if !slices.Contains(was.warnings, w) {
			LogWarning(v.own.Log, w.Problem)
		}
	}
}

func (v *Live) Warnings() (all []status.Problem) {
	for _, w := range v.Load().warnings {
		all = append(all, w.Problem)
	}
	return all
}
