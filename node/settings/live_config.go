package settings

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/retention"
	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/limits"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
	"github.com/rookery-im/rookery/transport/admin"
	"github.com/rookery-im/rookery/transport/api"
)

// sources are the inputs of the configuration in force, apart from the node's own configuration.
type sources struct {
	Stated    service.Values
	inherited service.Inheritance
	Stored    *controlpb.Settings
	HasView   bool
	number    uint16 // of the node in that view

	AgreedHistory time.Duration // see control.View.AgreedHistory
}

// InForce is a node's own configuration, with the inherited values and then the stored ones over it. It is immutable.
type InForce struct {
	Config
	sources
	Values   service.Values
	taken    map[string]string // the values in Config that are inherited, or a drill's
	origins  map[string]string // where each value in taken comes from
	Applied  map[string]string // the stored values that are in Config
	problems map[string]string // why a stored value is not applied, or does not work
	faults   []*Fault          // of the settings that the node uses
	shared   map[string]string // what `ctl status` compares
	Lacks    service.Needs
	spare    []string // the files that Config lacks because nothing uses them
	OwnQuota int64    // the history-quota that the node offers
	warnings []settingWarning

	AcceptRateStated bool

	Users  user.Settings
	Groups group.Settings
	Filter *hook.Filter // nil without a webhook
}

// overlay applies the inherited values to own, and then each stored value that is valid together with the inherited values.
func overlay(own Config, from sources) *InForce {
	stored := from.Stored
	c := &InForce{
		Config: own, sources: from, Values: control.InForce(from.Stated, from.inherited, stored),
		taken: map[string]string{}, origins: map[string]string{}, Applied: map[string]string{}, problems: map[string]string{},
	}
	for key, value := range stored.GetValues() {
		c.Applied[settingOfKey(key)] = value
	}
	usable := maps.Clone(c.Stated)
	maps.DeleteFunc(usable, func(name, _ string) bool { return own.unusable[name] != nil })
	c.Lacks = service.Lacks(own.Place.serviceRoles(), usable, c.Values)

	if c.inherit(); stored.GetDrill() {
		c.turnOffCalls()
	}
	own, c.OwnQuota = c.Config, c.HistoryQuota

	for dropped := true; dropped; dropped = c.dropFaulty() {
		c.Config = own
		for name, value := range c.Applied {
			if err := setField(c.liveField(name), value); err != nil {
				c.drop(name, name+": "+err.Error())
			}
		}
		c.spare = c.dropSpareFiles()
		// Keep the filter of a URL that is dropped, so that its events wait for a node that can sign them.
		if filter, err := hook.NewFilter(c.Events.Types, c.Events.Users); err == nil && c.Events.URL != "" {
			c.Filter = filter
		}
	}
	if c.problems["registration"] != "" && c.Issuer.Name == "" { // the node's own mode may admit more than the cluster's
		c.Registration, c.Applied["registration"] = "closed", `"closed"`
	}
	c.History = retention.HistoryOf(stored, from.AgreedHistory)
	if max(c.History, own.History) > 0 && c.History == time.Duration(stored.GetHistory()) {
		c.Applied[retention.HistorySetting] = strconv.FormatInt(stored.GetHistory(), 10)
	}
	if quota := retention.QuotaOf(stored, own.HistoryQuota); quota > 0 && quota == stored.GetHistoryQuota() {
		c.HistoryQuota, c.Applied[retention.QuotaSetting] = quota, strconv.FormatInt(quota, 10)
	}

	c.AcceptRateStated = c.statesAcceptRate()
	c.Config = c.withDefaults()
	c.Users, c.Groups = c.userSettings(), group.Settings{Members: c.GroupMembers, DeliveriesPerSecond: c.GroupDeliveries}
	c.Groups.HistoryBytes, c.Groups.TimeToLive = c.Users.HistoryBytes, c.TimeToLive
	return c
}

// describeApplied lists the cluster's values in force, without secrets. Without a table it has only their names.
func (c *InForce) describeApplied() string {
	values := c.FromCluster()
	if c.Settings == nil {
		return strings.Join(slices.Sorted(maps.Keys(values)), " ")
	}
	var all []string
	for _, s := range c.Settings.List(values) {
		if values[s.Name] != "" {
			all = append(all, s.Name+"="+s.Value)
		}
	}
	return strings.Join(all, " ")
}

func (c *InForce) drop(name, problem string) {
	delete(c.Applied, name)
	c.problems[name] = problem
}

// ConfigureAPI sets the fields of the REST API that the cluster can change.
func (c *Config) ConfigureAPI(to *api.Config) {
	to.Mode, to.GroupMembers = api.Mode(c.RegistrationMode()), c.GroupMembers
	to.Media.PublicURL = c.Media.PublicURL
	to.AccountsPerSecond, to.AccountsBurst = c.Login.PerSecond, c.Login.Burst
	to.RequestsPerSecond, to.RequestsBurst, to.ServerRate = c.Requests.PerSecond, c.Requests.Burst, api.Rate(c.ServerRequests)
	to.Typing, to.Signals = api.Rate(c.Session.Limits.Typing), api.Rate(c.Session.Limits.Signals)
	to.Media.MaxBytes, to.Media.DocumentMaxBytes, to.Media.VaultBytes = c.Media.MaxBytes, c.Media.DocumentMaxBytes, c.Media.VaultBytes
}

// statesAcceptRate reports whether the node or its cluster was given accept-rate, even with its default value.
func (c *InForce) statesAcceptRate() bool {
	const name = "accept-rate"
	if c.Applied[name] != "" || c.Conns.AcceptRate != 0 && c.Conns.AcceptRate != limits.AcceptRate {
		return true
	}
	return c.Settings != nil && slices.ContainsFunc(c.Settings.List(nil), func(s admin.Setting) bool {
		return s.Name == name && s.Source != "default"
	})
}
