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
		Name: "webhook-url", Scope: Service, Doc: "URL that receives webhook events, such as accepted messages (see docs/developers/webhooks.md)",
		kind: receiver(func(c *Config) *string { return &c.Events.URL }), check: webhooks.CheckURL,
		usedBy: dataNodes, safer: service.Given, isOffInDrill: true, try: byURL(webhooks.Try),
	}, {
		Name: "webhook-secret-file", Scope: ServiceFile, Doc: "File with the secret that signs webhook events. The secret consists of the prefix `whsec_` and a base64 string. The file is reloaded when it changes. You can configure this file first, and set webhook-url for the whole cluster later",
		kind: file(func(c *Config) *string { return &c.Events.SecretFile }), content: parsedBy(signing.Read),
		needed: append(by(gateways, "before-send-url"), by(dataNodes, "webhook-url")...),
	}, {
		Name: "webhook-events", Scope: Service, Doc: "Event types to send to the webhook. If the list is empty, all types are sent. However, if webhook-users is set, an empty list selects only the message events",
		kind:   list(func(c *Config) *[]string { return &c.Events.Types }, word("a list of "+strings.Join(hook.Names(), ", "), hook.Names()...)),
		usedBy: dataNodes, safer: service.Narrower, feature: "webhook-url", isCheckedWhileOff: true,
	}, {
		Name: "webhook-users", Scope: Service, Doc: "Send message events only for messages to these users, such as bots",
		kind:   list(func(c *Config) *[]string { return &c.Events.Users }, form[string]{"a list of user ids", printable, identity}),
		usedBy: dataNodes, safer: service.Narrower, feature: "webhook-url", inherited: first, isCheckedWhileOff: true,
	}, {
		Name: "webhook-queue-size", Scope: Service, Doc: "Maximum size of each shard's queue of webhook events. While the queue is full, a message to a webhook-only bot (a bot without a device) fails with the error `mailbox_full`",
		kind: scalar(func(c *Config) *int { return &c.Events.QueueBytes }, within(size[int](), 4<<10, 1<<30)), byDefault: limits.WebhookQueue, zero: isDefault,
		usedBy: dataNodes, safer: service.Larger, deletes: true,
	}, {
		Name: "before-send-url", Scope: Service, Doc: "URL of the before-send hook, a backend that allows, refuses or rewrites each message that a user sends (see docs/developers/before-send.md). The hook requires webhook-secret-file",
		kind: receiver(func(c *Config) *string { return &c.BeforeSend.URL }), check: webhooks.CheckURL,
		usedBy: gateways, safer: service.Given, failsSafely: true, isOffInDrill: true, try: byURL(webhooks.Try),
	}, {
		Name: "before-send-timeout", Scope: Service, Doc: "How long the server waits for the before-send hook to respond",
		kind: scalar(func(c *Config) *time.Duration { return &c.BeforeSend.Timeout }, within(duration(), time.Millisecond, limits.BeforeSendTimeoutMax)), byDefault: limits.BeforeSendTimeout,
		usedBy: gateways, safer: service.Larger, failsSafely: true, feature: "before-send-url",
	}, {
		Name: "before-send-on-failure", Scope: Service, Doc: "Whether to refuse or allow a message if the before-send hook returns no valid response in time. If the message is refused, the client retries it",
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
		check(c.SecretFile != "", "webhook-url,webhook-secret-file", "webhooks are signed, so they need a file with a secret, which must be set when the node starts (see docs/developers/webhooks.md)")
	}
	_, err := hook.NewFilter(c.Types, c.Users)
	check(err == nil, "webhook-events", "%v", err)
	check(len(c.Users) <= limits.WebhookUsers, "webhook-users", "%d users exceed the limit of %d", len(c.Users), limits.WebhookUsers)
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
