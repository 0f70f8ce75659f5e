package settings

import (
	"net/netip"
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
		"registration, registration-webhook: a URL to ask is needed":     func(c *Config) { c.Registration, c.Issuer = "webhook", DefaultConfig().Issuer },
		"registration-webhook-secret-file: a file with a secret":         func(c *Config) { c.Registration, c.Issuer = "webhook", DefaultConfig().Issuer },
		"but registration is open":                                       func(c *Config) { c.Webhook.URL = "https://x" },
		"registration-webhook: http is for a loopback address only":      func(c *Config) { c.Registration, c.Webhook = "webhook", Webhook{"http://x", "x"} },
		"issuer, issuer-keys: keys are given, but no issuer":             func(c *Config) { c.Issuer.Name = "" },
		"issuer, issuer-audience: an audience is given, but no issuer":   func(c *Config) { c.Issuer.Name, c.Issuer.Audience = "", "x" },
		"issuer: \"rookery\" is the issuer of Rookery's own":             func(c *Config) { c.Issuer.Name = "rookery" },
		"registration, issuer: invite has no meaning":                    func(c *Config) { c.Registration = "invite" },
		"issuer, issuer-keys: a file or URL is needed":                   func(c *Config) { c.Issuer.Keys = "" },
		"issuer-keys: http is for a loopback address only":               func(c *Config) { c.Issuer.Keys = "http://issuer.example/keys" },
		"the claim \"exp\" has a meaning of its own":                     func(c *Config) { c.Issuer.UserClaim = "exp" },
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

// Only a node that nobody else can reach is open by default.
func TestDefaultRegistration(t *testing.T) {
	proxy := []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	for name, row := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"loopback":            {func(*Config) {}, "open"},
		"localhost":           {func(c *Config) { c.Listen = "localhost:8080" }, "open"},
		"every address":       {func(c *Config) { c.Listen = ":8080" }, "invite"},
		"a private network":   {func(c *Config) { c.Listen = "10.0.0.1:8080" }, "invite"},
		"a certificate":       {func(c *Config) { c.TLSCert = "cert.pem" }, "invite"},
		"ACME":                {func(c *Config) { c.ACME.Domains = []string{"chat.example.org"} }, "invite"},
		"a public URL":        {func(c *Config) { c.PublicURL = "wss://chat.example.org" }, "invite"},
		"an HTTP proxy":       {func(c *Config) { c.Conns.TrustedProxies = proxy }, "invite"},
		"a TCP proxy":         {func(c *Config) { c.Conns.Proxies = proxy }, "invite"},
		"public, and opened":  {func(c *Config) { c.Listen, c.Registration = ":8080", "open" }, "open"},
		"public, with issuer": {func(c *Config) { c.Listen, c.Issuer.Name = ":8080", "acme" }, "open"},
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
