package settings

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func loginConfig() Config {
	c := DefaultConfig()
	c.Data, c.Listen, c.Admin, c.Web.App = "x", "x", "x", true
	c.Issuer.Name, c.Issuer.Keys, c.Issuer.Audience = "https://issuer.example", "https://issuer.example/keys", "web"
	return c
}

// A secret that could never be used stops the node, and not the first login.
func TestClientSecretNeedsALogin(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"a client secret is given, but no issuer":      func(c *Config) { c.Issuer = DefaultConfig().Issuer },
		"a client secret is given, but no client id":   func(c *Config) { c.Issuer.Audience = "" },
		"finds the token endpoint at the issuer's URL": func(c *Config) { c.Issuer.Name = "acme" },
	} {
		c := loginConfig()
		c.Web.ClientSecretFile = "secret"
		change(&c)
		if err := c.Validate(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// The file holds the secret as an editor saves it, and an error never quotes it.
func TestClientSecretFile(t *testing.T) {
	for content, refusal := range map[string]string{
		"\ufeffhush\r\n":                   "",
		"\n":                               "only the key, on one line",
		"web\nhush\n":                      "only the key, on one line",
		`{"web":{"client_secret":"hush"}}`: "the file is JSON",
	} {
		c := WebConfig{ClientSecretFile: filepath.Join(t.TempDir(), "secret")}
		if err := os.WriteFile(c.ClientSecretFile, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		secret, err := c.clientSecret()
		said := fmt.Sprint(err)
		if (secret == "hush") != (refusal == "") || !strings.Contains(said, refusal) || strings.Contains(said, "hush") {
			t.Errorf("%q gives %q, %v", content, secret, err)
		}
	}
}

// Okta and Auth0 show only their own error page for a client id that is the name of an API.
func TestAudienceAsClientIDWarns(t *testing.T) {
	for _, row := range []struct {
		audience, clientID string
		warns              bool
	}{{"api://default", "", true}, {"api://default", "web", false}, {"web", "", false}} {
		var log bytes.Buffer
		c := loginConfig()
		c.Issuer.Audience, c.Web.ClientID, c.Log = row.audience, row.clientID, slog.New(slog.NewTextHandler(&log, nil))
		_, err := c.CodeExchange()
		if err != nil || strings.Contains(log.String(), "set issuer-client-id") != row.warns {
			t.Errorf("%+v: %v, and the log is %s", row, err, &log)
		}
	}
}

// The web app must send a token that has the audience which the node requires.
func TestAudienceDefaultsToTheClientID(t *testing.T) {
	for _, row := range []struct {
		audience, clientID string
		required, appsID   string
		appSendsIDToken    bool
	}{
		{"", "web", "web", "web", true},
		{"web", "", "web", "web", true},
		{"api", "web", "api", "web", false},
		{"*", "web", "*", "web", true},
		{"*", "", "*", "", true},
	} {
		c := loginConfig()
		c.Issuer.Audience, c.Web.ClientID = row.audience, row.clientID
		if login := c.webLogin(); c.Audience() != row.required || login.ClientID != row.appsID || login.IDToken != row.appSendsIDToken {
			t.Errorf("%+v: the node requires %q, and the app is told %+v", row, c.Audience(), login)
		}
	}
}
