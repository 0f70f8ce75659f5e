package settings

import (
	"net/netip"
	"strings"
	"time"

	"github.com/rookery-im/rookery/node"
)

func pushServices() []Setting {
	push := func(c *Config) *node.PushConfig { return &c.Node.Push }
	return []Setting{{
		Name: "push-delay", Scope: Service, Doc: "How long a connected device has to ack a message before it gets a push notification",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.PushDelay }, within(duration(), time.Millisecond, time.Minute)),
	}, {
		Name: "push-allow-networks", Scope: Service, Doc: "Private networks that Web Push endpoints may be in, over http as well. Any user can make the node post to any port there (see docs/operators/push.md)",
		kind: list(func(c *Config) *[]netip.Prefix { return &push(c).AllowNetworks }, network()),
	}, {
		Name: "push-contact", Scope: Service, Doc: "Where Web Push services can reach the operator. If empty, they are given Rookery's home page",
		kind: respelled(text(func(c *Config) *string { return &push(c).Contact }, "an email address or https URL"), withMailto),
	}, {
		Name: "push-apns-key-file", Scope: ServiceFile, Doc: "The .p8 key that turns on APNs. Read at start",
		kind: file(func(c *Config) *string { return &push(c).APNsKeyFile }),
	}, {
		Name: "push-apns-key-id", Scope: Service, Doc: "Id of the APNs key",
		kind: text(func(c *Config) *string { return &push(c).APNsKeyID }, "10 letters and digits"),
	}, {
		Name: "push-apns-team-id", Scope: Service, Doc: "Id of the Apple developer team",
		kind: text(func(c *Config) *string { return &push(c).APNsTeamID }, "10 letters and digits"),
	}, {
		Name: "push-apns-topic", Scope: Service, Doc: "Bundle id of the app",
		kind: text(func(c *Config) *string { return &push(c).APNsTopic }, "a bundle id"),
	}, {
		Name: "push-apns-url", Scope: Service, Doc: "Address of a relay or test server that replaces Apple's production and sandbox servers. http only on loopback",
		kind: endpoint(func(c *Config) *string { return &push(c).APNsURL }, "an https or http URL", "https", "http"),
	}, {
		Name: "push-fcm-credentials-file", Scope: ServiceFile, Doc: "JSON key of a Firebase service account, which turns on FCM. Read at start",
		kind: file(func(c *Config) *string { return &push(c).FCMCredentialsFile }),
	}, {
		Name: "push-fcm-url", Scope: Service, Doc: "Address of a relay or test server that replaces Google's. http only on loopback",
		kind: endpoint(func(c *Config) *string { return &push(c).FCMURL }, "an https or http URL", "https", "http"),
	}}
}

// withMailto turns a plain email address into a URL.
func withMailto(contact string) (string, error) {
	if strings.Contains(contact, "@") && !strings.Contains(contact, ":") {
		return "mailto:" + contact, nil
	}
	return contact, nil
}
