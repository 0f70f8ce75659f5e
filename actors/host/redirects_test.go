package host

import (
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func (p *phone) redirect() {
	p.tell(&nodepb.Detach{Origin: p.origin, Moving: true})
	p.offline()
}

// expectPresence checks what watchers have heard since the last call, as "true" or "false" for online.
func (w *phones) expectPresence(want string) {
	w.t.Helper()
	var got []string
	for line := range strings.Lines(w.trace.String()) {
		if _, online, ok := strings.Cut(line, ": online "); ok {
			got = append(got, strings.TrimSpace(online))
		}
	}
	w.trace.Reset()
	if strings.Join(got, " ") != want {
		w.t.Fatalf("watchers heard %q, want %q", got, want)
	}
}

// Watchers hear nothing of a device that a drain redirects, and its departure loads nobody. Its next disconnect is an ordinary one.
func TestRedirectIsNotShown(t *testing.T) {
	w := newPhones(t)
	bob := w.connect("bob", 20)
	w.watch("bob")
	w.hibernate()

	w.do("bob", &nodepb.Detach{Origin: bob, Moving: true})
	w.after(time.Second)
	w.expectPresence("")
	if w.loads != 0 || !w.shard.AwaitsRedirects() {
		t.Errorf("%d loads; the shard awaits a redirect: %t", w.loads, w.shard.AwaitsRedirects())
	}
	w.watch("bob")
	w.expectPresence("true")

	bob = w.attach("bob", 1, 21)
	w.expectPresence("")
	w.do("bob", &nodepb.Detach{Origin: bob})
	w.after(time.Second)
	w.expectPresence("false")
	w.after(2 * limits.RedirectWait)
	w.expectPresence("")
}

// A user whose redirected device stays away goes offline once, after the wait, whatever its other device does meanwhile.
func TestRedirectWithoutReturn(t *testing.T) {
	for _, tabletRedirected := range []bool{false, true} {
		w := newPhones(t)
		w.link("bob")
		w.link("bob")
		phone, tablet := w.attach("bob", 1, 20), w.attach("bob", 2, 21)
		w.watch("bob")
		w.hibernate()

		w.do("bob", &nodepb.Detach{Origin: phone, Moving: true})
		w.do("bob", &nodepb.Detach{Origin: tablet, Moving: tabletRedirected})
		w.after(limits.RedirectWait - time.Second)
		w.expectPresence("")
		w.after(time.Second)
		w.after(time.Second)
		w.expectPresence("false")
		if !w.shard.AwaitsRedirects() {
			t.Error("the shard may change its leader before a slow disk has that")
		}
		w.after(expiryTime)
		if w.shard.AwaitsRedirects() {
			t.Error("the shard still awaits a redirect")
		}
	}
}

// The backend hears nothing of a redirect either, even from a new leader that never knew the session.
func TestRedirectRaisesNoWebhook(t *testing.T) {
	w := newWebhookWorld(t, []string{"user.online", "user.offline"})
	bob := w.register("bob2")
	bob.connect()
	w.expectEvents("bob2: user.online")
	bob.redirect()
	w.expectEvents()
	bob.connect()
	w.jump(2 * limits.RedirectWait)
	w.expectEvents()

	bob.redirect()
	w.jump(limits.RedirectWait)
	w.expectEvents("bob2: user.offline")

	bob.tell(&nodepb.Detach{Origin: &nodepb.Origin{User: "bob2", Device: 1, Conn: 999, Session: 1}, Moving: true})
	bob.connect()
	w.expectEvents()
}

// A message just before or during a redirect causes a notification only if the device stays away.
func TestRedirectCausesNoEarlyPush(t *testing.T) {
	c := newPushChat(t)
	c.bob.connect()
	c.ann.sendTo("bob2")
	c.bob.redirect()
	c.cat.sendTo("bob2")
	c.expectPushes()
	c.bob.fetch()
	c.jump(limits.PushBurst)
	c.expectPushes()

	c.bob.connect()
	c.bob.redirect()
	c.jump(limits.RedirectWait / 2)
	c.ann.sendTo("bob2")
	c.jump(limits.RedirectWait / 2)
	c.expectPushes("bob2/1 ann1")
}
