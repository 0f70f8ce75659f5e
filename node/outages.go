package node

import (
	"fmt"

	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/outbound/push"
	"github.com/rookery-im/rookery/outbound/webhooks"
	"github.com/rookery-im/rookery/transport/auth/webhook"
)

// This file names the outside services whose calls keep failing. An outage is a problem if clients
// notice it. If the node only retries later, the outage is a warning, which holds up no rolling restart.

// outage describes the error of a service, which may be nil.
func outage(kind, effect, setting string, err error) *status.Problem {
	if err == nil {
		return nil
	}
	return &status.Problem{Kind: kind, Cause: fmt.Sprintf("%s (%v)", effect, err), Next: "Check " + setting + ", and the service that it points to."}
}

// outages has the parts that call outside services. The first loop runs its checks, and also replaces the parts.
type outages struct {
	live     *settings.Live
	hook     *beforeSend
	auth     *authenticator
	webhooks *webhooks.Sender // may be nil
	push     func() *push.Sender
}

func (o outages) addTo(problems, warnings *status.Checks) {
	problems.Add(o.ofHook, o.ofRegistrar)
	warnings.Add(o.ofReceiver, o.ofPush)
}

func (o outages) ofHook() *status.Problem {
	c := o.live.Load().BeforeSend
	if c.URL == "" || o.hook.caller == nil {
		return nil
	}
	effect := "it refuses sends, because its before-send hook is failing"
	if c.OnFailure == "allow" {
		effect = "it accepts sends unchecked, because its before-send hook is failing"
	}
	return outage("before-send", effect, "before-send-url", o.hook.caller.Outage())
}

func (o outages) ofRegistrar() *status.Problem {
	registrar, ok := o.auth.registrar.(*webhook.Webhook)
	if !ok || o.live.Load().RegistrationMode() != "webhook" {
		return nil
	}
	return outage("registration", "it refuses registrations, because the registration webhook is failing", "registration-webhook", registrar.Outage())
}

func (o outages) ofReceiver() *status.Problem {
	if o.webhooks == nil || o.live.Load().Events.URL == "" {
		return nil
	}
	return outage("webhook", "its webhook events are queued, because the receiver is not accepting them", "webhook-url", o.webhooks.Outage())
}

func (o outages) ofPush() *status.Problem {
	return outage("push", "its push notifications fail", "the push settings", o.push().Outage())
}
