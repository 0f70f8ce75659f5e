package node

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/retention"
	"github.com/rookery-im/rookery/internal/hook"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/internal/service"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
	"github.com/rookery-im/rookery/transport/api"
)

// LiveField returns a pointer to the field of a setting that the cluster can change while the node
// runs, or nil for any other name. The cluster stores the field's JSON, so its type must not change.
//
// Read such a setting from n.live.Load() instead of n.cfg. Older nodes refuse a new one, so it needs a feature level.
func (c *Config) LiveField(name string) any {
	if field := c.failSafeField(name); field != nil {
		return field
	}

	rates := &c.Session.Limits
	return map[string]any{
		"registration": &c.Registration, "invite-life": &c.InviteLife,
		"users-cannot": &c.Rules.Cannot, "strangers-per-day": &c.Rules.Strangers, "strangers-per-day-new": &c.Rules.NewStrangers,
		"rate-sends": &rates.Sends, "rate-frames": &rates.Frames, "rate-hello": &rates.Hellos,
		"rate-typing": &rates.Typing, "rate-watch": &rates.Watch, "rate-signals": &rates.Signals,
		"rate-login": &c.Login, "rate-requests": &c.Requests, "rate-server": &c.ServerRequests, "accept-rate": &c.Conns.AcceptRate,
		"mailbox-entries": &c.MailboxEntries, "mailbox-size": &c.MailboxBytes, "push-delay": &c.PushDelay,
		retention.QuotaSetting: &c.HistoryQuota,
		"group-members":        &c.GroupMembers, "group-deliveries": &c.GroupDeliveries,
		"media-size": &c.Media.MaxBytes, "media-document-size": &c.Media.DocumentMaxBytes, "media-quota": &c.Media.Quota, "vault-size": &c.Media.VaultBytes,
		"webhook-url": &c.Events.URL, "webhook-events": &c.Events.Types, "webhook-users": &c.Events.Users, "webhook-queue-size": &c.Events.QueueBytes,
		"log-level": &c.logLevel, retention.HistorySetting: &c.History,
	}[name]
}

// SetLiveField stores a value of the cluster in a result of LiveField.
func SetLiveField(field any, value string) error {
	if field == nil {
		return errors.New("this version cannot change it while it runs")
	}
	to := reflect.ValueOf(field).Elem()
	decoded := reflect.New(to.Type()) // not the field, whose list other configurations share
	if json.Unmarshal([]byte(value), decoded.Interface()) != nil {
		return errors.New("this version cannot read the value")
	}
	to.Set(decoded.Elem())
	return nil
}

// acceptRateKey is the key under which the cluster stores accept-rate. Every other key is its setting's name.
const acceptRateKey = "newcomers"

func keyOfSetting(name string) string {
	if name == "accept-rate" {
		return acceptRateKey
	}
	return name
}

func settingOfKey(key string) string {
	if key == acceptRateKey {
		return "accept-rate"
	}
	return key
}

// sources are what decides the configuration in force, besides the node's own.
type sources struct {
	stated    service.Values
	inherited service.Inheritance
	stored    *controlpb.Settings
	hasView   bool
	number    uint16 // of the node in that view

	agreedHistory time.Duration // see control.View.AgreedHistory
}

// liveConfig is a node's own configuration, with the inherited values and then the stored ones over it. It is immutable.
type liveConfig struct {
	Config
	sources
	inForce  service.Values
	taken    map[string]string // the values in Config that are inherited, or a drill's
	origins  map[string]string // of those
	applied  map[string]string // the stored values that are in Config
	problems map[string]string // why a stored value is not applied, or does not work
	faults   []*Fault          // of the settings that the node uses
	shared   map[string]string // what `ctl status` compares
	lacks    service.Needs
	spare    []string // the files that Config lacks because nothing uses them
	ownQuota int64    // the history-quota that the node offers
	warnings []settingWarning

	acceptRateStated bool

	users  user.Settings
	groups group.Settings
	filter *hook.Filter // nil without a webhook
}

