package client_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/nettest"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

func hasReason(t *testing.T, err error, reason string) {
	t.Helper()
	if said, ok := errors.AsType[*client.Error](err); !ok || said.Reason != reason {
		t.Fatalf("got %v, want the reason %s", err, reason)
	}
}

// unlink removes a device from another device of its user.
func unlink(t *testing.T, cfg client.Config, device uint32) {
	t.Helper()
	cfg.Store, cfg.Encrypt = nil, false
	other := open(t, cfg)
	must(t, other.Unlink(t.Context(), device), other.Logout(t.Context(), client.LogoutOptions{}))
}

// leaveUnsent links a device, and returns its store with a message to bob that was queued offline.
func leaveUnsent(t *testing.T, cfg client.Config) client.Store {
	t.Helper()
	cfg.Store = client.NewMemoryStore()
	must(t, open(t, cfg).Close())
	c := open(t, offline(t, cfg))
	_, err := c.Queue(t.Context(), client.Text("bob", "of the former owner"))
	must(t, err, c.Close())
	return cfg.Store
}

func offline(t *testing.T, cfg client.Config) client.Config {
	cfg.URL, cfg.Password = "http://"+nettest.FreeAddress(t), ""
	return cfg
}

func withToken(cfg client.Config, token string) client.Config {
	cfg.Password, cfg.TokenSource = "", func(context.Context) (string, error) { return token, nil }
	return cfg
}

// onDisk reports whether a file in the store's folder has the text, as it is or in base64.
func onDisk(t *testing.T, store, text string) bool {
	t.Helper()
	files, err := os.ReadDir(filepath.Dir(store))
	must(t, err)
	for _, f := range files {
		data, _ := os.ReadFile(filepath.Join(filepath.Dir(store), f.Name())) // a temporary file may be gone
		for shift := range 3 {
			if bytes.Contains(data, []byte(text)) || bytes.Contains(data, []byte(base64.StdEncoding.EncodeToString([]byte(text[shift:shift+15])))) {
				return true
			}
		}
	}
	return false
}

func TestStoreBelongsToOneAccount(t *testing.T) {
	t.Parallel()
	n, elsewhere := newNode(t), newNode(t)
	n.person("bob")
	isEmptied := func(t *testing.T, c *client.Client) {
		t.Helper()
		if s := c.Status(); s.Unsent != 0 || s.Erasures == 0 {
			t.Fatalf("the store has %d unsent messages and %d erasures", s.Unsent, s.Erasures)
		}
		next[*client.Drained](t, c)
	}
	// renamed returns a store of a deleted account, and the login of the name's next owner.
	renamed := func(t *testing.T, user string) client.Config {
		cfg := n.person(user)
		store := leaveUnsent(t, cfg)
		_ = open(t, cfg).DeleteAccount(t.Context(), cfg.Password) // the client may stop before it has the answer
		cfg = n.person(user)
		cfg.Store = store
		return cfg
	}

	t.Run("the next owner of a name inherits nothing", func(t *testing.T) {
		isEmptied(t, open(t, renamed(t, "ann")))
	})
	t.Run("nor does one with a TokenSource", func(t *testing.T) {
		cfg := withToken(renamed(t, "ben"), n.token(t, "ben"))
		c := open(t, cfg)
		stopsWith(t, c, client.ErrUnlinked)
		must(t, c.Close())
		isEmptied(t, open(t, cfg))
	})
	t.Run("the same account keeps its outbox", func(t *testing.T) {
		cfg := n.person("cat")
		cfg.Store = leaveUnsent(t, cfg)
		unlink(t, cfg, 1)
		c := open(t, cfg)
		must(t, next[*client.Settled](t, c).Err)
		if s := c.Status(); s.Erasures != 1 {
			t.Errorf("an unlinking has left %d erasures", s.Erasures)
		}
	})
	t.Run("another server gets no outbox", func(t *testing.T) {
		cfg, moved := n.person("dan"), elsewhere.person("dan")
		cfg.Store = leaveUnsent(t, cfg)
		moved.Store = cfg.Store
		elsewhere.token(t, "dan") // a device of the same number
		_, err := client.Open(t.Context(), moved)
		hasReason(t, err, client.ReasonOtherServer)

		unlink(t, cfg, 1)
		cfg.Password = ""
		c := open(t, cfg)
		stopsWith(t, c, client.ErrUnlinked)
		must(t, c.Close())
		isEmptied(t, open(t, moved))
	})
	t.Run("a password is checked, except for a bot", func(t *testing.T) {
		cfg := n.person("eve")
		cfg.Store = leaveUnsent(t, cfg)
		cfg.Password = "wrong horse"
		if _, err := client.Open(t.Context(), cfg); !errors.Is(err, client.ErrUnauthenticated) {
			t.Fatalf("a wrong password: %v", err)
		}
		bot, err := client.OpenOrRegister(t.Context(), cfg)
		must(t, err)
		must(t, bot.Close())
	})
	t.Run("another device's token does not wipe linked keys", func(t *testing.T) {
		cfg := n.person("fay")
		cfg.Store, cfg.Encrypt = client.NewMemoryStore(), true
		first, second := withToken(cfg, n.token(t, "fay")), withToken(cfg, n.token(t, "fay"))
		c := open(t, first)
		next[*client.Drained](t, c)
		must(t, c.Close())

		c = open(t, second)
		stopsWith(t, c, client.ErrUnauthenticated)
		hasReason(t, c.Status().Err, client.ReasonHasDevice)
		must(t, c.Close())
		elsewhere.person("fay")
		moved := withToken(cfg, elsewhere.token(t, "fay"))
		moved.URL = elsewhere.url()
		c = open(t, moved)
		stopsWith(t, c, client.ErrUnauthenticated)
		hasReason(t, c.Status().Err, client.ReasonOtherServer)
		must(t, c.Close())

		unlink(t, cfg, 1)
		next[*client.Drained](t, open(t, second))
	})
}

