package settings

import (
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/outbound/signing"
	"github.com/rookery-im/rookery/outbound/webhooks"
)

func webhookRows() []Setting {
	return []Setting{{
		Name: "webhook-url", Scope: Service, Doc: "Receiver of events such as accepted messages (see docs/developers/webhooks.md)",
		kind: receiver(func(c *Config) *string { return &c.Events.URL }), check: webhooks.CheckURL,
		usedBy: dataNodes, safer: service.Given, isOffInDrill: true, try: byURL(webhooks.Try),
	}, {
		Name: "webhook-secret-file", Scope: ServiceFile, Doc: "Secret that signs the events: whsec_ and base64. Reloaded when it changes. It may be given without webhook-url, so that the cluster can set one later",
		kind: file(func(c *Config) *string { return &c.Events.SecretFile }), content: parsedBy(signing.Read),
		needed: append(by(gateways, "before-send-url"), by(dataNodes, "webhook-url")...),
	}, {
		Name: "webhook-events", Scope: Service, Doc: "Types of event to send. If empty, all; or with webhook-users, those about messages",
		kind:   list(func(c *Config) *[]string { return &c.Events.Types }, word("a list of "+strings.Join(hook.Names(), ", "), hook.Names()...)),
		usedBy: dataNodes, safer: service.Narrower, feature: "webhook-url", isCheckedWhileOff: true,
	}, {
		Name: "webhook-users", Scope: Service, Doc: "Limits the events about messages to those for these users, such as bots",
		kind:   list(func(c *Config) *[]string { return &c.Events.Users }, form[string]{"a list of user ids", printable, identity}),
		usedBy: dataNodes, safer: service.Narrower, feature: "webhook-url", inherited: first, isCheckedWhileOff: true,
	}, {
		Name: "webhook-queue-size", Scope: Service, Doc: "Events that may wait in each shard before messages for bots without a device get mailbox_full",
		kind: scalar(func(c *Config) *int { return &c.Events.QueueBytes }, within(size[int](), 4<<10, 1<<30)), byDefault: limits.WebhookQueue, zero: isDefault,
		usedBy: dataNodes, safer: service.Larger, deletes: true,
	}, {
		Name: "before-send-url", Scope: Service, Doc: "Backend that allows, refuses or rewrites each message of a user (see docs/developers/before-send.md). Needs webhook-secret-file",
		kind: receiver(func(c *Config) *string { return &c.BeforeSend.URL }), check: webhooks.CheckURL,
		usedBy: gateways, safer: service.Given, failsSafely: true, isOffInDrill: true, try: byURL(webhooks.Try),
	}, {
		Name: "before-send-timeout", Scope: Service, Doc: "How long a message waits for that backend",
		kind: scalar(func(c *Config) *time.Duration { return &c.BeforeSend.Timeout }, within(duration(), time.Millisecond, limits.BeforeSendTimeoutMax)), byDefault: limits.BeforeSendTimeout,
		usedBy: gateways, safer: service.Larger, failsSafely: true, feature: "before-send-url",
	}, {
		Name: "before-send-on-failure", Scope: Service, Doc: "What happens to a message without a valid answer in time. Clients retry a refused one",
		kind: scalar(func(c *Config) *string { return &c.BeforeSend.OnFailure }, word("refuse or allow", "refuse", "allow")), byDefault: "refuse",
		usedBy: gateways, safer: service.Refusing, failsSafely: true, feature: "before-send-url", inherited: first,
	}}
}

// EventsConfig configures the webhooks that report events. Config.Webhook, in contrast,
// approves registrations.
type EventsConfig struct {
	// URL is the receiver's. If it is empty, no events are raised.
	URL        string
	SecretFile string
	// Types are the events to send, and Users those whose messages are sent. See hook.NewFilter.
	Types, Users []string
	// QueueBytes is how much may wait in one shard before its bots take no messages. 0 means the default.
	QueueBytes int
}

func (c EventsConfig) check(check func(ok bool, settings, problem string, args ...any)) {
	if c.URL != "" {
		check(c.SecretFile != "", "webhook-url,webhook-secret-file", "webhooks are signed, so they need a file with a secret, named when the node starts (see docs/developers/webhooks.md)")
	}
	_, err := hook.NewFilter(c.Types, c.Users)
	check(err == nil, "webhook-events", "%v", err)
	check(len(c.Users) <= limits.WebhookUsers, "webhook-users", "%d users are more than %d", len(c.Users), limits.WebhookUsers)
	for _, user := range c.Users {
		err := ident.CheckUser(user)
		check(err == nil, "webhook-users", "%q: %v", user, err)
	}
}

// checkUnusedFilter is for a node's own settings. The cluster may have a filter before its URL.
func (c EventsConfig) checkUnusedFilter() (errs []error) {
	if c.URL == "" && len(c.Types) > 0 {
		errs = append(errs, &Fault{[]string{"webhook-url", "webhook-events"}, "events are given, but no URL; give a URL, or unset the events too"})
	}
	if c.URL == "" && len(c.Users) > 0 {
		errs = append(errs, &Fault{[]string{"webhook-url", "webhook-users"}, "users are given, but no URL; give a URL, or unset the users too"})
	}
	return errs
}

func (c Config) checkBeforeSend(check func(ok bool, settings, problem string, args ...any)) {
	if c.BeforeSend.URL != "" {
		check(c.Events.SecretFile != "", "before-send-url,webhook-secret-file", "the hook's requests are signed, so it needs a file with a secret (see docs/developers/before-send.md)")
	}
}
