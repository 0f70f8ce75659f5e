package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/internal/service"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// A stored value that does not suit a node must neither stop it nor open registration.
func TestOverlay(t *testing.T) {
	asking := func(c *Config) { c.Registration, c.Webhook = "webhook", Webhook{"https://example.org", "secret"} }
	for name, c := range map[string]struct {
		own            func(*Config)
		setting, value string
		problem, mode  string
	}{
		"closing a node that asks a webhook": {asking, "registration", `"closed"`, "", "closed"},
		"no webhook to ask":                  {func(*Config) {}, "registration", `"webhook"`, "a URL to ask", "closed"},
		"a data node asks nobody":            {func(c *Config) { c.Place.Roles = []string{"data"} }, "registration", `"webhook"`, "", "webhook"},
		"a newer mode":                       {func(*Config) {}, "registration", `"email"`, "none of", "closed"},
		"a newer setting":                    {func(*Config) {}, "colour", `"red"`, "cannot change it", "open"},
		"another type":                       {func(*Config) {}, "rate-sends", `5`, "cannot read", "open"},
		"no secret":                          {func(*Config) {}, "webhook-url", `"https://example.org"`, "secret", "open"},
	} {
		own := DefaultConfig()
		own.Registration = "open"
		c.own(&own)
		got := overlay(own, sources{stored: &controlpb.Settings{Values: map[string]string{c.setting: c.value, "mailbox-entries": "8"}}})
		if problem := got.problems[c.setting]; !strings.Contains(problem, c.problem) || c.problem == "" && problem != "" {
			t.Errorf("%s: the problem is %q, want %q", name, problem, c.problem)
		}
		if got.Registration != c.mode || got.users.MailboxEntries != 8 || got.Events.URL != "" {
			t.Errorf("%s: registration %s, %d entries, URL %q", name, got.Registration, got.users.MailboxEntries, got.Events.URL)
		}
		if (got.filter != nil) != (c.setting == "webhook-url") {
			t.Errorf("%s: events are raised: %v", name, got.filter != nil)
		}
	}
}

// Each node says what a change lacks. The details of a feature may come before the setting that turns it on.
func TestCheckNamesWhatIsMissing(t *testing.T) {
	const idp, bucket = `"https://id.example.org"`, `"s3://media"`
	for _, c := range []struct {
		role   string
		values map[string]string
		want   string
	}{
		{"gateway", map[string]string{"before-send-url": idp}, "webhook-secret-file"},
		{"data", map[string]string{"before-send-url": idp}, ""},
		{"gateway", map[string]string{"issuer-keys": idp, "issuer-audience": `"chat"`}, ""},
		{"gateway", map[string]string{"issuer": idp}, "issuer-keys"},
		{"gateway", map[string]string{"issuer": idp, "issuer-keys": idp}, ""},
		{"gateway", map[string]string{"ice-servers": `["turn:example.org"]`}, "turn-secret-file"},
		{"data", map[string]string{"media-s3-endpoint": idp, "backup-keep": "9", "push-apns-topic": `"a.b"`}, ""},
		{"data", map[string]string{"media-s3-endpoint": idp, "media-store": bucket}, "media-s3-secret-file"},
		{"data", map[string]string{"push-apns-key-id": `"AAAAAAAAAA"`}, "push-apns-key-file"},
		{"data", map[string]string{"backup-to": bucket}, "backup-s3-endpoint"},
		{"data", map[string]string{"webhook-users": `["bot"]`, "webhook-events": `["message.read"]`}, ""},
		{"data", map[string]string{"webhook-users": `["no one"]`}, "webhook-users"},
		{"gateway", map[string]string{"token-life": "1000000"}, "whole number of seconds"},
		{"gateway", map[string]string{"backup-to": bucket}, ""},
	} {
		own := DefaultConfig()
		own.Data, own.Place.Roles = t.TempDir(), []string{c.role}
		v := &live{own: &own}
		v.replace(nil)
		if got := v.Check(c.values); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("a %s node says %q of %v", c.role, got, c.values)
		}
	}
}

