package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The list names each source, and neither it, the log nor an error shows a secret.
func TestListAndEncode(t *testing.T) {
	dir := t.TempDir()
	config := filepath.Join(dir, "rookery.yaml")
	if err := os.WriteFile(config, []byte("rate-hello: 1/2\nrate-login: 3/4\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	e, err := Load([]string{"--data", dir, "--config", config, "--webhook-url", "https://example.org/a?key=hush", "--webhook-secret-file", config},
		[]string{"ROOKERY_REGISTRATION=invite"})
	if err != nil {
		t.Fatal(err)
	}
	cluster := map[string]string{}
	for name, text := range map[string]string{"rate-login": " “5 / 6” ", "log-level": "Warning", "webhook-events": "[user.created, user.deleted]", "invite-life": "2 days"} {
		if cluster[name], err = e.Encode(name, text); err != nil {
			t.Fatal(err)
		}
	}
	got := map[string]string{}
	for _, s := range e.List(cluster) {
		got[s.Name] = s.Value + " " + s.Source
	}
	for name, want := range map[string]string{
		"rate-login": "5/6 cluster", "log-level": "warn cluster", "webhook-events": "user.created,user.deleted cluster", "invite-life": "2d cluster",
		"rate-hello": "1/2 file", "registration": "invite variable", "webhook-url": "https://example.org/a?(hidden) flag", "shards": "64 default",
	} {
		if got[name] != want {
			t.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
	if logged := strings.Join(e.Changed(), " "); strings.Contains(logged, "hush") {
		t.Errorf("the log would have %s", logged)
	}
	for _, url := range []string{"ftp://example.org/?key=hush", "me:hush@example.org", "ftp://example.org/?a=b@hush", "https://me:hush%zz@example.org", "https://me:hush?@example.org"} {
		if _, err := e.Encode("webhook-url", url); err == nil || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

// Whichever setting gets a URL, valid or not, no log line and no error may show its secret.
func TestURLSecretsAreHidden(t *testing.T) {
	for _, url := range []string{"https://me:hush@example.org", "https://example.org/?code=hush", "https://example.org/hooks/hush456789abcdefgh", "ftp://me:hush/@example.org"} {
		for _, s := range Settings() {
			if !strings.Contains(s.kind.values, "URL") {
				continue
			}
			c := Default()
			if err := s.kind.read(&c, []string{url}); strings.Contains(fmt.Sprint(err, forDisplay(s, &c), c.Node.Validate()), "hush") {
				t.Errorf("%s: %v; %s; %v", s.Name, err, forDisplay(s, &c), c.Node.Validate())
			}
		}
	}
}

// A value that the cluster stores must change its own setting, and no other.
func TestLiveValuesReadBack(t *testing.T) {
	texts := map[string]string{"registration": "closed", "log-level": "debug", "webhook-url": "https://example.org", "webhook-events": "user.created", "users-cannot": "encrypt"}
	for _, pair := range strings.Fields(`directory=true web-app=false issuer-user-id=hash before-send-on-failure=allow backup-to=/backups
		media-store=s3://media media-s3-style=path backup-s3-style=path push-allow-networks=10.0.0.0/8 ice-servers=stun:example.org
		push-contact=mailto:ops@example.org issuer-login-parameters=scope=chat`) {
		name, text, _ := strings.Cut(pair, "=")
		texts[name] = text
	}
	e := Of(Default().Node)
	for _, s := range Settings() {
		if strings.HasPrefix(s.Name, "rate-") && !s.Live() {
			t.Errorf("%s is not live", s.Name)
		}
		if !s.Live() {
			continue
		}
		for _, text := range []string{texts[s.Name], "7/7", "7MiB", "77", "7m", "7s", "https://example.org"} {
			if value, err := e.Encode(s.Name, text); err == nil && text != "" {
				texts[s.Name] = text
				if got := e.with(map[string]string{s.Name: value}).Changed(); len(got) != 1 || got[0] != s.Name+"="+text {
					t.Errorf("%s %s changes %v", s.Name, text, got)
				}
				break
			}
		}
		if texts[s.Name] == "" {
			t.Errorf("%s takes none of the test's values", s.Name)
		}
	}
}
