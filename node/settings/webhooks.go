package settings

import (
	"strings"

	"github.com/rookery-im/rookery/internal/hook"
)

func webhooks() []Setting {
	return []Setting{{
		Name: "webhook-url", Doc: "Receiver of events such as accepted messages (see docs/webhooks.md). Give every data node the same webhook settings",
		kind: receiver(func(c *Config) *string { return &c.Node.Events.URL }),
	}, {
		Name: "webhook-secret-file", Doc: "Secret that signs the events: whsec_ and base64. Reloaded when it changes. It may be given without webhook-url, so that the cluster can set one later",
		kind: file(func(c *Config) *string { return &c.Node.Events.SecretFile }),
	}, {
		Name: "webhook-events", Doc: "Types of event to send. If empty, all; or with webhook-users, those about messages",
		kind: list(func(c *Config) *[]string { return &c.Node.Events.Types }, word("a list of "+strings.Join(hook.Names(), ", "), hook.Names()...)),
	}, {
		Name: "webhook-users", Doc: "Limits the events about messages to those for these users, such as bots",
		kind: list(func(c *Config) *[]string { return &c.Node.Events.Users }, form[string]{"a list of user ids", printable, identity}),
	}, {
		Name: "webhook-queue-size", Doc: "Events that may wait in each shard. Beyond it, new events are dropped",
		kind: scalar(func(c *Config) *int { return &c.Node.Events.QueueBytes }, within(size[int](), 4<<10, 1<<30)),
	}}
}
