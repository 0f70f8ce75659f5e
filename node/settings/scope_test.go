package settings

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A node whose file came from `rookery config` must not override its cluster's settings with defaults.
func TestPrintedDefaultsAreNoStatements(t *testing.T) {
	e, err := Load([]string{"--directory=false"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	printed, _ := e.YAML()
	edited := strings.Replace(printed, "\n#time-to-live: 30d", "\ntime-to-live: 1d", 1)
	withoutComments := regexp.MustCompile(`(?m)^#.*$`).ReplaceAllString(edited, "")

	const ofRelease9 = "directory: false\r\n# From: default\r\ntime-to-live: 1d\r\n# From: default\r\nregistration: \"\"\r\n"
	for _, text := range []string{edited, strings.ReplaceAll(edited, "\n", "\r\n"), withoutComments, ofRelease9} {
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

// If an operator writes a former default into a file that this release printed, the value is deliberate.
func TestFormerDefaultsInAnEditedFile(t *testing.T) {
	printed, _ := Of(Default().Node).YAML()
	edited := strings.NewReplacer(`#registration: ""`, "registration: open", "#history-quota: unlimited", "history-quota: 1GiB").Replace(printed)
	e, err := Load([]string{"--config", write(t, edited)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if c := e.Config.Node; c.Registration != "open" || c.HistoryQuota != 1<<30 || len(e.Warnings) > 0 {
		t.Errorf("registration is %q and the quota %d, with the warnings %q", c.Registration, c.HistoryQuota, e.Warnings)
	}
}

// A file with the defaults that release 0.8 printed is refused, because it would open registration and limit the
// history. Other comments above the "# From: default" line must make no difference.
func TestFormerDefaultsThatAreMarkedAreRefused(t *testing.T) {
	for line, today := range map[string]string{"registration: open": "invite", "history-quota: 1GiB": "unlimited"} {
		for _, comment := range []string{"", "# loopback, unlimited\n"} {
			_, err := Load([]string{"--config", write(t, comment+"# From: default\n"+line+"\n")}, nil)
			if err == nil || !strings.Contains(err.Error(), "delete the comment") || !strings.Contains(err.Error(), "today's default, "+today) {
				t.Errorf("%s below %q: %v", line, comment, err)
			}
		}
	}
}