// A member that returns without the secret must not let messages pass unchecked.
func TestAHookOfTheClusterStaysWithoutItsSecret(t *testing.T) {
	c := overlay(DefaultConfig(), sources{stored: &controlpb.Settings{Values: map[string]string{"before-send-url": `"https://example.org"`}}})
	if c.BeforeSend.URL == "" || c.refusesClients() == nil || !strings.Contains(c.problems["before-send-url"], "webhook-secret-file") {
		t.Errorf("the URL is %q, and the problems are %v", c.BeforeSend.URL, c.problems)
	}
}

// A node that a program starts obeys the cluster, and changes made at the same time all count.
func TestEmbeddedNodesObeyTheCluster(t *testing.T) {
	t.Parallel()
	defer http.DefaultClient.CloseIdleConnections()
	w := &testCluster{t: t}
	nodes := []*Node{w.start(t.TempDir(), func(c *Config) { c.Loops = 2 }), w.start(t.TempDir(), nil)}
	defer w.end(nodes[1], nodes[0])
	w.until(nodes[1], "it is not ready", ready(2))
	var changes sync.WaitGroup
	for i, name := range []string{"mailbox-entries", "group-members", "group-deliveries", "newcomers"} {
		changes.Go(func() {
			set := func(next *controlpb.Settings) error {
				next.Values[name] = "40"
				return nil
			}
			if pending, err := nodes[i%2].cluster.ChangeSettings(t.Context(), set); err != nil || len(pending) > 0 {
				t.Errorf("%s: %v, pending %v", name, err, pending)
			}
		})
	}
	changes.Wait()
	for _, n := range nodes {
		for _, l := range n.loops {
			c := l.settings.Load()
			if got := fmt.Sprint(c.MailboxEntries, c.GroupMembers, c.GroupDeliveries, c.Conns.AcceptRate); got != "40 40 40 40" {
				t.Errorf("node %d, loop %d has %s", n.dir.Number(), l.index, got)
			}
		}
	}
	if status, text := w.admin(nodes[0], "GET", "/v1/settings"); status != http.StatusNotImplemented {
		t.Errorf("a list without Config.Settings: %d %s", status, text)
	}
}

// plainTable takes every name and value as it is typed.
type plainTable struct{}

func (plainTable) Name(typed string) (string, error)              { return typed, nil }
func (plainTable) Encode(_, text string) (string, error)          { return text, nil }
func (plainTable) List(map[string]string) []Setting               { return nil }
func (plainTable) SharedWith(map[string]string) map[string]string { return nil }

// Nodes of 0.8 know accept-rate only under its stored key, and existing clusters have that key.
func TestAcceptRateKeepsItsStoredKey(t *testing.T) {
	t.Parallel()
	w := &testCluster{t: t}
	n := w.start(t.TempDir(), func(c *Config) { c.Settings = plainTable{} })
	defer w.end(n)
	w.until(n, "it is not ready", ready(1))

	h := settingsAdmin{live: &n.live, cluster: n.cluster, number: n.dir.Number}
	for _, c := range []struct{ method, want string }{{http.MethodPut, "40"}, {http.MethodDelete, ""}} {
		r := httptest.NewRequestWithContext(t.Context(), c.method, "/", strings.NewReader(`{"value":"40"}`))
		r.SetPathValue("name", "accept-rate")
		if _, err := h.change(r); err != nil {
			t.Fatalf("%s: %v", c.method, err)
		}
		if stored := n.live.Load().stored.GetValues(); stored["newcomers"] != c.want || stored["accept-rate"] != "" {
			t.Errorf("after %s the cluster stores %v", c.method, stored)
		}
	}
}

// A new node compares the members' values with these defaults, so they must be the real ones.
func TestTheRulesKnowTheDefaults(t *testing.T) {
	defaults := DefaultConfig()
	for name, rule := range service.Settings {
		actual, ranked := defaults.serviceValue(name), ""
		if n, listed := service.Defaults[name]; listed {
			ranked = strconv.FormatInt(n, 10)
		} else if rule.Deletes {
			ranked = service.DefaultLimits[name]
		}
		isQuantity := strings.ContainsAny(actual[:1], "{0123456789")
		if isQuantity && (service.Safer(name, actual, ranked) || service.Safer(name, ranked, actual)) {
			t.Errorf("the default of %s is %s, and package service has %q", name, actual, ranked)
		}
	}
}
