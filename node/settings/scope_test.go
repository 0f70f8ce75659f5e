package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// A node whose file came from `rookery config` must not bring `registration: open` into a closed service.
func TestPrintedDefaultsAreNoStatements(t *testing.T) {
	e, err := Load([]string{"--directory=false"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	printed, _ := e.YAML()
	edited := strings.Replace(printed, "\ntime-to-live: 30d", "\ntime-to-live: 1d", 1)

	const shortened = "directory: false\r\ntime-to-live: 1d\r\n# From: default\r\nregistration: open\r\n"
	for _, text := range []string{edited, strings.ReplaceAll(edited, "\n", "\r\n"), shortened} {
		file := filepath.Join(t.TempDir(), "rookery.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if e, err = Load([]string{"--config", file}, nil); err != nil {
			t.Fatal(err)
		}

		var stated []string
		for _, s := range e.List(nil) {
			if (s.Scope != string(Machine) || s.Name == "accept-rate") && s.Source != "default" {
				stated = append(stated, s.Name)
			}
		}
		if got := strings.Join(stated, " "); got != "directory time-to-live" {
			t.Errorf("the file states %s", got)
		}
	}
}

// Release 0.8 printed open as the default. An operator who writes it into today's file means it.
func TestPrintedRegistration(t *testing.T) {
	e, err := Load([]string{"--listen=:8080"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	printed, _ := e.YAML()

	for _, row := range []struct{ name, text, want string }{
		{"printed today", printed, "invite"},
		{"edited", strings.Replace(printed, "\nregistration: \"\"", "\nregistration: open", 1), "open"},
		{"printed by 0.8", "listen: :8080\n\n# Who may register an account.\n# From: default\nregistration: open\n", "invite"},
		{"written by hand", "listen: :8080\nregistration: open\n", "open"},
	} {
		file := filepath.Join(t.TempDir(), "rookery.yaml")
		if err := os.WriteFile(file, []byte(row.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if e, err = Load([]string{"--config", file}, nil); err != nil {
			t.Fatal(err)
		}
		if got := e.Shared()["registration"]; got != row.want {
			t.Errorf("%s: registration is %q, want %s", row.name, got, row.want)
		}
	}
}

// A file that release 0.8 has printed must not keep the quota that let one member push out a group's history.
func TestPrintedHistoryQuota(t *testing.T) {
	for comment, want := range map[string]int64{
		"# Values: a size; default 1GiB.\n# From: default\n":                   limits.NoHistoryQuota,
		"# Values: unlimited or a size; default unlimited.\n# From: default\n": 1 << 30,
		"": 1 << 30,
	} {
		file := filepath.Join(t.TempDir(), "rookery.yaml")
		if err := os.WriteFile(file, []byte("history: 90d\n\n"+comment+"history-quota: 1GiB\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		e, err := Load([]string{"--config", file}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := e.Config.Node.HistoryQuota; got != want {
			t.Errorf("below %q, the quota is %d, want %d", comment, got, want)
		}
	}
}
