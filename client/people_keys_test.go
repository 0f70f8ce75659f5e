package client_test

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/rookery-im/rookery/client"
)

// This file has the steps of a schedule that change a user's devices and keys.

func (s *simulation) linkDevice() bool {
	u := pick(s, s.users)
	if without := pick(s, those(s.users, func(u *simUser) bool { return len(s.devicesOf(u)) == 0 })); without != nil {
		u = without
	}
	linked := those(s.devices, func(d *simDevice) bool { return d.user == u && d.unlinked == 0 })
	if len(s.devicesOf(u)) >= mostDevices || len(linked) >= 2*mostDevices {
		return false
	}
	d := s.link(u)
	if s.focus = u; s.oneIn(2) {
		s.letIn(d)
	}
	return true
}

func (s *simulation) link(u *simUser) *simDevice {
	d := s.newDevice(u)
	s.tell("%s links a device", u.name)
	d.open()
	if u != s.bot {
		d.encryption()
		s.tell("it is %s, approved %v", d, d.approved)
	}
	u.loggedOutUntil = min(u.loggedOutUntil, s.now())
	return d
}

func (s *simulation) approveLate() bool {
	d := s.someDevice(func(d *simDevice) bool { return !d.approved })
	if d != nil {
		s.letIn(d)
		s.focus = d.user
	}
	return d != nil
}

// letIn does what a person does with a device that waits: approve it from another, type the recovery
// key, or else reset the account key.
func (s *simulation) letIn(d *simDevice) {
	if d.encryption().Approved || s.oneIn(3) && s.recover(d) {
		return
	}
	for _, other := range s.devicesOf(d.user) {
		if other.approved && other.encryption().Approved {
			s.approve(other, d)
			return
		}
	}
	if !s.recover(d) {
		s.reset(d)
	}
}

func (s *simulation) makeRecoveryKey() bool {
	d := s.someDevice(func(d *simDevice) bool { return d.online() && d.approved })
	if d == nil || !d.encryption().Approved {
		return false
	}
	s.makeKey(d)
	return true
}

func (s *simulation) makeKey(d *simDevice) {
	s.tell("%s makes a recovery key", d)
	s.must("make a recovery key", func(ctx context.Context) (err error) {
		d.user.recoveryKey, err = d.CreateRecoveryKey(ctx, client.RecoveryOptions{Overwrite: true})
		return err
	})
	d.user.recoveryMade = s.now()
}

// recover reports whether the user's recovery key has approved the device. It must, unless the account key was reset since.
func (s *simulation) recover(d *simDevice) bool {
	u := d.user
	if u.recoveryKey == "" {
		return false
	}
	s.tell("%s types the recovery key", d)
	var keySince moment
	s.locked(func() { keySince = u.keySince })
	var recovered client.Recovered
	s.must("recover", func(ctx context.Context) (err error) {
		recovered, err = d.Recover(ctx, u.recoveryKey)
		return err
	})
	approved := d.encryption().Approved
	s.locked(func() {
		if recovered.Lost > 0 || keySince < u.recoveryMade && (!approved || u.keySince != keySince) {
			s.fault("the recovery key has not brought the account key and history back to %s: approved %v, lost %d", d, approved, recovered.Lost)
		}
	})
	return approved
}

func (s *simulation) approve(by, d *simDevice) {
	s.tell("%s approves %s", by, d)
	s.must(by.String()+" approves "+d.String(), func(ctx context.Context) error {
		status := d.encryption()
		if status.Approved {
			return nil
		}
		_, err := by.Approve(ctx, status.Code)
		return err
	})
	if s.oneIn(3) { // a message races with the approval
		s.focus = d.user
		s.talk()
	}
	s.poll(func() []string { return unless(d.encryption().Approved, "the approval has not reached %s", d) })
}

func (s *simulation) approveAll(u *simUser) {
	if len(s.devicesOf(u)) == 0 {
		s.link(u)
	}
	for _, d := range s.devicesOf(u) {
		if !d.gone { // by the reset of another
			s.letIn(d)
		}
	}
}

func (s *simulation) resetKey() bool {
	d := s.someDevice(func(d *simDevice) bool { return !d.approved || s.oneIn(3) })
	if d != nil {
		s.reset(d)
		s.focus = d.user
	}
	return d != nil
}

func (s *simulation) reset(d *simDevice) {
	d.connect()
	s.tell("%s resets the account key", d)
	began := s.now()
	s.must("reset", d.ResetAccountKey)
	returned := s.now()
	var linked []client.DeviceInfo
	s.must("list the devices", func(ctx context.Context) (err error) {
		linked, err = d.Devices(ctx)
		return err
	})
	d.approved = true
	for _, other := range those(s.devices, func(other *simDevice) bool { return other.user == d.user && other.unlinked == 0 }) {
		if !slices.ContainsFunc(linked, func(l client.DeviceInfo) bool { return l.Device == other.number }) {
			other.unlinking, other.unlinked = began, returned
			other.discard()
		}
	}
}

