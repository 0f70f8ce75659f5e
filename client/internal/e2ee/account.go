package e2ee

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"maunium.net/go/mautrix/crypto/goolm/account"
	"maunium.net/go/mautrix/crypto/goolm/crypto"
)

// Suite names this protocol in the key directory.
const Suite = "rookery.olm.v1"

const (
	// A device publishes its version of the protocol as its registrationId. A device that has last run release 0.2 has none.
	reportingVersion = 2

	prekeyKind = "curve25519"
	// The directory is filled up to prekeyTarget one-time keys once it has under prekeyLow. Olm keeps
	// the newest 100, which leaves room for claimed keys whose first message is still on its way.
	prekeyTarget = 50
	prekeyLow    = 20
	// Olm keeps the previous fallback key too, so a key lasts at least as long as a message waits.
	fallbackLifetime = 30 * 24 * time.Hour
)

// accountRecord holds the device's own keys.
type accountRecord struct {
	Self        Address
	Olm         []byte
	Seed        []byte // of the account key; nil until the device is approved
	Certificate []byte
	FallbackAt  time.Time
	// Published is false while the directory lacks a key or the certificate.
	Published bool
	// Announce means that the user's devices and groups must be told once the keys are published.
	Announce bool
	// Unlink lists the devices that a reset has yet to unlink.
	Unlink  []uint32
	Version uint32 `json:",omitempty"`
	// ReadsSince is the Unix time in milliseconds from which noteWritten has seen the messages.
	ReadsSince int64 `json:",omitempty"`
	// NewPins means that a contact's key was pinned while the backlog was unread. See backlog.await.
	NewPins bool `json:",omitempty"`
}

// setupState is the progress of this run towards published keys and an account key.
type setupState struct {
	publishing  bool
	unlinking   []uint32 // the devices for which a request is under way
	publishedAt uint64   // the tick at which the directory last took the keys
	problem     string   // why the directory lacks this device's keys
	republished bool     // since the last Refresh
	vault       vaultState
	askedForKey time.Time
}

// vaultState is what a device without an account key knows about its user's vault.
type vaultState uint8

const (
	vaultUnknown vaultState = iota
	vaultAsked
	vaultAbsent
	vaultPresent
)

// prekey is a key in the directory.
type prekey struct {
	Kind       string `json:"kind"`
	ID         string `json:"id"`
	Key        []byte `json:"key"`
	Signature  []byte `json:"signature"`
	LastResort bool   `json:"lastResort,omitempty"`
}

func prekeyStatement(key []byte) []byte { return append([]byte("rookery prekey v1\x00"), key...) }

// ownAccount makes the device's keys and the account key, and keeps them published.
type ownAccount struct {
	env       *env
	directory *directory
	groups    *groups
	sent      *sentLog
	inbox     *inbox
	ready     *readyQueue

	accountRecord
	olm      *account.Account
	identity []byte // the Curve25519 key, then the Ed25519 key
	setup    setupState
}

func (ac *ownAccount) open() (err error) {
	if ac.env.store.get(keyAccount, &ac.accountRecord) {
		if ac.Self != ac.env.self {
			return fmt.Errorf("they belong to %s, not to %s", ac.Self, ac.env.self)
		}
		ac.olm = &account.Account{}
		err = ac.olm.UnpickleLibOlm(ac.Olm)
	} else if ac.olm, err = account.NewAccount(); err == nil {
		ac.accountRecord = accountRecord{Self: ac.env.self, Announce: true}
		ac.env.store.put(keyAudience, readers{})
		ac.directory.inherit()
		err = ac.replenish(0)
	}
	if err == nil && ac.Version < reportingVersion {
		ac.Version, ac.Published = reportingVersion, false
		ac.save()
	}
	if err == nil && ac.ReadsSince == 0 {
		ac.ReadsSince = ac.env.now().UnixMilli()
		ac.save()
	}
	if err == nil {
		ac.identity = slices.Concat(ac.olm.IdKeys.Curve25519.PublicKey, []byte(ac.olm.IdKeys.Ed25519.PublicKey))
	}
	return err
}

func (ac *ownAccount) save() {
	ac.Olm = ac.olm.PickleLibOlm()
	ac.env.store.put(keyAccount, ac.accountRecord)
}

// Refresh checks the user's own devices and this device's prekeys. An SDK calls it on each drained
// frame, and for each device event or notice of low prekeys.
func (m *Machine) Refresh() { m.account.refresh() }

func (ac *ownAccount) refresh() {
	ac.setup.problem, ac.setup.republished = "", false
	if ac.setup.vault == vaultPresent {
		ac.setup.vault = vaultUnknown
	}
	ac.directory.invalidate(ac.env.self.User)
	ac.directory.fresh(ac.env.self.User, forever)
	if !ac.Published || ac.setup.publishing {
		return
	}
	ac.setup.publishing = true
	var answer struct{ Counts map[string]json.Number }
	ac.env.call("GET", "/v1/prekeys", nil, &answer, func(f *failure) {
		ac.setup.publishing = false
		if f != nil {
			return
		}
		left, _ := answer.Counts[prekeyKind].Int64() // absent when none is left
		if err := ac.replenish(left); err != nil {
			ac.setup.problem = err.Error()
		}
	})
}

