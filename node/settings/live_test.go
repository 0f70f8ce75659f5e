package settings

import (
	"strings"
	"testing"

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
		"no webhook to ask":                  {func(*Config) {}, "registration", `"webhook"`, "a webhook URL is needed", "closed"},
		"a data node asks nobody":            {func(c *Config) { c.Place.Roles = []string{"data"} }, "registration", `"webhook"`, "", "webhook"},
		"a newer mode":                       {func(*Config) {}, "registration", `"email"`, "none of", "closed"},
		"a newer setting":                    {func(*Config) {}, "colour", `"red"`, "cannot change the setting", "open"},
		"another type":                       {func(*Config) {}, "rate-sends", `5`, "cannot read", "open"},
		"no secret":                          {func(*Config) {}, "webhook-url", `"https://example.org"`, "secret", "open"},
	} {
		own := DefaultConfig()
		own.Registration = "open"
		c.own(&own)
		got := overlay(own, sources{Stored: &controlpb.Settings{Values: map[string]string{c.setting: c.value, "mailbox-entries": "8"}}})
		if problem := got.problems[c.setting]; !strings.Contains(problem, c.problem) || c.problem == "" && problem != "" {
			t.Errorf("%s: the problem is %q, want %q", name, problem, c.problem)
		}
		if got.Registration != c.mode || got.Users.MailboxEntries != 8 || got.Events.URL != "" {
			t.Errorf("%s: registration %s, %d entries, URL %q", name, got.Registration, got.Users.MailboxEntries, got.Events.URL)
		}
		if (got.Filter != nil) != (c.setting == "webhook-url") {
			t.Errorf("%s: events are raised: %v", name, got.Filter != nil)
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
		v := &Live{own: &own}
		v.Replace(nil)
		if got := v.Check(c.values); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("a %s node says %q of %v", c.role, got, c.values)
		}
	}
}

// A member that returns without the secret must not let messages pass unchecked.
func TestAHookOfTheClusterStaysWithoutItsSecret(t *testing.T) {
	c := overlay(DefaultConfig(), sources{Stored: &controlpb.Settings{Values: map[string]string{"before-send-url": `"https://example.org"`}}})
	if c.BeforeSend.URL == "" || c.RefusesClients() == nil || !strings.Contains(c.problems["before-send-url"], "webhook-secret-file") {
		t.Errorf("the URL is %q, and the problems are %v", c.BeforeSend.URL, c.problems)
	}
}

// A rate that a program or the cluster has chosen does not follow the load.
func TestAcceptRateIsStated(t *testing.T) {
	own := DefaultConfig()
	if overlay(own, sources{}).AcceptRateStated {
		t.Error("the default counts as stated")
	}
	if !overlay(own, sources{Stored: &controlpb.Settings{Values: map[string]string{"newcomers": "200"}}}).AcceptRateStated {
		t.Error("the cluster's value does not count")
	}
	if own.Conns.AcceptRate = 5; !overlay(own, sources{}).AcceptRateStated {
		t.Error("the program's value does not count")
	}
}

// The status shows a limit as an operator would type it.
func TestLimitText(t *testing.T) {
	c := DefaultConfig()
	if got := c.limitText("history-quota"); got != "unlimited" {
		t.Errorf("the default quota is %s", got)
	}
	c.HistoryQuota = 1 << 30
	if got := c.limitText("history-quota"); got != "1GiB" {
		t.Errorf("a quota of 1GiB is %s", got)
	}
}
