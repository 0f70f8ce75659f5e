package settings

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control/service"
)

func TestAccountFaults(t *testing.T) {
	valid := func() Config {
		c := DefaultConfig()
		c.Data, c.Listen, c.Admin = "x", "x", "x"
		c.Issuer.Name, c.Issuer.Keys = "https://issuer.example", "https://issuer.example/keys"
		return c
	}
	for want, change := range map[string]func(*Config){
		"": func(*Config) {},
		"registration: \"ask\" is none of open, invite, closed, webhook": func(c *Config) { c.Registration, c.Issuer = "ask", DefaultConfig().Issuer },
		"registration, registration-webhook: a webhook URL is needed":    func(c *Config) { c.Registration, c.Issuer = "webhook", DefaultConfig().Issuer },
		"registration-webhook-secret-file: a file with a secret":         func(c *Config) { c.Registration, c.Issuer = "webhook", DefaultConfig().Issuer },
		"but registration is open":                                       func(c *Config) { c.Webhook.URL = "https://x" },
		"registration-webhook: http is for a loopback address only":      func(c *Config) { c.Registration, c.Webhook = "webhook", Webhook{"http://x", "x"} },
		"issuer, issuer-keys: keys are given, but no issuer":             func(c *Config) { c.Issuer.Name = "" },
		"issuer, issuer-audience: an audience is given, but no issuer":   func(c *Config) { c.Issuer.Name, c.Issuer.Audience = "", "x" },
		"issuer: \"rookery\" is the issuer of Rookery's own":             func(c *Config) { c.Issuer.Name = "rookery" },
		"registration, issuer: invite cannot be used":                    func(c *Config) { c.Registration = "invite" },
		"issuer, issuer-keys: a file or URL is needed":                   func(c *Config) { c.Issuer.Keys = "" },
		"issuer-keys: http is for a loopback address only":               func(c *Config) { c.Issuer.Keys = "http://issuer.example/keys" },
		"the claim \"exp\" is reserved":                                  func(c *Config) { c.Issuer.UserClaim = "exp" },
		"issuer-device-claim: a name is needed":                          func(c *Config) { c.Issuer.DeviceClaim = "" },
		"issuer-keys-max-age: -1ns is not above 0":                       func(c *Config) { c.Issuer.KeysMaxStale = -1 },
	} {
		c := valid()
		change(&c)
		err := c.Validate()
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// Registration does not default to open, whatever the listen address, because a node cannot know who can reach that
// address.
func TestDefaultRegistration(t *testing.T) {
	for name, row := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"loopback":      {func(*Config) {}, "invite"},
		"every address": {func(c *Config) { c.Listen = ":8080" }, "invite"},
		"opened":        {func(c *Config) { c.Registration = "open" }, "open"},
		"an issuer":     {func(c *Config) { c.Issuer.Name = "acme" }, "open"},
	} {
		c := DefaultConfig()
		c.Listen = "127.0.0.1:8080"
		row.change(&c)
		if got := c.RegistrationMode(); got != row.want {
			t.Errorf("%s: registration is %s, want %s", name, got, row.want)
		}
		if stated := c.Statements()["registration"]; (stated != "") != (c.Registration != "") {
			t.Errorf("%s: new nodes inherit %q", name, stated)
		}
	}
}

// The default must not hide what the operator has chosen on another node.
func TestAPublicNodeInheritsOpenRegistration(t *testing.T) {
	own := DefaultConfig()
	own.Listen = ":8080"
	got := overlay(own, sources{inherited: service.Inheritance{"registration": {Value: `"open"`, Node: 1}}})
	if mode := got.RegistrationMode(); mode != "open" {
		t.Errorf("registration is %s", mode)
	}
}
