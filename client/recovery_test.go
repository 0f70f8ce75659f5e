package client_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

func (s *secure) vault() client.VaultStatus {
	s.t.Helper()
	status, err := s.VaultStatus(s.context())
	s.check(err)
	return status
}

// awaitVault asks until the status is as wanted. Each call waits for the server.
func (s *secure) awaitVault(wanted func(client.VaultStatus) bool) {
	s.t.Helper()
	waittest.For(s.t, "the vault's status", func() error {
		if status := s.vault(); !wanted(status) {
			return fmt.Errorf("it is %+v", status)
		}
		return nil
	})
}

// awaitText skips the other events.
func (s *secure) awaitText(text string) {
	s.t.Helper()
	for _, got := s.next(); got != text; _, got = s.next() {
		if got == "nothing" {
			s.t.Fatalf("%v did not get %q", s.Status().Self, text)
		}
	}
}

func (s *secure) refused(err error, reason string) {
	s.t.Helper()
	if refusal := (*client.Error)(nil); !errors.As(err, &refusal) || refusal.Reason != reason {
		s.t.Fatalf("got %v, want the reason %s", err, reason)
	}
}

func (s *secure) logOut() {
	s.t.Helper()
	s.check(s.Logout(s.context(), client.LogoutOptions{}))
	s.check(s.Close())
}

// recoverTexts returns the sender, the protection and the payload of each recovered message.
func (s *secure) recoverTexts(key string) (texts []string, last []byte) {
	s.t.Helper()
	got, err := s.Recover(s.context(), key)
	s.check(err)
	if !got.Approved || got.Lost > 0 {
		s.t.Fatalf("approved %v, with %d lost", got.Approved, got.Lost)
	}
	for _, text := range bytes.Split(bytes.TrimSpace(got.History), []byte("\n"))[1:] {
		var line struct {
			From        client.Device
			Order, Time uint64 `json:",string"`
			Payload     []byte
			Protection  string
		}
		if s.check(json.Unmarshal(text, &line)); line.Order == 0 || line.Time == 0 {
			s.t.Fatalf("a line lacks its order or time: %s", text)
		}
		texts, last = append(texts, fmt.Sprintf("%s %s %.9s", line.From.User, line.Protection, line.Payload)), line.Payload
	}
	return texts, last
}

// Ben logs out of his only device. The recovery key brings back his chats with their files, his safety
// number, and that he has verified Anna.
func TestRecoveryKey(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t), t.Context()
	anna, ben, bot := openSecure(t, n.person("anna")), openSecure(t, n.person("ben")), open(t, n.person("bot"))
	key, err := ben.CreateRecoveryKey(ctx, client.RecoveryOptions{})
	ben.check(err)
	safety, err := ben.Safety(ctx, "anna")
	ben.check(err)
	ben.check(ben.SetVerified(ctx, "anna", safety.Number, true))

	anna.say(client.With("ben"), "hello")
	ben.awaitText("encrypted hello")
	ben.say(client.With("anna"), "hi")
	ben.say(client.With("bot"), "status?")
	_, err = bot.Send(ctx, client.Text("ben", "fine"))
	ben.check(err)
	ben.awaitText("fine")
	channel, _, err := ben.CreateGroup(ctx, client.GroupDraft{Name: "news", Channel: true})
	ben.check(err)
	ben.say(client.InGroup(channel.ID), "a post")
	mistake, err := ben.Send(ctx, client.Text("anna", "a mistake"))
	ben.check(err)
	ben.awaitVault(func(s client.VaultStatus) bool { return s.Messages == 5 && s.Pending == 0 })
	ben.check(ben.ForgetMessages(ctx, client.With("anna"), mistake.ID))
	draft, err := ben.Attach(ctx, client.With("anna"), client.Attachment{Kind: client.KindDocument, Name: "a.txt", Data: strings.NewReader("file"), Size: 4})
	ben.check(err)
	_, err = ben.Send(ctx, draft)
	ben.check(err)
	ben.reopen()
	ben.logOut()

	ben = openSecure(t, ben.cfg)
	if s := ben.vault(); !s.Exists || s.Active || ben.status().Approved {
		t.Fatalf("before the recovery: %+v", s)
	}
	_, err = ben.Recover(ctx, key[1:])
	ben.refused(err, client.ReasonMistypedKey)
	texts, pointer := ben.recoverTexts(" '" + strings.ToLower(key) + "'\n")
	if want := []string{"anna encrypted hello", "ben encrypted hi", "ben plain status?", "bot plain fine", `ben encrypted {"media":`}; !slices.Equal(texts, want) {
		t.Fatalf("recovered %q, want %q", texts, want)
	}
	content, err := client.ParseContent(client.KindDocument, pointer)
	ben.check(err)
	if file, err := ben.ReadMedia(ctx, content.GetMedia(), nil); string(file) != "file" {
		t.Errorf("the file has %q: %v", file, err)
	}
	if now, err := ben.Safety(ctx, "anna"); now.Number != safety.Number || !now.Verified {
		t.Errorf("the safety number is %+v, and was %s: %v", now, safety.Number, err)
	}
	anna.say(client.With("ben"), "welcome back")
	ben.awaitText("encrypted welcome back")

	// A reset does not destroy the history, and neither does a server that is down.
	ben.check(ben.FlushVault(ctx))
	ben.check(ben.ResetAccountKey(ctx))
	_, err = ben.CreateRecoveryKey(ctx, client.RecoveryOptions{})
	ben.refused(err, client.ReasonVaultLocked)
	if texts, _ := ben.recoverTexts(key); len(texts) != 6 {
		t.Errorf("after the reset: %q", texts)
	}
	n.kill()
	ben.refused(ben.FlushVault(ben.context()), client.ReasonVaultUnavailable)
	if s := ben.vault(); !s.Offline || !s.Active {
		t.Errorf("offline: %+v", s)
	}
}

// A second device gets the vault's key from the first, and goes on alone once the first is unlinked.
func TestVaultOnTwoDevices(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t), t.Context()
	anna, phone := openSecure(t, n.person("anna")), openSecure(t, n.person("ben"))
	laptop := phone.linkApproved()
	first, err := phone.CreateRecoveryKey(ctx, client.RecoveryOptions{})
	phone.check(err)
	laptop.awaitText("vault created")
	anna.say(client.With("ben"), "one")
	phone.awaitText("encrypted one")
	laptop.awaitText("encrypted one")
	flushed := make(chan error)
	go func() { flushed <- phone.FlushVault(ctx) }()
	laptop.check(errors.Join(laptop.FlushVault(ctx), <-flushed))

	key, err := phone.CreateRecoveryKey(ctx, client.RecoveryOptions{})
	phone.check(err)
	laptop.awaitText("vault replaced")
	laptop.check(laptop.Unlink(ctx, phone.Status().Self.Device))
	laptop.say(client.With("anna"), "two")
	laptop.logOut()

	next := openSecure(t, phone.cfg)
	_, err = next.Recover(ctx, first)
	next.refused(err, client.ReasonWrongKey)
	if texts, _ := next.recoverTexts(key); !slices.Equal(texts, []string{"anna encrypted one", "ben encrypted two"}) {
		t.Errorf("recovered %q", texts)
	}
	next.check(next.DeleteVault(ctx))
	_, err = next.Recover(ctx, key)
	next.refused(err, client.ReasonNoVault)
}