// replenish makes the keys that the directory needs, given how many one-time keys it has left.
func (ac *ownAccount) replenish(left int64) error {
	if left < prekeyLow {
		if err := ac.olm.GenOneTimeKeys(uint(prekeyTarget - max(left, 0))); err != nil {
			return err
		}
		ac.Published = false
	}
	if ac.env.now().Sub(ac.FallbackAt).Abs() > fallbackLifetime {
		if err := ac.olm.GenFallbackKey(); err != nil {
			return err
		}
		ac.FallbackAt, ac.Published = ac.env.now(), false
	}
	ac.save()
	return nil
}

// maintain takes the next step towards published keys and an account key.
func (ac *ownAccount) maintain() {
	if ac.Published && ac.Seed == nil && ac.directory.fresh(ac.env.self.User, forever) && ac.isFirstDevice() {
		ac.makeAccountKey()
	}
	if !ac.Published && !ac.setup.publishing && ac.setup.problem == "" {
		ac.publish()
	}

	// A reset publishes the new key first. Otherwise a device that waits for approval could find no
	// signed device for a moment, and make a second account key.
	if publishingOver := ac.Published || ac.setup.problem != ""; !publishingOver {
		return
	}

	// No device waits for another's unlinking, whose answer is late while one of the user's groups is unavailable.
	for _, device := range ac.Unlink {
		if !slices.Contains(ac.setup.unlinking, device) {
			ac.unlink(device)
		}
	}
}

func (ac *ownAccount) unlink(device uint32) {
	ac.setup.unlinking = append(ac.setup.unlinking, device)
	ac.env.call("DELETE", fmt.Sprintf("/v1/devices/%d", device), nil, nil, func(*failure) {
		isDevice := func(d uint32) bool { return d == device }
		ac.setup.unlinking = slices.DeleteFunc(ac.setup.unlinking, isDevice)
		ac.Unlink = slices.DeleteFunc(ac.Unlink, isDevice)
		ac.directory.invalidate(ac.env.self.User)
		ac.announceIfDue()
		ac.save()
	})
}

// makeAccountKey makes the key, unless the user can get the earlier one back from a vault.
func (ac *ownAccount) makeAccountKey() {
	switch ac.setup.vault {
	case vaultUnknown:
		ac.setup.vault = vaultAsked
		ac.env.call("GET", "/v1/vault", nil, nil, func(f *failure) {
			if ac.setup.vault = vaultAbsent; f == nil {
				ac.setup.vault = vaultPresent
			}
		})
	case vaultAbsent:
		ac.adopt(newSeed())
	case vaultAsked, vaultPresent:
	}
}

// setUp reports whether the device knows if it is approved, and its peers can know too.
func (ac *ownAccount) setUp() bool {
	switch {
	case ac.setup.problem != "":
		return true
	case ac.Seed != nil:
		return !ac.Announce && len(ac.Unlink) == 0
	}
	if !ac.Published || !ac.directory.fresh(ac.env.self.User, forever) {
		return false
	}
	return !ac.isFirstDevice() || ac.setup.vault == vaultPresent // so it will not make a key
}

// hasDirectory is false if the server has never taken this device's keys, as where encryption is forbidden.
func (ac *ownAccount) hasDirectory() bool { return ac.Seed != nil || ac.setup.problem == "" }

func newSeed() []byte {
	seed := make([]byte, ed25519.SeedSize)
	_, _ = rand.Read(seed) // it never fails
	return seed
}

// adopt makes seed the account key, and signs this device with it.
func (ac *ownAccount) adopt(seed []byte) {
	ac.Seed, ac.Certificate = seed, certify(seed, ac.env.self, ac.identity)
	ac.Published, ac.Announce, ac.ReadsSince = false, true, ac.env.now().UnixMilli()
	ac.save()
	p := ac.directory.peer(ac.env.self.User)
	if key := publicKey(seed); !bytes.Equal(p.Key, key) {
		p.Key, p.Since = key, ac.env.tick()
		ac.directory.savePeer(ac.env.self.User, p)
	}
	ac.env.secrets++
	ac.inbox.requestAgain(func(*entry) bool { return true }, ac.env.now())
}

