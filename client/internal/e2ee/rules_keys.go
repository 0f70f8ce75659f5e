package e2ee

import (
	"bytes"
	"crypto/ed25519"
	"slices"

	"maunium.net/go/mautrix/crypto/goolm/crypto"
)

// These rules decide which account keys and devices are trusted.
//
//   - A device counts if the pinned key has signed it, and a prekey if the device has (trusts, checkDevice,
//     signedPrekey). A password is enough to link a device.
//   - A pinned key stays while it has signed any linked device (keyToPin, holdsKeyOf). A takeover must unlink
//     all those devices, which is reported.
//   - A message can bring a first key, but never replaces one (judgeSigner, namesPeerKey). Only a change in
//     the directory is checked and reported.
//   - The oldest device with keys makes the account key, unless one is signed (isFirstDevice). Two new
//     devices must agree. A reset publishes its key before it unlinks, so that a device stays signed.
//   - A sibling can hand over only the pinned key, and the vault only one that has not been reset
//     (takesSiblingsKey, takesVaultsKey). Contacts would trust no other key.
//   - A verified pin outranks a first contact, and sends wait for a backlog that may have one
//     (takesVaultsPin, mayContradictPin). A person has compared the verified key.

// trusts reports whether the pinned account key signed the device.
func (p peerRecord) trusts(d deviceRecord) bool { return p.Key != nil && bytes.Equal(d.Signer, p.Key) }

// checkDevice verifies a listed device. known is what was verified before under its number.
func checkDevice(l listedDevice, known deviceRecord) deviceRecord {
	if l.Suite != Suite || len(l.Identity) != identitySize {
		return deviceRecord{ID: l.Device}
	}
	sameIdentity := bytes.Equal(known.Identity, l.Identity)
	if sameIdentity && bytes.Equal(known.Certificate, l.Certificate) {
		return known
	}

	key := signer(l.Certificate, l.Address, l.Identity)
	switch {
	case key != nil:
		return deviceRecord{ID: l.Device, Identity: l.Identity, Certificate: l.Certificate, Signer: key}
	case sameIdentity:
		return known // it has not published its certificate yet, or someone with its token has replaced that
	}
	return deviceRecord{ID: l.Device, Identity: l.Identity}
}

// signedPrekey reports whether a device's identity has signed a prekey.
func (d deviceRecord) signedPrekey(k prekey) bool {
	return d.Identity != nil && crypto.Ed25519PublicKey(d.Identity[32:]).Verify(prekeyStatement(k.Key), k.Signature)
}

// holdsKeyOf reports whether this device has a user's private account key. No server can replace that.
func (dr *directory) holdsKeyOf(user string) bool {
	return user == dr.env.self.User && dr.account.Seed != nil
}

// keyToPin returns the account key that replaces the pinned one, given the user's listed devices, or nil.
func (dr *directory) keyToPin(user string, p peerRecord) []byte {
	first := slices.IndexFunc(p.Devices, deviceRecord.isSigned)
	switch {
	case first < 0:
		return nil
	case dr.holdsKeyOf(user):
		return nil
	case slices.ContainsFunc(p.Devices, p.trusts):
		// So a device that was linked with a stolen password cannot take over without unlinking
		// all others, and then the change is reported.
		return nil
	}
	return p.Devices[first].Signer
}

// signerVerdict is what the account key that has signed a message's sender is worth.
type signerVerdict uint8

const (
	signerUntrusted signerVerdict = iota
	signerPinned
	signerUndecided // until the directory has been asked
	signerFirst     // it is trusted, and must be pinned
)

// judgeSigner compares the key that signed a sender with the one in p, its user's record.
// arrived is the tick at which the message arrived.
func (dr *directory) judgeSigner(user string, p peerRecord, signer []byte, arrived uint64) signerVerdict {
	switch {
	case signer == nil:
		return signerUntrusted
	case bytes.Equal(p.Key, signer):
		return signerPinned
	case dr.lookup(user).asked < arrived:
		return signerUndecided // the user may have reset the key
	case p.Key != nil:
		return signerUntrusted // a message alone never replaces a key
	case user == dr.env.self.User:
		return signerUntrusted // or whoever had a token once could pose as a sibling
	}
	return signerFirst // the directory lacks the key because the device has been unlinked since
}

// namesPeerKey reports whether a message tells this device its recipient's account key. Only the copy
// of a sibling's direct message does.
func (dr *directory) namesPeerKey(h header, c Conversation) bool {
	return c.Group == "" && h.From.User == dr.env.self.User && h.PeerKey != nil
}

// isFirstDevice reports whether it falls to this device to make the account key.
func (ac *ownAccount) isFirstDevice() bool {
	self := ac.env.self
	if ac.directory.lookups[self.User].failure != nil {
		return false // there may be others
	}
	for _, d := range ac.directory.peer(self.User).Devices {
		switch {
		case d.isSigned():
			return false // there is a key already
		case d.Identity != nil && d.ID < self.Device:
			return false // of two new devices, the older one makes it
		}
	}
	return true
}

// takesSiblingsKey reports whether a sibling's seed approves this device.
func (ac *ownAccount) takesSiblingsKey(seed []byte) bool {
	if ac.Seed != nil || len(seed) != ed25519.SeedSize {
		return false
	}
	// The approval code that the user has compared covers the pinned key.
	return bytes.Equal(publicKey(seed), ac.directory.peer(ac.env.self.User).Key)
}

// takesVaultsKey reports whether the vault's seed approves this device.
func (ac *ownAccount) takesVaultsKey(seed []byte) bool {
	key, devices := publicKey(seed), ac.directory.peer(ac.env.self.User).Devices
	switch {
	case ac.Seed != nil:
		return false
	case slices.ContainsFunc(devices, func(d deviceRecord) bool { return bytes.Equal(d.Signer, key) }):
		return true
	}
	return !slices.ContainsFunc(devices, deviceRecord.isSigned) // or the key has been reset since
}

// takesVaultsPin reports whether the vault's pin of a contact replaces this device's.
func (dr *directory) takesVaultsPin(user string, stored pin) bool {
	p := dr.peer(user)
	switch {
	case p.Verified && dr.account.Seed != nil:
		return false // what this device has verified is newer
	case p.Key == nil:
		return true
	}
	return stored.Verified || stored.Changed // the user has compared a number, which outranks a first contact
}

// mayContradictPin reports whether the backlog may say that a sibling has verified another key than a new pin.
func (b *backlog) mayContradictPin() bool {
	if b.drained || b.account.Seed == nil {
		return false
	}
	return len(b.directory.peer(b.env.self.User).approved()) > 0
}
