package client_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// deployment is one copy of an echo bot, with an empty store. It never finishes the text "hang".
type deployment struct {
	client *client.Client
	stop   func()

	mu      sync.Mutex
	log     strings.Builder
	handled []string
}

func (d *deployment) Write(line []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.log.Write(line)
}

func (d *deployment) logged(text string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strings.Contains(d.log.String(), text)
}

func (d *deployment) hasHandled(t *testing.T, want string) {
	t.Helper()
	waittest.For(t, "the bot has handled "+want, func() error {
		d.mu.Lock()
		defer d.mu.Unlock()
		if got := strings.Join(d.handled, ", "); got != want {
			return fmt.Errorf("it has handled %s", got)
		}
		return nil
	})
}

func deploy(t *testing.T, n *node, open func(context.Context, client.Config) (*client.Client, error)) *deployment {
	t.Helper()
	d := &deployment{}
	c, err := open(t.Context(), client.Config{URL: n.url(), User: "bot", Password: "correct horse", Logger: slog.New(slog.NewTextHandler(d, nil))})
	if err != nil {
		t.Fatal(err)
	}
	d.client = c
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		_ = c.Run(ctx, func(handling context.Context, m *client.Incoming) error {
			if m.Text() == "hang" {
				<-ctx.Done()
				return ctx.Err()
			}
			sent, err := m.Reply(handling, m.Text())
			d.mu.Lock()
			defer d.mu.Unlock()
			d.handled = append(d.handled, m.Text()+map[bool]string{true: " again"}[sent.Duplicate])
			return err
		})
		_ = c.Close()
	})
	d.stop = func() { cancel(); running.Wait() }
	t.Cleanup(d.stop)
	return d
}

// A bot in a new container has an empty store. It must answer what has waited, however often it is
// deployed, and nothing that its earlier copy has answered, even if that copy could not ack it.
func TestRedeployedBot(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	alice, bob := open(t, n.person("alice")), open(t, n.person("bob"))
	say := func(from *client.Client, to client.Conversation, text string) {
		t.Helper()
		if _, err := from.Send(t.Context(), client.Draft{To: to, Payload: []byte(text)}); err != nil {
			t.Fatal(err)
		}
	}
	direct := client.With("bot")
	owner := n.person("bot") // a person has logged in to the bot's account, and is now away
	if err := open(t, owner).Close(); err != nil {
		t.Fatal(err)
	}
	bot := deploy(t, n, client.OpenOrRegister)
	for i := range 12 {
		text := fmt.Sprint("waiting ", i)
		bot.stop()
		say(alice, direct, text)
		bot = deploy(t, n, client.OpenOrRegister)
		if got := string(next[*client.Message](t, alice).Payload); got != text {
			t.Fatalf("the answer to %q is %q", text, got)
		}
	}

	if devices, err := bot.client.Devices(t.Context()); err != nil || devices[0].Device != 1 {
		t.Errorf("the deployments have unlinked the person's device: %v, %v", devices, err)
	}

	group, _, err := alice.CreateGroup(t.Context(), client.GroupDraft{Members: []string{"bot"}})
	if err != nil {
		t.Fatal(err)
	}
	say(bob, direct, "hang") // the acks stop here
	say(alice, direct, "direct")
	bot.hasHandled(t, "waiting 11, direct")
	say(alice, client.InGroup(group.ID), "group")
	bot.hasHandled(t, "waiting 11, direct, group")
	bot.stop()
	n.stop()
	n.start() // the earlier copy's ids are now only on the disk
	bot = deploy(t, n, client.OpenOrRegister)
	waittest.Until(t, "both replies are duplicates", func() bool {
		bot.mu.Lock()
		defer bot.mu.Unlock()
		got := strings.Join(bot.handled, ", ")
		return strings.Contains(got, "direct again") && strings.Contains(got, "group again")
	})

	const overlap = "another copy of the bot"
	if bot.logged(overlap) {
		t.Errorf("the only copy logs: %s", &bot.log)
	}
	bot.stop()
	bot = deploy(t, n, client.OpenOrRegister)
	second := deploy(t, n, func(ctx context.Context, cfg client.Config) (*client.Client, error) {
		cfg.ReplaceOldest = true
		return client.Open(ctx, cfg)
	})
	waittest.Until(t, "both copies warn", func() bool { return bot.logged(overlap) && second.logged(overlap) })
}

// No message brings a device's own timer back, and the server cannot see it in an encrypted chat.
func TestBotObeysItsOwnTimer(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	ann := openSecure(t, n.person("ann"))
	ann.status()
	cfg := n.person("bot")
	cfg.Store, cfg.Encrypt, cfg.Logger = client.NewMemoryStore(), true, slog.New(slog.DiscardHandler)
	bot := open(t, cfg)
	timer, err := client.TimerDraft(client.With("ann"), time.Minute)
	must(t, err)
	_, err = bot.Send(t.Context(), timer)
	must(t, err)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		_ = bot.Run(t.Context(), func(context.Context, *client.Incoming) error { return errors.New("the database is down") })
	})

	ann.say(client.With("bot"), "secret")
	waittest.For(t, "the message is stored with its timer", func() error {
		records, err := cfg.Store.Load(t.Context())
		for _, r := range records {
			if strings.HasPrefix(r.Key, "bot/aside/") && strings.Contains(string(r.Value), `"timer":60`) {
				return nil
			}
		}
		return cmp.Or(err, errors.New("no record has the timer"))
	})
}

// If the sender's account is deleted and a new account takes its user id, the bot encrypts its reply for the new
// account's devices. The server must refuse that reply, as it does a plaintext reply.
func TestEncryptedReplyMissesTheNextOwner(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	account := n.person("ann")
	ann := openSecure(t, account)
	ann.status()
	bot := openSecure(t, n.person("bot"))
	bot.status()
	ann.say(client.With("bot"), "question")
	e, _ := bot.next()
	question := &client.Incoming{Message: e.(*client.Message), Client: bot.Client}

	must(t, ann.DeleteAccount(t.Context(), account.Password))
	next := openSecure(t, n.person("ann"))
	next.status()
	if _, err := question.Reply(t.Context(), "answer"); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("the reply: %v", err)
	}
}

// A bot needs the end of a message's TTL, whichever way the message takes.
func TestMessageHasTheEndOfItsTTL(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	ann, plain, encrypting := openSecure(t, n.person("ann")), open(t, n.person("plain")), openSecure(t, n.person("encrypting"))
	carl := open(t, n.person("carl"))
	group, _, err := carl.CreateGroup(t.Context(), client.GroupDraft{Members: []string{"plain"}})
	must(t, err)
	for _, ttl := range []time.Duration{0, time.Hour} {
		check := func(m *client.Message) {
			t.Helper()
			if got := m.Expires.Wall().Sub(m.Time.Wall()).Round(time.Minute); ttl == 0 && m.Expires != 0 || ttl != 0 && got != ttl {
				t.Errorf("with the TTL %v: %+v", ttl, m)
			}
		}
		for _, to := range []client.Conversation{client.With("plain"), client.InGroup(group.ID)} {
			_, err = carl.Send(t.Context(), client.Draft{To: to, Payload: []byte("text"), TTL: ttl})
			must(t, err)
			check(next[*client.Message](t, plain))
		}

		_, err = ann.Send(t.Context(), client.Draft{To: client.With("encrypting"), Payload: []byte("text"), TTL: ttl})
		must(t, err)
		e, text := encrypting.next()
		m, isMessage := e.(*client.Message)
		if !isMessage || m.Protection != client.Encrypted {
			t.Fatalf("got %s", text)
		}
		check(m)
	}
}
