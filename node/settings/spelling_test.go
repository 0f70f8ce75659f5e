package settings

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// ~ is the home directory in every source, unless a node already keeps its data in a folder named ~.
func TestHomeDirectory(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(t.TempDir())
	if err := os.WriteFile(filepath.Join(home, "r.yaml"), []byte("data: ~/rookery\nadmin: ~/admin.sock"), 0o600); err != nil {
		t.Fatal(err)
	}
	e, err := Load([]string{"--config=~/r.yaml"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if n := e.Config.Node; n.Data != filepath.Join(home, "rookery") || n.Admin != filepath.Join(home, "admin.sock") || e.Warnings != nil {
		t.Errorf("data %s, admin %s, warnings %q", n.Data, n.Admin, e.Warnings)
	}
	for _, data := range []string{"$HOME/rookery", "${STATE_DIRECTORY}", `%APPDATA%\rookery`, "~ann/rookery"} {
		if _, err := Load([]string{"--data", data}, nil); err == nil || !strings.Contains(err.Error(), "is not expanded") {
			t.Errorf("%s: %v", data, err)
		}
	}
	if err := os.MkdirAll("~/rookery", 0o700); err != nil {
		t.Fatal(err)
	}
	if e, err = Load([]string{"--config=~/r.yaml"}, nil); err != nil {
		t.Fatal(err)
	}
	if e.Config.Node.Data != "~/rookery" || len(e.Warnings) != 1 {
		t.Errorf("with a folder named ~: data %s, warnings %q", e.Config.Node.Data, e.Warnings)
	}
}

// A variable that has no effect is reported, unless Kubernetes or Docker injects it.
func TestVariablesWithoutEffect(t *testing.T) {
	e, err := Load(nil, []string{
		"ROOKERY_PORT=9000", "ROOKERY_ADMIN_PORT=9001", "rookery_data=d",
		"ROOKERY_WEB_PORT=tcp://10.0.0.1:80", "ROOKERY_SERVICE_PORT=80", "ROOKERY_PORT_80_TCP_PORT=80", "ROOKERY_SERVICE_PORT_ADMIN_PORT=1",
	})
	if err != nil {
		t.Fatal(err)
	}
	got := e.Warnings
	if want := []string{
		"unknown variable ROOKERY_ADMIN_PORT; did you mean ROOKERY_ADMIN, which takes host:port?",
		"unknown variable ROOKERY_PORT; did you mean ROOKERY_LISTEN, which takes host:port?",
		"unknown variable rookery_data; did you mean ROOKERY_DATA?",
	}; !slices.Equal(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
	if _, err := Load(nil, []string{"ROOKERY_HOST=a"}); err == nil || !strings.Contains(err.Error(), "did you mean ROOKERY_LISTEN") {
		t.Errorf("ROOKERY_HOST: %v", err)
	}
}
