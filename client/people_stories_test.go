package client_test

import (
	"context"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// These tests use the simulation of TestPeople for situations that few seeds reach.

// A fixed story goes straight to three situations in which keys or plaintext once leaked, so that the
// judge is known to notice them (e2e/mutants).
func TestPeopleInAFixedStory(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, ben, cleo, dan := s.devices[0], s.devices[1], s.devices[2], s.devices[3]
	club, shop := s.groups[0], s.groups[1]

	// A newcomer cannot tell from the members' keys that the shop is encrypted, because the bot has none.
	// Any encrypted message would tell her, so the other members are away.
	for _, member := range []*simDevice{ben, dan} {
		member.rest()
		member.close()
	}
	s.join(cleo, shop)
	s.say(cleo, nil, shop)
	ben.connect()
	dan.connect()

	// Ben's message waits in his outbox while Cleo is removed. He reads his mailbox only after it has left.
	s.say(ben, nil, club)
	ben.rest()
	ben.disconnect()
	ben.stop()
	m := s.queue(ben, nil, club)
	s.remove(anna, club, cleo.user)
	ben.connect()
	s.await(func() []string { return unless(m.key.chain != "", "%s has not been delivered", m) })
	ben.close()

	// Anna's store goes back to before a message.
	s.say(anna, cleo.user, nil)
	s.copyStore(anna)
	s.say(anna, cleo.user, nil)
	s.restoreStore(anna)
	s.say(anna, cleo.user, nil)
	s.judge()
}

// Anna has never seen Dan's keys, because they share no group. His program ends before his new device has any.
func TestPeopleSendNoPlaintextToSomeoneWhoIsLoggingIn(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, phone := s.devices[0], s.devices[3]
	dan := phone.user
	phone.rest()
	s.unlink(phone, phone)

	cfg := dan.cfg
	cfg.Store = client.NewMemoryStore()
	s.must("log in without keys", func(ctx context.Context) error {
		keyless, err := client.Open(ctx, cfg)
		if err != nil {
			return err
		}
		return keyless.Close()
	})
	s.say(anna, dan, nil)
	for _, to := range []client.Conversation{client.With(dan.name), client.InGroup(s.groups[0].id)} {
		if err := anna.Signal(t.Context(), to, []byte(secret)); err == nil {
			t.Errorf("the signal to %v has left", to)
		}
	}
	s.await(func() []string { return nil })
}

// Anna edits a message while Ben is logged out, and logs out too. Both return with their recovery keys.
func TestPeopleHearOfAnEditThatOutlivedBothDevices(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, ben, club := s.devices[0], s.devices[1], s.groups[0]
	noon := s.say(anna, nil, club)
	logOut := func(d *simDevice) {
		s.makeKey(d)
		d.rest()
		s.unlink(d, d)
	}
	logOut(ben)
	edit, draft := s.writeChange(anna, nil, club, "edit", noon)
	s.send(edit, draft)
	logOut(anna)

	for _, u := range []*simUser{ben.user, anna.user} {
		d := s.link(u)
		s.recover(d)
		d.rest()
	}
	anna = s.devicesOf(anna.user)[0]
	s.await(func() []string { return unless(anna.warned(edit, ben.user), "%s was not told of %s", anna, edit) })
}

// Dan loses his phone, and Anna edits a message that he has read. His next device has never heard of her.
func TestPeopleHearOfAnEditFromADeviceThatDoesNotKnowThem(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, phone := s.devices[0], s.devices[3]
	dan := phone.user
	noon := s.say(anna, dan, nil)
	s.judge()
	phone.discard()
	edit := s.send(s.writeChange(anna, dan, nil, "edit", noon))

	s.link(dan)
	s.await(func() []string { return unless(anna.warned(edit, dan), "%s was not told of %s", anna, edit) })
}

// Cleo has left the club and lost her phone when Anna deletes a message there. Her next device can read
// the deletion only once she has typed her recovery key. With the rules, the server takes that deletion for a key.
func TestPeopleHearOfADeletionThatAFormerMemberCannotRead(t *testing.T) {
	t.Parallel()
	for _, ruled := range []bool{false, true} {
		s := newSimulation(t, 0)
		anna, phone, club := s.devices[0], s.devices[2], s.groups[0]
		cleo := phone.user
		noon := s.say(anna, nil, club)
		s.makeKey(phone)
		if ruled {
			s.imposeRules()
		}
		s.judge()
		s.remove(anna, club, cleo)
		phone.discard()
		deletion := s.send(s.writeChange(anna, nil, club, "deletion", noon))
		anna.rest()

		laptop := s.link(cleo)
		s.await(func() []string { return unless(anna.warned(deletion, cleo), "%s was not told of %s", anna, deletion) })
		s.recover(laptop)
		s.await(func() []string { return unless(!anna.warned(deletion, cleo), "%s still warns of %s", anna, deletion) })
	}
}

// A device's read replaces the receipt about the read of another own device, and the reader does not get
// the new one. So that is the one kind of entry which a device can see, and never have to ack.
func TestPeopleNeverAckAReceiptThatTheirReadReplaced(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, phone, laptop := s.devices[0], s.devicesOf(s.bot)[0], s.link(s.bot)
	for _, d := range []*simDevice{phone, laptop} {
		d.rest()
		d.stop()
	}
	read := func(d *simDevice, m *simMessage, other *simDevice) {
		chat := client.Conversation{User: anna.user.name}
		s.must("read", func(ctx context.Context) error { return d.Read(ctx, chat, m.order) })
		s.await(func() []string {
			return unless(other.ownReadUpTo[chat.User] == m.order, "%s has not heard that %s has read %s", other, d, m)
		})
	}

	first, second := s.say(anna, s.bot, nil), s.say(anna, s.bot, nil)
	read(laptop, first, phone)
	read(phone, second, laptop)

	phone.close()
	phone.rest()
	s.locked(func() {
		// The receipt about the bot's group may come again, because only the laptop may have read there.
		if order := phone.ownReadUpTo[anna.user.name]; order != 0 {
			t.Errorf("%s got the receipt up to %d again, so its own read has not replaced it", phone, order)
		}
	})
}

// Dan resets the key on his only device. His list of devices stays the same, and he shares no group with
// Anna, so she still writes for the old key. His next device gets that message only by SendAgain.
func TestPeopleSendAgainAfterAResetThatTheyMissed(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, phone := s.devices[0], s.devices[3]
	dan := phone.user
	s.say(anna, dan, nil)
	s.judge()

	s.reset(phone)
	s.makeKey(phone)
	phone.rest()
	phone.discard()
	m := s.say(anna, dan, nil)
	laptop := s.link(dan)
	s.recover(laptop)
	s.judge()
	s.locked(func() {
		if !anna.warned(m, dan) || m.copyOn(laptop).read != 0 {
			t.Errorf("%s must stay unreadable, with a warning, until it is sent again: %s", m, s.fate(m))
		}
	})

	s.sendAgain()
	s.await(func() []string { return unless(m.copyOn(laptop).read != 0, "%s has not read %s", laptop, m) })
}

// Anna's device stores and acks a report, and is restored before it has shown the warning.
// The approval of Dan's device repairs the message all the same.
func TestPeopleRepairAMessageWhoseReportARestoreTook(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, phone := s.devices[0], s.devices[3]
	dan := phone.user
	s.makeKey(phone)
	s.judge()
	phone.discard()
	m := s.say(anna, dan, nil)
	anna.rest()
	s.copyStore(anna)

	s.locked(func() { anna.showsNothing = true })
	laptop := s.link(dan)
	s.await(func() []string {
		return unless(anna.reports[readerOf{m.id, dan.name}] != 0, "%s has stored no report on %s", anna, m)
	})
	anna.rest()
	anna.close()
	s.locked(func() { anna.showsNothing = false })
	s.restoreStore(anna)
	s.judge()

	s.recover(laptop)
	s.await(func() []string { return unless(m.copyOn(laptop).read != 0, "%s has not read %s", laptop, m) })
}

// Anna's device repairs a message for Ben's new device, and is then restored from before that. Ben reads the
// message, but Anna cannot decrypt his confirmation, so the judge must excuse her warning.
func TestPeopleReadARepairWhoseSenderWasRestored(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, phone, club := s.devices[0], s.devices[1], s.groups[0]
	ben := phone.user
	s.makeKey(phone)
	phone.rest()
	s.unlink(phone, phone)
	m := s.say(anna, nil, club)
	anna.rest()
	s.copyStore(anna)
	anna.close()

	laptop := s.link(ben)
	s.recover(laptop)
	s.await(func() []string {
		return unless(m.copyOn(laptop).placeholder != 0, "%s shows no placeholder for %s", laptop, m)
	})
	laptop.close()
	laptop.rest()
	laptop.disconnect()

	anna.connect()
	s.await(func() []string {
		return unless(anna.reports[readerOf{m.id, ben.name}] != 0, "%s has stored no report on %s", anna, m)
	})
	anna.rest()
	s.restoreStore(anna)
	s.say(anna, nil, club)

	laptop.connect()
	s.await(func() []string { return unless(m.copyOn(laptop).read != 0, "%s has not read %s", laptop, m) })
	s.judge()
}
