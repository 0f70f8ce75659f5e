package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/retention"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/transport/admin"
)

// OwnLimits returns the settings by which this node would delete. A gateway deletes nothing.
func (c *Config) OwnLimits() control.Limits {
	if !c.Place.isDataNode() {
		return control.Limits{}
	}
	own := control.Limits{
		TimeToLive:        c.TimeToLive,
		MailboxEntries:    c.MailboxEntries,
		MailboxBytes:      c.MailboxBytes,
		WebhookQueueBytes: c.Events.QueueBytes,
	}
	if b := c.Backup; b.To != "" {
		own.BackupEvery, own.BackupKeep = b.Every, b.Keep
	}
	return own
}

// inherit puts the inherited values into the configuration.
func (c *InForce) inherit() {
	for name, from := range c.inherited {
		isFile := from.Value == service.File && c.ServiceFiles()[name] != nil
		if isFile || name == retention.HistorySetting || from.Value == c.serviceValue(name) { // package retention keeps history
			continue
		}

		origin := admin.OriginRemembered
		if from.Node != 0 {
			origin = fmt.Sprint("node ", from.Node)
		}
		c.take(name, from.Value, origin)
	}
}

// turnOffCalls keeps a drill from calling other services, whatever the node or the cluster says.
func (c *InForce) turnOffCalls() {
	wanted := c.inherited.Over(c.Stated)
	maps.Copy(wanted, c.Applied)
	for name, off := range service.Drill(wanted) {
		if c.take(name, off, admin.OriginDrill); c.liveField(name) != nil {
			c.Applied[name] = off
		}
	}
}

func (c *InForce) take(name, value, origin string) {
	if err := setField(c.serviceField(name), value); err != nil {
		c.problems[name] = name + ": " + err.Error()
		return
	}
	c.taken[name], c.origins[name] = value, origin
}

// FromCluster returns every value in force that is not the node's own.
func (c *InForce) FromCluster() map[string]string {
	values := map[string]string{}
	maps.Copy(values, c.taken)
	maps.Copy(values, c.Applied)
	return values
}

// origin returns admin.Setting.Origin.
func (c *InForce) origin(name string) string {
	if c.Applied[name] != "" && c.origins[name] != admin.OriginDrill {
		return ""
	}
	return c.origins[name]
}

// HoldsUpJobs reports whether events or notifications would wait in the shards that the node leads.
func (c *InForce) HoldsUpJobs() bool {
	return slices.ContainsFunc([]string{"webhook-url", "push-apns-key-id", "push-fcm-credentials-file"}, c.Lacks.Stops)
}

// RefusesClients returns why clients can log in or send only at other nodes, or nil.
func (c *InForce) RefusesClients() error {
	if c.Lacks.Stops("issuer") || c.Lacks.Stops("before-send-url") {
		return fmt.Errorf("this node lacks %v", c.Lacks)
	}
	return nil
}

func (v *Live) LackProblems() (found []status.Problem) {
	c := v.Load()
	for _, name := range slices.Sorted(maps.Keys(c.unusable)) {
		found = append(found, status.Problem{
			Kind:  "missing-file",
			Cause: fmt.Sprintf("it has started without a file (%v), so work that needs the file is delayed or left to other nodes", c.unusable[name]),
			Next:  "Repair the file, and restart the node.",
		})
	}
	for _, need := range c.Lacks {
		if c.problems[need.For] == "" && c.unusable[need.File] == nil {
			found = append(found, status.Problem{
				Kind:  "missing-file",
				Cause: fmt.Sprintf("it lacks %v, so work that needs the file is delayed or left to other nodes", need),
				Next:  "Restart the node with that setting, and use the same file as the other nodes.",
			})
		}
	}
	return found
}

// serviceWarnings finds a drill, backups without a key, and what the node was given in vain.
func (c *InForce) serviceWarnings(own *Config) (found []settingWarning) {
	warn := func(kind, cause, next string) {
		found = append(found, settingWarning{Problem: status.Problem{Kind: kind, Cause: cause, Next: next}})
	}

	if c.Stored.GetDrill() {
		warn("drill", "it belongs to a drill (a test cluster), so it calls no webhook, sends no push notification and writes to no bucket or backup",
			"For production use, restore again without --drill.")
	} else if len(c.spare) > 0 && c.HasView {
		warn("unused-file", "no setting uses its "+strings.Join(c.spare, ", "), "Add the settings that use the file, or remove the file's setting.")
	}

	if makesBackups := c.Place.isDataNode() && c.Backup.To != "" && !c.Lacks.Stops("backup-to"); makesBackups && c.Backup.KeyFile == "" {
		warn("backup-key", "its scheduled backups are not encrypted, and contain all messages and the token signing keys", "Set backup-key-file.")
	}

	if names := c.unstated(); len(names) > 0 {
		next := fmt.Sprintf("To remove an inherited value from every node, run `rookery ctl setting unset %s`, which shows the change and asks first.", names[0])
		if c.liveField(names[0]) != nil {
			next = fmt.Sprintf("Keep or change each value with a command such as `rookery ctl setting set %s VALUE`. %s", names[0], next)
		}
		warn("remembered", "it uses inherited values that are no longer in any node's configuration: "+strings.Join(names, ", "), next)
	}

	var raised []string
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(c.taken))) {
		if row(name).deletes && c.Stated[name] != "" && c.Applied[name] == "" {
			raised = append(raised, fmt.Sprintf("%s is %s, not its own %s", name, c.limitText(name), own.limitText(name)))
		}
	}
	if len(raised) > 0 {
		warn("limit", "it uses the higher limits of the cluster ("+strings.Join(raised, "; ")+")",
			"Lower a limit with `rookery ctl setting set SETTING VALUE`, which asks first, or remove the node's own value.")
	}
	return found
}

// unstated returns the settings that the node uses although no file or command names them.
func (c *InForce) unstated() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(c.inherited)) {
		isUsed := service.Settings[name].UsedBy&c.Place.serviceRoles() != 0 && c.origin(name) == admin.OriginRemembered
		if c.inherited[name].Unstated && (isUsed || c.Lacks.Has(name)) {
			names = append(names, name)
		}
	}
	return names
}

func (c *Config) limitText(name string) string {
	if d, ok := c.serviceField(name).(*time.Duration); ok {
		return d.String()
	}
	return lines(*row(name), c)
}