// A login replaces a connected device if all ten are connected. Nobody has asked for that device's chats to go.
func TestReplacedWhileOnline(t *testing.T) {
	t.Parallel()
	cfg := newNode(t).person("hal")
	cfg.ReplaceOldest = true
	var devices []*client.Client
	for range 11 {
		c := open(t, cfg)
		next[*client.Drained](t, c)
		devices = append(devices, c)
	}

	stopsWith(t, devices[0], client.ErrUnlinked)
	if s := devices[0].Status(); s.Erasures != 0 {
		t.Errorf("%d erasures", s.Erasures)
	}
	hasReason(t, devices[0].Status().Err, client.ReasonDeviceLost)
}

// The server may replace a lost device before its owner logs it out.
func TestLogoutOthersErasesAReplacedDevice(t *testing.T) {
	t.Parallel()
	cfg := newNode(t).person("ida")
	store := leaveUnsent(t, cfg)
	cfg.ReplaceOldest = true
	for range 9 {
		must(t, open(t, cfg).Close())
	}
	must(t, open(t, cfg).ChangePasswordAndLogoutOthers(t.Context(), cfg.Password, "another password"))

	cfg.Store, cfg.Password = store, ""
	lost := open(t, cfg)
	stopsWith(t, lost, client.ErrUnlinked)
	if s := lost.Status(); s.Erasures != 1 {
		t.Errorf("%d erasures", s.Erasures)
	}
}

// A late group must neither keep the data on the device, nor let a logout or its repeat succeed.
func TestLogoutWhileAGroupIsLate(t *testing.T) {
	t.Parallel()
	var c *client.Client
	var isLate atomic.Bool
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	cfg := newNode(t).person("joe")
	cfg.Store = client.NewMemoryStore()
	cfg.HTTPClient = &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
		resp, err := transport.RoundTrip(r)
		if err == nil && r.Method == http.MethodDelete && isLate.Load() {
			stopsWith(t, c, client.ErrUnlinked)
			must(t, resp.Body.Close())
			resp.StatusCode, resp.Body = http.StatusServiceUnavailable, io.NopCloser(strings.NewReader(`{"code":"unavailable","reason":"outcome_unknown"}`))
		}
		return resp, err
	})}
	c = open(t, cfg)
	next[*client.Drained](t, c)

	isLate.Store(true)
	for range 2 {
		hasReason(t, c.Logout(t.Context(), client.LogoutOptions{}), client.ReasonOutcomeUnknown)
		if records, err := cfg.Store.Load(t.Context()); err != nil || len(records) > 0 {
			t.Errorf("the store has %d records: %v", len(records), err)
		}
	}
	isLate.Store(false)
	must(t, c.Logout(t.Context(), client.LogoutOptions{}))
}

