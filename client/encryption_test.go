package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// secure is an encrypting device that keeps receiving, as encryption requires.
type secure struct {
	*client.Client
	t      *testing.T
	cfg    client.Config
	path   string
	events chan client.Event
	// mayRepeat is skipped if it is the next event.
	mayRepeat string
}

func openSecure(t *testing.T, cfg client.Config) *secure {
	t.Helper()
	cfg.Encrypt, cfg.MaxBackoff = true, time.Second
	s := &secure{t: t, cfg: cfg, path: filepath.Join(t.TempDir(), "store"), events: make(chan client.Event, 1000)}
	s.reopen()
	s.status()
	return s
}

// reopen starts the client from its store, without the option, as a later run of a program may.
func (s *secure) reopen() {
	s.t.Helper()
	if s.Client != nil {
		s.check(s.Close())
		s.cfg.Encrypt = false
	}
	var err error
	s.cfg.Store, err = client.OpenFileStore(s.path)
	s.check(err)
	cfg := s.cfg
	if s.Client != nil {
		cfg.Password = "" // the server may be down
	}
	s.Client, err = client.Open(s.t.Context(), cfg)
	s.check(err)

	c, done := s.Client, make(chan struct{})
	go func() {
		defer close(done)
		_ = c.Receive(context.Background(), func(_ context.Context, e client.Event) error {
			switch e.(type) {
			case *client.Message, *client.TrustChanged, *client.VaultChanged, *client.Signal:
				s.events <- e
			}
			return nil
		})
	}()
	s.t.Cleanup(func() { c.Close(); <-done })
}

func (s *secure) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *secure) context() context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), testTimeout)
	s.t.Cleanup(cancel)
	return ctx
}

func (s *secure) status() client.EncryptionStatus {
	s.t.Helper()
	status, err := s.EncryptionStatus(s.context())
	s.check(err)
	return status
}

func (s *secure) say(to client.Conversation, text string) {
	s.t.Helper()
	_, err := s.Send(s.context(), client.Draft{To: to, Payload: []byte(text)})
	s.check(err)
}

func (s *secure) next() (client.Event, string) {
	s.t.Helper()
	e, text := s.take()
	if s.mayRepeat != "" && text == s.mayRepeat {
		e, text = s.take()
	}
	s.mayRepeat = ""
	return e, text
}

func (s *secure) take() (client.Event, string) {
	s.t.Helper()
	select {
	case e := <-s.events:
		switch e := e.(type) {
		case *client.Message:
			return e, strings.TrimSpace(fmt.Sprintf("%s %s", e.Protection, e.Payload))
		case *client.Signal:
			return e, fmt.Sprintf("signal %s %s", e.Protection, e.Bytes)
		case *client.VaultChanged:
			return e, "vault " + string(e.Change)
		case *client.TrustChanged:
			return e, strings.TrimSpace(fmt.Sprintf("%s %s/%d %s", e.Change, e.Device.User, e.Device.Device, e.History))
		}
	case <-time.After(testTimeout):
	}
	return nil, "nothing"
}

func (s *secure) expect(want ...string) {
	s.t.Helper()
	for _, text := range want {
		if _, got := s.next(); got != text {
			s.t.Fatalf("%v got %q, want %q", s.Status().Self, got, text)
		}
	}
}

// linkApproved links another device of the user, and approves it.
func (s *secure) linkApproved() *secure {
	s.t.Helper()
	other := openSecure(s.t, s.cfg)
	self := s.Status().Self
	notice := fmt.Sprintf("unapprovedDevice %s/%d", self.User, other.Status().Self.Device)
	s.expect(notice)
	s.mayRepeat = notice // a device that is slow to publish its keys is reported without them, and again with them

	number, err := s.Approve(s.context(), other.status().Code)
	s.check(err)
	s.check(s.SendHistory(s.context(), number, []byte("pointer")))
	other.expect(fmt.Sprintf("approved %s/%d", self.User, self.Device), fmt.Sprintf("history %s/%d pointer", self.User, self.Device))
	other.status()
	return other
}

