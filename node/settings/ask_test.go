package settings

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/persistence/datadir"
)

func loaded(t *testing.T, args ...string) *Effective {
	t.Helper()
	e, err := Load(args, nil)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// The running node judges the asker's settings, or its own for a reload, and answers nobody who lacks its token.
func TestTheRunningNodeIsAsked(t *testing.T) {
	data := t.TempDir()
	stop, err := loaded(t, "--data", data, "--zone=own").Answer(func(next Node) error { return errors.New("checked " + next.Place.Zone) })
	if err != nil {
		t.Fatal(err)
	}
	defer stop()

	for isReload, want := range map[bool]string{false: "checked other", true: "checked own"} {
		if err := loaded(t, "--data", data, "--zone=other").Check(isReload); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}

	var at contact
	text, _ := datadir.Announcement(data)
	if err := json.Unmarshal(text, &at); err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("unix", at.Socket)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := (question{IsReload: true}).ask(conn, ""); err == nil || !strings.Contains(err.Error(), "token") {
		t.Errorf("without the token: %v", err)
	}
}

// A printed file has every setting, and some of its empty values would be refused as flags.
func TestAPrintedFilePassesTheRunningNode(t *testing.T) {
	e := loaded(t, "--data", t.TempDir())
	stop, err := e.Answer(func(Node) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	defer stop()

	printed, _ := e.YAML()
	file := filepath.Join(t.TempDir(), "rookery.yaml")
	if err := errors.Join(os.WriteFile(file, []byte(printed), 0o600), loaded(t, "--config", file).Check(false)); err != nil {
		t.Error(err)
	}
}

// Checking a reload must fail if no node is running in the data directory, for example because the path is wrong.
func TestAReloadNeedsARunningNode(t *testing.T) {
	data := t.TempDir()
	e := loaded(t, "--data", data)
	if err := e.Check(true); err == nil || !strings.Contains(err.Error(), "no node runs") {
		t.Errorf("without a node: %v", err)
	}
}

// The asker of a reload lacks the node's flags, so its own objections do not count. Each refusal names its real cause.
func TestOnlyTheNodeJudgesAReload(t *testing.T) {
	data, file := t.TempDir(), filepath.Join(t.TempDir(), "rookery.yaml")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("data: " + data)
	node := loaded(t, "--config", file, "--heartbeat-max=2h")
	stop, err := node.Answer(func(Node) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	defer stop()

	for _, row := range []struct{ text, asked, atHangup string }{
		{"data: " + data + "\nheartbeat: 90m", "<nil>", "<nil>"},
		{"data: " + data + "\nheartbeat: 3h", "must be in ascending order", "must be in ascending order"},
		{"dta: " + data, "did you mean data", "did you mean data"},
		{"data: " + data + "/other\ngossip: 192.0.2.1:7946", "no node runs", "does not use"},
		{"data: " + file, "cannot determine whether", "does not use"},
	} {
		write(row.text)
		asker, _ := LoadPartly([]string{"--config", file}, nil)
		asked, atHangup := asker.Check(true), node.CheckReload(func(Node) error { return nil })
		if !strings.Contains(fmt.Sprint(asked), row.asked) || !strings.Contains(fmt.Sprint(atHangup), row.atHangup) {
			t.Errorf("%+v: got %v, and at SIGHUP %v", row, asked, atHangup)
		}
	}
}
