package chat

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/rookery-im/rookery/apps/chat/history"
	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/atomicfile"
)

// account locates the state of one user on one server.
type account struct {
	Server string `json:"server"`
	User   string `json:"user"`
	// Erasures is the SDK's Status.Erasures when the history was last opened.
	Erasures uint32 `json:"erasures,omitempty"`

	dir string
}

// store is the SDK's file: token, cursor and unsent messages.
func (a account) store() string { return filepath.Join(a.dir, "device") }

// history is the scrollback.
func (a account) history() string { return filepath.Join(a.dir, "history") }

// known reports whether this account was logged in here before.
func (a account) known() bool {
	_, err := os.Stat(filepath.Join(a.dir, "account"))
	return err == nil
}

// historyEnded reports whether the device was unlinked, or the store has become another account's,
// since the history was last opened.
func (a account) historyEnded(s client.Status) bool {
	var saved account
	b, err := os.ReadFile(filepath.Join(a.dir, "account"))
	return err == nil && json.Unmarshal(b, &saved) == nil && s.Erasures > saved.Erasures
}

// eraseEndedHistory needs the store's lock, and a closed history.
func (a account) eraseEndedHistory(s client.Status) error {
	if !a.historyEnded(s) {
		return nil
	}
	return history.Remove(a.history())
}

// state is the directory of all accounts.
type state struct{ dir string }

// openState creates the directory if needed. An empty dir means the XDG state
// directory.
func openState(dir string, getenv func(string) string) (state, error) {
	if dir == "" {
		base := getenv("XDG_STATE_HOME")
		if !filepath.IsAbs(base) { // "relative paths are to be ignored"
			home, err := os.UserHomeDir()
			if err != nil {
				return state{}, fmt.Errorf("find the state directory (set one with --state): %w", err)
			}
			base = filepath.Join(home, ".local", "state")
		}
		dir = filepath.Join(base, "rookery", "chat")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return state{}, fmt.Errorf("create the state directory: %w", err)
	}
	return state{dir}, nil
}

// last is the account that was used last; zero where there is none.
func (s state) last() (account, error) {
	var a account
	b, err := os.ReadFile(filepath.Join(s.dir, "last"))
	if errors.Is(err, fs.ErrNotExist) {
		return a, nil
	}
	if err != nil {
		return a, err
	}
	if err := json.Unmarshal(b, &a); err != nil {
		return account{}, nil // it only saves typing
	}
	return a, nil
}

// account returns the account of a user at a server.
func (s state) account(server, user string) account {
	return account{Server: server, User: user, dir: filepath.Join(s.dir, fileName(strings.TrimPrefix(server, "http://")), fileName(user))}
}

// remember records the account as known, and as the last one used.
func (s state) remember(a account) error {
	b, err := json.Marshal(a)
	if err != nil {
		return err
	}
	b = append(b, '\n')
	for _, path := range []string{filepath.Join(a.dir, "account"), filepath.Join(s.dir, "last")} {
		if err := atomicfile.Write(path, b); err != nil {
			return fmt.Errorf("remember the account: %w", err)
		}
	}
	return nil
}

// fileName escapes an id into a unique, safe file name. It handles "..", "a/b" and
// ids that differ only in case.
func fileName(id string) string {
	var b strings.Builder
	for i := range len(id) {
		c := id[i]
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '+' || c == '@' || c == '.' && i > 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

// defaultServer is where `rookery serve` listens.
const defaultServer = "http://127.0.0.1:8080"

// serverURL parses an address with or without a scheme. The default is https, or
// http for loopback.
func serverURL(given string) (string, error) {
	given = strings.TrimSpace(given)
	if !strings.Contains(given, "://") {
		host, _, _ := strings.Cut(given, "/")
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
		scheme := "https"
		if ip := net.ParseIP(strings.Trim(host, "[]")); host == "localhost" || ip != nil && ip.IsLoopback() {
			scheme = "http"
		}
		given = scheme + "://" + given
	}
	u, err := url.Parse(given)
	switch {
	case err != nil:
		return "", fmt.Errorf("the server's address %q: %w", given, err)
	case u.Scheme == "ws":
		u.Scheme = "http"
	case u.Scheme == "wss":
		u.Scheme = "https"
	case u.Scheme != "http" && u.Scheme != "https":
		return "", fmt.Errorf("the server's address %q begins with neither http nor https", given)
	}
	u.Path = strings.TrimRight(u.Path, "/")
	if u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return "", fmt.Errorf("the server's address %q: expected a host and an optional port, as in https://chat.example.org", given)
	}
	return u.String(), nil
}