// discard ends a device for good. The server does not learn of it.
func (d *simDevice) discard() {
	if !d.gone {
		d.disconnect()
		d.forget(0)
		d.gone = true
	}
}

func (s *simulation) lose() bool {
	d := s.someDevice(anyDevice)
	if d == nil {
		return false
	}
	if d.online() && !s.oneIn(3) {
		d.rest()
	}
	s.tell("%s is lost", d)
	d.discard()
	s.focus = d.user
	return true
}

func (s *simulation) unlinkDevice() bool {
	by := s.someDevice((*simDevice).online)
	if by == nil {
		return false
	}
	d := pick(s, those(s.devices, func(d *simDevice) bool { return d.user == by.user && d != by && d.unlinked == 0 }))
	if d != nil {
		s.unlink(by, d)
	}
	return d != nil
}

func (s *simulation) logOut() bool {
	d := s.someDevice((*simDevice).online)
	if d != nil {
		d.rest()
		s.unlink(d, d)
	}
	return d != nil
}

func (s *simulation) unlink(by, d *simDevice) {
	s.tell("%s unlinks %s", by, d)
	d.unlinking = s.now()
	s.must("unlink", func(ctx context.Context) error {
		err := by.Unlink(ctx, d.number)
		if err != nil && by == d && d.hasOutdatedVaultKey(ctx) {
			s.tell("%s cannot save its messages, and discards them", d)
			if err = d.FlushKeys(ctx); err == nil {
				err = d.Logout(ctx, client.LogoutOptions{Discard: true})
			}
		}
		if errors.Is(err, client.ErrNotFound) || by == d && (errors.Is(err, client.ErrUnlinked) || errors.Is(err, client.ErrUnauthenticated)) {
			return nil // an attempt without an answer has succeeded
		}
		return err
	})
	d.unlinked = s.now()
	if !slices.ContainsFunc(s.devices, func(other *simDevice) bool { return other.user == d.user && other.unlinked == 0 }) {
		d.user.loggedOutUntil = math.MaxInt64
	}
	d.discard()
	s.focus = d.user
}

// hasOutdatedVaultKey reports whether a restore has brought back the key of a vault that the user has replaced.
func (d *simDevice) hasOutdatedVaultKey(ctx context.Context) bool {
	var refusal *client.Error
	return len(d.undone) > 0 && errors.As(d.FlushVault(ctx), &refusal) && refusal.Reason == client.ReasonVaultLocked
}

// tidyUp ends a user's blocks, and unlinks its lost devices.
func (s *simulation) tidyUp(u *simUser) {
	by := s.devicesOf(u)[0]
	for _, other := range those(s.users, u.blocks) {
		s.setBlock(by, other, false)
	}
	for _, d := range those(s.devices, func(d *simDevice) bool { return d.user == u && d.gone && d.unlinked == 0 }) {
		s.unlink(by, d)
	}
}

// backUp copies a store in the middle of a conversation. Half of the time the program keeps running,
// as under a backup of the whole disk.
func (s *simulation) backUp() bool {
	d := s.someDevice(func(d *simDevice) bool { return d.online() && d.backup == nil })
	if d == nil {
		return false
	}
	u, g := s.someConversation(d)
	s.say(d, u, g)
	if s.oneIn(2) {
		d.close()
	} else {
		d.rest()
	}
	s.copyStore(d)
	d.backup.user, d.backup.group = u, g
	s.say(d, u, g)
	s.focus = d.user
	return true
}

func (s *simulation) copyStore(d *simDevice) {
	s.tell("the store of %s is copied", d)
	d.backup = &simBackup{at: s.now(), approved: d.approved}
	s.locked(func() { d.backup.acked, d.backup.key = d.acked, d.user.key })
	s.must("load the store", func(ctx context.Context) (err error) {
		d.backup.records, err = d.store.Load(ctx)
		return err
	})
	d.open()
}

func (s *simulation) restore() bool {
	d := s.someDevice(func(d *simDevice) bool { return d.backup != nil })
	if d == nil {
		return false
	}
	if d.online() && !s.oneIn(3) {
		d.rest()
	}
	backup := d.backup
	if s.restoreStore(d); s.oneIn(2) {
		s.say(d, backup.user, backup.group)
	}
	s.focus = d.user
	return true
}

func (s *simulation) restoreStore(d *simDevice) {
	d.forget(d.backup.acked)
	s.tell("%s is restored from the copy of %.3f", d, d.backup.at.Seconds())
	d.store, d.approved, d.undone = client.NewMemoryStore(), d.backup.approved, append(d.undone, span{d.backup.at, s.now()})
	s.must("write the store", func(ctx context.Context) error { return d.store.Apply(ctx, d.backup.records) })
	outdated := false
	s.locked(func() { outdated = d.backup.key != d.user.key })
	if s.oneIn(2) {
		d.backup = nil
	}
	// A copy from before a reset brings the old account key back. The device warns, and its user resets again.
	if d.connect(); outdated && d.encryption().Approved {
		s.reset(d)
	}
}