// overlay applies the inherited values, and the stored ones that suit them.
func overlay(own Config, from sources) *liveConfig {
	stored := from.stored
	c := &liveConfig{
		Config: own, sources: from, inForce: control.InForce(from.stated, from.inherited, stored),
		taken: map[string]string{}, origins: map[string]string{}, applied: map[string]string{}, problems: map[string]string{},
	}
	for key, value := range stored.GetValues() {
		c.applied[settingOfKey(key)] = value
	}
	usable := maps.Clone(c.stated)
	maps.DeleteFunc(usable, func(name, _ string) bool { return own.unusable[name] != nil })
	c.lacks = service.Lacks(own.Place.serviceRoles(), usable, c.inForce)

	if c.inherit(); stored.GetDrill() {
		c.turnOffCalls()
	}
	own, c.ownQuota = c.Config, c.HistoryQuota

	for dropped := true; dropped; dropped = c.dropFaulty() {
		c.Config = own
		for name, value := range c.applied {
			if err := SetLiveField(c.LiveField(name), value); err != nil {
				c.drop(name, name+": "+err.Error())
			}
		}
		c.spare = c.dropSpareFiles()
		// Keep the filter of a URL that is dropped, so that its events wait for a node that can sign them.
		if filter, err := hook.NewFilter(c.Events.Types, c.Events.Users); err == nil && c.Events.URL != "" {
			c.filter = filter
		}
	}
	if c.problems["registration"] != "" && c.Issuer.Name == "" { // the node's own mode may admit more than the cluster's
		c.Registration, c.applied["registration"] = "closed", `"closed"`
	}
	c.History = retention.HistoryOf(stored, from.agreedHistory)
	if max(c.History, own.History) > 0 && c.History == time.Duration(stored.GetHistory()) {
		c.applied[retention.HistorySetting] = strconv.FormatInt(stored.GetHistory(), 10)
	}
	if quota := retention.QuotaOf(stored, own.HistoryQuota); quota > 0 && quota == stored.GetHistoryQuota() {
		c.HistoryQuota, c.applied[retention.QuotaSetting] = quota, strconv.FormatInt(quota, 10)
	}

	c.acceptRateStated = c.statesAcceptRate()
	c.Events.QueueBytes, c.Backup = cmp.Or(c.Events.QueueBytes, limits.WebhookQueue), c.Backup.withDefaults()
	c.Media, c.users = c.Media.withDefaults(), c.Config.users()
	c.groups = group.Settings{Members: cmp.Or(c.GroupMembers, limits.GroupMembers), DeliveriesPerSecond: cmp.Or(c.GroupDeliveries, limits.GroupDeliveries)}
	c.groups.HistoryBytes, c.groups.TimeToLive = c.users.HistoryBytes, c.TimeToLive
	return c
}

// describeApplied lists the cluster's values in force, without secrets. Without a table it has only their names.
func (c *liveConfig) describeApplied() string {
	values := c.fromCluster()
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

func (c *liveConfig) drop(name, problem string) {
	delete(c.applied, name)
	c.problems[name] = problem
}

// configureAPI sets the fields of the REST API that the cluster can change.
func (c *Config) configureAPI(to *api.Config) {
	to.Mode, to.GroupMembers = api.Mode(c.RegistrationMode()), c.GroupMembers
	if to.Mode == api.Open && c.Registration == "" && c.Issuer.Name == "" { // a proxy may exist that no setting names
		to.Mode = api.Local
	}
	to.Media.PublicURL = c.Media.PublicURL
	to.AccountsPerSecond, to.AccountsBurst = c.Login.PerSecond, c.Login.Burst
	to.RequestsPerSecond, to.RequestsBurst, to.ServerRate = c.Requests.PerSecond, c.Requests.Burst, api.Rate(c.ServerRequests)
	to.Typing, to.Signals = api.Rate(c.Session.Limits.Typing), api.Rate(c.Session.Limits.Signals)
	to.Media.MaxBytes, to.Media.DocumentMaxBytes, to.Media.VaultBytes = c.Media.MaxBytes, c.Media.DocumentMaxBytes, c.Media.VaultBytes
}