// A logout moves on from a node that gives no answer, and still reports only what the server has confirmed.
func TestLogoutFindsAnotherNode(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	answer := func(status int, body string) (*http.Response, error) {
		return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
	for user, story := range map[string]struct{ firstUnlinks, tokenExpires bool }{
		"request-lost":  {},
		"answer-lost":   {firstUnlinks: true},
		"token-expires": {firstUnlinks: true, tokenExpires: true},
	} {
		t.Run(user, func(t *testing.T) {
			var c *client.Client
			var knowsSecond atomic.Bool
			transport := &http.Transport{}
			defer transport.CloseIdleConnections()
			cfg := n.person(user)
			cfg.HTTPClient = &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
				path, atSecond := strings.CutPrefix(r.URL.Path, "/second")
				r = r.Clone(r.Context())
				r.URL.Path = path
				switch {
				case path == "/v1/nodes":
					return answer(http.StatusOK, `{"nodes":[{"url":"ws://`+n.address+`/second/v1/ws"}]}`)
				case path == "/v1/devices" && r.Method == http.MethodGet:
					knowsSecond.Store(atSecond)
					return nil, io.ErrUnexpectedEOF
				case r.Method != http.MethodDelete, atSecond && !story.tokenExpires:
					return transport.RoundTrip(r)
				case atSecond:
					return answer(http.StatusUnauthorized, `{"code":"unauthenticated","reason":"token_expired"}`)
				case story.firstUnlinks:
					resp, err := transport.RoundTrip(r)
					must(t, err)
					must(t, resp.Body.Close())
					stopsWith(t, c, client.ErrUnlinked)
				}
				return nil, io.ErrUnexpectedEOF
			})}
			c = open(t, cfg)
			next[*client.Drained](t, c)
			waittest.Until(t, "the list of nodes", func() bool {
				_, _ = c.Devices(t.Context()) // fails at every node that the client knows
				return knowsSecond.Load()
			})

			if err := c.Logout(t.Context(), client.LogoutOptions{}); story.tokenExpires {
				hasReason(t, err, client.ReasonOutcomeUnknown)
			} else {
				must(t, err)
			}
			stopsWith(t, c, client.ErrUnlinked)
		})
	}
}

// A device that knows of its eviction keeps its chats, and must still obey a later erasure.
func TestErasureReachesADeviceThatKnowsOfItsEviction(t *testing.T) {
	t.Parallel()
	n, elsewhere := newNode(t), newNode(t)
	// evicted returns a store that has learnt of its eviction, and a later device of the user.
	evicted := func(t *testing.T, user string) (cfg client.Config, owner *client.Client) {
		cfg = n.person(user)
		store := leaveUnsent(t, cfg)
		cfg.ReplaceOldest = true
		for range 10 {
			owner = open(t, cfg)
		}
		cfg.Store, cfg.Password = store, ""
		c := open(t, cfg)
		stopsWith(t, c, client.ErrUnlinked)
		must(t, c.Close())
		return cfg, owner
	}
	hasErasures := func(t *testing.T, c *client.Client, want uint32) {
		t.Helper()
		if s := c.Status(); s.Erasures != want {
			t.Errorf("%d erasures, want %d", s.Erasures, want)
		}
	}
	needsLogin := func(t *testing.T, cfg client.Config) {
		t.Helper()
		if _, err := client.Open(t.Context(), cfg); !errors.Is(err, client.ErrUnauthenticated) {
			t.Fatalf("got %v, want ErrUnauthenticated", err)
		}
	}
	const password, newPassword = "correct horse", "another password"

	t.Run("without an erasure", func(t *testing.T) {
		cfg, _ := evicted(t, "ann")
		moved := cfg
		moved.URL = elsewhere.url()
		for _, cfg := range []client.Config{cfg, offline(t, cfg), moved} {
			needsLogin(t, cfg)
		}
		cfg.Password = password
		hasErasures(t, open(t, cfg), 0)
	})
	t.Run("opened without a password", func(t *testing.T) {
		cfg, owner := evicted(t, "ben")
		must(t, owner.ChangePasswordAndLogoutOthers(t.Context(), password, newPassword))
		c := open(t, cfg)
		hasErasures(t, c, 1)
		stopsWith(t, c, client.ErrUnlinked)
		hasReason(t, c.Status().Err, client.ReasonDeviceUnlinked)
		must(t, c.Close())

		needsLogin(t, cfg)
		cfg.Password = newPassword
		hasErasures(t, open(t, cfg), 1)
	})
	t.Run("opened with a password", func(t *testing.T) {
		cfg, owner := evicted(t, "cat")
		must(t, owner.ChangePasswordAndLogoutOthers(t.Context(), password, newPassword))
		cfg.Password = newPassword
		c := open(t, cfg)
		hasErasures(t, c, 1)
		next[*client.Settled](t, c) // the unsent message has stayed
	})
}