// Two users with two devices each talk directly and in a group, across kill -9 and a restart of a
// client. No file of the server then holds the marker that every text and file had.
func TestEncryptedConversations(t *testing.T) {
	t.Parallel()
	const marker = "MARKER-5f1c"
	n, ctx := newNode(t), t.Context()
	alice, bob := openSecure(t, n.person("alice")), openSecure(t, n.person("bob"))
	tablet, laptop := alice.linkApproved(), bob.linkApproved()
	g, _, err := alice.CreateGroup(ctx, client.GroupDraft{Name: "club", Members: []string{"bob"}})
	alice.check(err)

	for _, to := range []client.Conversation{client.With("bob"), client.InGroup(g.ID)} {
		var want []string
		for i := range 20 {
			if i == 8 {
				n.kill()
				alice.reopen()
			}
			text := fmt.Sprint(marker, " ", i)
			_, err := alice.Queue(ctx, client.Draft{To: to, Payload: []byte(text)})
			alice.check(err)
			want = append(want, "encrypted "+text)
		}
		n.start()
		for _, s := range []*secure{bob, laptop, tablet} {
			s.expect(want...)
		}
	}
	laptop.say(client.InGroup(g.ID), marker)
	for _, s := range []*secure{alice, tablet, bob} {
		s.expect("encrypted " + marker)
	}

	path := filepath.Join(t.TempDir(), marker+".txt")
	alice.check(os.WriteFile(path, []byte(marker), 0o600))
	d, err := alice.Attach(ctx, client.With("bob"), client.Attachment{Path: path})
	alice.check(err)
	_, err = alice.Send(alice.context(), d)
	alice.check(err)
	e, _ := bob.next()
	content, err := e.(*client.Message).Content()
	bob.check(err)
	saved, err := bob.SaveMedia(ctx, content.GetMedia(), t.TempDir(), nil)
	bob.check(err)
	if text, _ := os.ReadFile(saved); string(text) != marker {
		t.Errorf("bob saved %q", text)
	}

	alice.check(errors.Join(alice.AddContact(ctx, "bob"), bob.AddContact(ctx, "alice")))
	_, err = alice.PostStatus(alice.context(), client.StatusDraft{Payload: []byte(marker)})
	alice.check(err)
	waittest.For(t, "bob reads the post", func() error {
		posts, err := bob.StatusPosts(ctx)
		if err == nil && (len(posts) != 1 || string(posts[0].Payload) != marker || posts[0].Protection != client.Encrypted) {
			err = fmt.Errorf("got %+v", posts)
		}
		return err
	})
	alice.check(alice.Signal(alice.context(), client.With("bob"), []byte(marker)))
	bob.expect("signal encrypted " + marker)

	// A bot gets plaintext, which shows that the search below can find something.
	bot := open(t, n.person("bot"))
	alice.say(client.With("bot"), "VISIBLE-5f1c")
	if m := next[*client.Message](t, bot); string(m.Payload) != "VISIBLE-5f1c" {
		t.Errorf("the bot got %q", m.Payload)
	}
	n.kill()
	if found := filesWith(t, n.dir, marker); len(found) > 0 || len(filesWith(t, n.dir, "VISIBLE-5f1c")) == 0 {
		t.Errorf("the marker is in %q, or the plain message is nowhere", found)
	}
}

func filesWith(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		data, err := io.ReadAll(io.LimitReader(f, 16<<20)) // beyond that, preallocated files hold zeros
		if bytes.Contains(data, []byte(text)) {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// Someone links a device with bob's password. It reads nothing, both users are told, and taking the
// account over stops alice, who had verified bob.
func TestAStolenPasswordIsNoticed(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	alice, bob := openSecure(t, n.person("alice")), openSecure(t, n.person("bob"))
	safety, err := alice.Safety(alice.context(), "bob")
	alice.check(err)
	alice.check(alice.SetVerified(alice.context(), "bob", safety.Number, true))

	thief := openSecure(t, bob.cfg)
	alice.say(client.With("bob"), "secret")
	alice.expect("unapprovedDevice bob/2")
	bob.expect("unapprovedDevice bob/2", "encrypted secret")
	thief.expect("unreadable")
	refused := func(s *secure, to, reason string) {
		t.Helper()
		var refusal *client.Error
		if _, err := s.Send(s.context(), client.Text(to, "secret")); !errors.As(err, &refusal) || refusal.Reason != reason {
			t.Fatalf("got %v, want %s", err, reason)
		}
	}
	refused(thief, "alice", client.ReasonDeviceNotApproved)

	thief.check(thief.ResetAccountKey(thief.context()))
	refused(alice, "bob", client.ReasonSafetyNumberChanged)
	alice.expect("keyChanged bob/0")
}

// Someone logs in with bob's password after he has logged out. The number of the refusal keeps alice's
// message from the new key, although she has verified nothing, and her program restarts in between.
func TestAMessageThatHasWaitedDoesNotGoToAnotherKey(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	alice, bob := openSecure(t, n.person("alice")), openSecure(t, n.person("bob"))
	before, err := alice.Safety(alice.context(), "bob")
	alice.check(err)
	bob.check(bob.Logout(bob.context(), client.LogoutOptions{}))

	draft := client.Text("bob", "secret")
	_, err = alice.Send(alice.context(), draft)
	refusal, _ := errors.AsType[*client.Error](err)
	if refusal == nil || refusal.Reason != client.ReasonNoReadableDevice || refusal.SafetyNumber != before.Number {
		t.Fatalf("got %#v, want the number %q", refusal, before.Number)
	}

	thief := openSecure(t, bob.cfg)
	thief.check(thief.FlushKeys(thief.context()))
	n.stop()
	draft.SafetyNumber = refusal.SafetyNumber
	_, err = alice.Queue(alice.context(), draft)
	alice.check(err)
	alice.reopen()
	n.start()
	_, err = alice.Send(alice.context(), draft)
	if refusal, _ = errors.AsType[*client.Error](err); refusal == nil || refusal.Reason != client.ReasonResetWhileWaiting {
		t.Fatalf("got %v, want %s", err, client.ReasonResetWhileWaiting)
	}

	after, err := alice.Safety(alice.context(), "bob")
	alice.check(err)
	draft.Payload, draft.SafetyNumber = []byte("is that you?"), after.Number
	_, err = alice.Send(alice.context(), draft)
	alice.check(err)
	thief.expect("encrypted is that you?")
}
