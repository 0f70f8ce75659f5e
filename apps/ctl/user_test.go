package ctl

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// A mistyped command reaches no node, and its error never repeats what may be a password.
func TestUserArguments(t *testing.T) {
	f := newFake(t)
	for _, args := range [][]string{
		{}, {"remove", "bob"}, {"list", "secret"}, {"ban"}, {"delete", "bob", "secret"}, {"delete", "bob/secret"},
		{"password", "bob", "secret"}, {"unlink", "bob"}, {"unlink", "bob", "../secret"}, {"unlink", "bob", "0"},
	} {
		if _, err := f.call(t, append([]string{"user"}, args...)...); !errors.Is(err, ErrUsage) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", args, err)
		}
	}
	for _, args := range [][]string{{"delete", "..", "--yes"}, {"unban", "--", "-x"}, {"unlink", "+49", "2", "--yes"}} {
		if _, err := f.call(t, append([]string{"user"}, args...)...); err != nil {
			t.Errorf("%q: %v", args, err)
		}
	}
	if want := []string{"/v1/users/user:..", "/v1/users/user:-x/ban", "/v1/users/user:+49/devices/2"}; !slices.Equal(f.asked, want) {
		t.Errorf("asked %q, want %q", f.asked, want)
	}
}

// No command erases chats unless the operator answers yes, or a script passes --yes.
func TestErasingCommandsAsk(t *testing.T) {
	for _, command := range []string{"user unlink bob 1", "user delete bob", "user purge bob --wait 0", "group delete g_1"} {
		for _, c := range []struct {
			flag     string
			terminal io.Reader
			erases   bool
		}{{"", strings.NewReader("y\n"), true}, {"", strings.NewReader("\n"), false}, {"", nil, false}, {"--yes", nil, true}} {
			var reached atomic.Bool
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				reached.Store(true)
				_, _ = io.WriteString(w, "{}")
			}))
			args := strings.Fields("--admin " + node.URL + " " + command + " " + c.flag)
			err := run(t.Context(), &call{out: io.Discard, prompt: io.Discard, terminal: c.terminal}, args)
			if reached.Load() != c.erases || (err == nil) != c.erases {
				t.Errorf("%s, %+v: %v", command, c, err)
			}
			node.Close()
		}
	}
}

// A password file is read as its editor meant it, or refused.
func TestReadPassword(t *testing.T) {
	for file, want := range map[string]string{
		" with spaces \n":    " with spaces ",
		"\uFEFFpassword\r\n": "password",
		"\xff\xfep\x00a\x00s\x00s\x00w\x00o\x00r\x00d\x00": "password",
		"short\n":                    "",
		"password\nand more\n":       "",
		"passw\xf6rd":                "",
		strings.Repeat("long", 1000): "",
	} {
		if got, err := readPassword(strings.NewReader(file)); (err != nil) != (want == "") || err == nil && got != want {
			t.Errorf("%.40q: %q, %v", file, got, err)
		}
	}
}