func TestNothingStaysBehind(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	const secret, edited = "the combination is 40-12-33", "no, it is 40-12-34 after all"
	leaves := func(t *testing.T, text string, devices ...*secure) {
		t.Helper()
		for _, d := range devices {
			waittest.Until(t, "the text has left the disk", func() bool { return !onDisk(t, d.path, text) })
		}
	}
	// talk returns two devices whose stores hold the secret, and the message's id.
	talk := func(t *testing.T, a, b string) (from, to *secure, id string) {
		from, to = openSecure(t, n.person(a)), openSecure(t, n.person(b))
		sent, err := from.Send(t.Context(), client.Text(b, secret))
		must(t, err)
		to.awaitText("encrypted " + secret)
		if !onDisk(t, from.path, secret) || !onDisk(t, to.path, secret) {
			t.Fatal("the test cannot see the text in the stores")
		}
		return from, to, sent.ID
	}

	t.Run("a deletion", func(t *testing.T) {
		ann, ben, id := talk(t, "ann", "ben")
		edit, err := client.EditDraft(client.With("ben"), id, edited)
		must(t, err)
		deletion, err := client.DeleteDraft(client.With("ben"), id)
		must(t, err)
		for _, d := range []client.Draft{edit, deletion} {
			_, err = ann.Send(t.Context(), d)
			must(t, err)
		}
		leaves(t, secret, ann, ben)
		leaves(t, edited, ann, ben)
	})
	t.Run("an unlinking", func(t *testing.T) {
		cat, _, _ := talk(t, "cat", "dan")
		unlink(t, cat.cfg, 1)
		leaves(t, secret, cat)
	})
	t.Run("a logout sends first", func(t *testing.T) {
		eve, fay, _ := talk(t, "eve", "fay")
		_, err := eve.Queue(t.Context(), client.Text("fay", "good bye"))
		must(t, err, eve.Logout(t.Context(), client.LogoutOptions{}), eve.Close())
		fay.awaitText("encrypted good bye")
		if data, err := os.ReadFile(eve.path); err != nil || len(data) > 64 {
			t.Errorf("the store has %d bytes: %v", len(data), err)
		}
	})
	t.Run("a logout refuses to lose a message", func(t *testing.T) {
		c := open(t, n.person("gus"))
		_, err := c.Queue(t.Context(), client.Text("nobody", "hello"))
		must(t, err)
		hasReason(t, c.Unlink(t.Context(), 1), client.ReasonUnsent)
		_, err = c.Send(t.Context(), client.Text("gus", "the device is still linked"))
		must(t, err, c.Logout(t.Context(), client.LogoutOptions{Discard: true}))
		stopsWith(t, c, client.ErrUnlinked)
	})
}

func TestNothingIsLostForWantOfAStore(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	cfg, bob := n.person("alice"), open(t, n.person("bob"))
	c := open(t, cfg)
	_, err := c.Queue(t.Context(), client.Text("bob", "just before the end"))
	must(t, err, c.Close())
	next[*client.Message](t, bob)

	c, err = client.Open(t.Context(), cfg)
	must(t, err)
	_, err = c.Queue(t.Context(), client.Text("nobody", "refused"))
	must(t, err)
	hasReason(t, c.Close(), client.ReasonUnsent)

	c = open(t, cfg) // the program knows of these refusals
	if _, err = c.Send(t.Context(), client.Text("nobody", "refused")); err == nil {
		t.Error("a message to nobody was sent")
	}
	_, err = c.Queue(t.Context(), client.Text("nobody", "refused"))
	next[*client.Settled](t, c)
	must(t, err, c.Close())

	encrypting := cfg
	encrypting.Encrypt = true
	if _, err := client.Open(t.Context(), encrypting); !errors.Is(err, client.ErrInvalidArgument) || !strings.Contains(err.Error(), "Store") {
		t.Errorf("Encrypt without a store: %v", err)
	}

	c, err = client.Open(t.Context(), cfg)
	must(t, err)
	n.kill()
	_, err = c.Queue(t.Context(), client.Text("bob", "too late"))
	must(t, err)
	hasReason(t, c.Close(), client.ReasonUnsent)
}