// checkOwnListing compares the directory's entry of this device, as of the tick asked, with its keys.
// A token is enough to replace a certificate.
func (ac *ownAccount) checkOwnListing(l listedDevice, asked uint64) {
	if !ac.Published || asked < ac.setup.publishedAt {
		return
	}
	if ac.Seed == nil {
		// A store that was copied before the approval has lost the account key.
		if key := ac.directory.peer(ac.env.self.User).Key; key != nil && bytes.Equal(key, signer(l.Certificate, ac.env.self, ac.identity)) {
			ac.askForAccountKey()
		}
		return
	}
	switch sameIdentity := bytes.Equal(l.Identity, ac.identity); {
	case sameIdentity && bytes.Equal(l.Certificate, ac.Certificate):
	case ac.setup.republished:
		ac.setup.problem = "the server does not list the keys that this device has published"
	default:
		if l.Identity != nil {
			ac.ready.notify(Notice{Type: CertificateReplaced, User: ac.env.self.User, Device: ac.env.self.Device})
		}
		ac.setup.republished, ac.Published, ac.Announce = true, false, true
		ac.save()
	}
}

func (ac *ownAccount) publish() {
	request := struct {
		Suite       string   `json:"suite"`
		Identity    []byte   `json:"identity"`
		Certificate []byte   `json:"certificate,omitempty"`
		Prekeys     []prekey `json:"prekeys,omitempty"`
		Version     uint32   `json:"registrationId"`
	}{Suite: Suite, Version: reportingVersion, Identity: ac.identity, Certificate: ac.Certificate}
	add := func(k crypto.OneTimeKey, lastResort bool) {
		if k.Published {
			return
		}
		key := []byte(k.Key.PublicKey)
		if signature, err := ac.olm.IdKeys.Ed25519.Sign(prekeyStatement(key)); err == nil {
			request.Prekeys = append(request.Prekeys, prekey{prekeyKind, fmt.Sprintf("%x", key[:12]), key, signature, lastResort})
		}
	}
	for _, k := range slices.Backward(ac.olm.OTKeys) { // oldest first
		add(k, false)
	}
	add(ac.olm.CurrentFallbackKey, true)

	ac.setup.publishing = true
	ac.env.call("PUT", "/v1/prekeys", request, nil, func(f *failure) {
		ac.setup.publishing = false
		if f != nil {
			ac.setup.problem = "the server refused this device's keys: " + f.Detail
			return
		}
		ac.setup.publishedAt = ac.env.tick()
		ac.olm.MarkKeysAsPublished()
		ac.Published = bytes.Equal(request.Certificate, ac.Certificate)
		ac.announceIfDue()
		ac.save()
	})
}

// announceIfDue waits for a reset's unlinking too, because contacts keep the old key until then.
func (ac *ownAccount) announceIfDue() {
	if ac.Announce && ac.Published && len(ac.Unlink) == 0 {
		ac.Announce = false
		ac.directory.invalidate(ac.env.self.User)
		ac.directory.fresh(ac.env.self.User, forever)
		ac.announce()
	}
}

// announce tells the user's other devices and encrypted groups to look the user up again. The
// server tells the devices only of links, and a group's members learn of a new epoch only when they send.
func (ac *ownAccount) announce() {
	if len(ac.directory.peer(ac.env.self.User).Devices) > 0 || ac.Seed == nil && ac.env.self.Device > 1 {
		ac.sent.sendInternal(sentRecord{To: Conversation{User: ac.env.self.User}, Hint: true})
	}
	ac.announceToGroups()
	if ac.Seed != nil && ac.env.self.Device > 1 {
		ac.discoverGroups("")
	}
}

// discoverGroups announces in the encrypted groups that this device does not know, as after a reset.
func (ac *ownAccount) discoverGroups(after string) {
	var answer struct {
		Groups []struct {
			Group     string
			Encrypted bool
		}
		Next string
		End  bool
	}
	ac.env.call("GET", "/v1/groups?"+pageQuery(after, 256), nil, &answer, func(f *failure) {
		for _, g := range answer.Groups {
			if g.Encrypted && !ac.groups.record(g.Group).Encrypted {
				ac.groups.markFlagged(g.Group)
				ac.sent.sendInternal(sentRecord{To: Conversation{Group: g.Group}, Hint: true})
			}
		}
		if f == nil && !answer.End && answer.Next > after {
			ac.discoverGroups(answer.Next)
		}
	})
}

func (ac *ownAccount) announceToGroups() {
	for _, group := range ac.groups.encrypted() {
		ac.sent.sendInternal(sentRecord{To: Conversation{Group: group}, Hint: true})
	}
}

func (ac *ownAccount) notApproved() Sealed {
	if ac.setup.problem != "" {
		return refused(ReasonNotApproved, ac.setup.problem)
	}
	return refused(ReasonNotApproved, "this device is not approved: approve it from another of your devices, or reset your account key")
}

// askForAccountKey is for a device that may have missed its approval. Siblings answer only if the
// account key has signed its identity.
func (ac *ownAccount) askForAccountKey() {
	if !ac.env.within(ac.setup.askedForKey, claimInterval) {
		ac.setup.askedForKey = ac.env.now()
		ac.sent.sendRepair(ac.env.self.User, control{WantAccountKey: true})
	}
}
