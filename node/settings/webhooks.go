package settings

import (
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/hook"
	"github.com/rookery-im/rookery/internal/limits"
)

func webhooks() []Setting {
	return []Setting{{
		Name: "webhook-url", Scope: Service, Doc: "Receiver of events such as accepted messages (see docs/developers/webhooks.md)",
		kind: receiver(func(c *Config) *string { return &c.Node.Events.URL }),
	}, {
		Name: "webhook-secret-file", Scope: ServiceFile, Doc: "Secret that signs the events: whsec_ and base64. Reloaded when it changes. It may be given without webhook-url, so that the cluster can set one later",
		kind: file(func(c *Config) *string { return &c.Node.Events.SecretFile }),
	}, {
		Name: "webhook-events", Scope: Service, Doc: "Types of event to send. If empty, all; or with webhook-users, those about messages",
		kind: list(func(c *Config) *[]string { return &c.Node.Events.Types }, word("a list of "+strings.Join(hook.Names(), ", "), hook.Names()...)),
	}, {
		Name: "webhook-users", Scope: Service, Doc: "Limits the events about messages to those for these users, such as bots",
		kind: list(func(c *Config) *[]string { return &c.Node.Events.Users }, form[string]{"a list of user ids", printable, identity}),
	}, {
		Name: "webhook-queue-size", Scope: Service, Doc: "Events that may wait in each shard before messages for bots without a device get mailbox_full",
		kind: scalar(func(c *Config) *int { return &c.Node.Events.QueueBytes }, within(size[int](), 4<<10, 1<<30)),
	}, {
		Name: "before-send-url", Scope: Service, Doc: "Backend that allows, refuses or rewrites each message of a user (see docs/developers/before-send.md). Needs webhook-secret-file",
		kind: receiver(func(c *Config) *string { return &c.Node.BeforeSend.URL }),
	}, {
		Name: "before-send-timeout", Scope: Service, Doc: "How long a message waits for that backend",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.BeforeSend.Timeout }, within(duration(), time.Millisecond, limits.BeforeSendTimeoutMax)),
	}, {
		Name: "before-send-on-failure", Scope: Service, Doc: "What happens to a message without a valid answer in time. Clients retry a refused one",
		kind: scalar(func(c *Config) *string { return &c.Node.BeforeSend.OnFailure }, word("refuse or allow", "refuse", "allow")),
	}}
}
