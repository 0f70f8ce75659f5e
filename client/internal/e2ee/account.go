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
	// A device publishes its version of the protocol as its registrationId. Released clients publish none.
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
	// NewPins means that a contact's key was pinned while the backlog was unread. See awaitBacklog.
	NewPins bool `json:",omitempty"`
}

// setupState is the progress of this run towards published keys and an account key.
type setupState struct {
	publishing, unlinking bool
	publishedAt           uint64 // the tick at which the directory last took the keys
	problem               string // why the directory lacks this device's keys
	republished           bool   // since the last Refresh
	vault                 vaultState
	askedForKey           time.Time
	keylessAt             time.Time // when to report the user's devices that still have no keys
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

func (m *Machine) openAccount() (err error) {
	if m.store.get(keyAccount, &m.account) {
		if m.account.Self != m.self {
			return fmt.Errorf("they belong to %s, not to %s", m.account.Self, m.self)
		}
		m.olm = &account.Account{}
		err = m.olm.UnpickleLibOlm(m.account.Olm)
	} else if m.olm, err = account.NewAccount(); err == nil {
		m.account = accountRecord{Self: m.self, Announce: true}
		m.store.put(keyAudience, readers{})
		err = m.replenish(0)
	}
	if err == nil && m.account.Version < reportingVersion {
		m.account.Version, m.account.Published = reportingVersion, false
		m.saveAccount()
	}
	if err == nil {
		m.identity = slices.Concat(m.olm.IdKeys.Curve25519.PublicKey, []byte(m.olm.IdKeys.Ed25519.PublicKey))
	}
	return err
}

func (m *Machine) saveAccount() {
	m.account.Olm = m.olm.PickleLibOlm()
	m.store.put(keyAccount, m.account)
}

// Refresh checks the user's own devices and this device's prekeys. An SDK calls it on each drained
// frame, and for each device event or notice of low prekeys.
func (m *Machine) Refresh() {
	m.setup.problem, m.setup.republished = "", false
	if m.setup.vault == vaultPresent {
		m.setup.vault = vaultUnknown
	}
	m.invalidate(m.self.User)
	m.fresh(m.self.User, forever)
	if !m.account.Published || m.setup.publishing {
		return
	}
	m.setup.publishing = true
	var answer struct{ Counts map[string]json.Number }
	m.call("GET", "/v1/prekeys", nil, &answer, func(f *failure) {
		m.setup.publishing = false
		if f != nil {
			return
		}
		left, _ := answer.Counts[prekeyKind].Int64() // absent when none is left
		if err := m.replenish(left); err != nil {
			m.setup.problem = err.Error()
		}
	})
}

// replenish makes the keys that the directory needs, given how many one-time keys it has left.
func (m *Machine) replenish(left int64) error {
	if left < prekeyLow {
		if err := m.olm.GenOneTimeKeys(uint(prekeyTarget - max(left, 0))); err != nil {
			return err
		}
		m.account.Published = false
	}
	if m.now().Sub(m.account.FallbackAt).Abs() > fallbackLifetime {
		if err := m.olm.GenFallbackKey(); err != nil {
			return err
		}
		m.account.FallbackAt, m.account.Published = m.now(), false
	}
	m.saveAccount()
	return nil
}

// maintainAccount takes the next step towards published keys and an account key.
func (m *Machine) maintainAccount() {
	if m.account.Published && m.account.Seed == nil && m.fresh(m.self.User, forever) && m.isFirstDevice() {
		m.makeAccountKey()
	}
	if !m.account.Published && !m.setup.publishing && m.setup.problem == "" {
		m.publish()
	}
	if len(m.account.Unlink) > 0 && !m.setup.unlinking {
		m.setup.unlinking = true
		device := m.account.Unlink[0]
		m.call("DELETE", fmt.Sprintf("/v1/devices/%d", device), nil, nil, func(*failure) {
			m.setup.unlinking = false
			m.account.Unlink = slices.DeleteFunc(m.account.Unlink, func(d uint32) bool { return d == device })
			m.saveAccount()
			m.invalidate(m.self.User)
		})
	}
}

// makeAccountKey makes the key, unless the user can get the earlier one back from a vault.
func (m *Machine) makeAccountKey() {
	switch m.setup.vault {
	case vaultUnknown:
		m.setup.vault = vaultAsked
		m.call("GET", "/v1/vault", nil, nil, func(f *failure) {
			if m.setup.vault = vaultAbsent; f == nil {
				m.setup.vault = vaultPresent
			}
		})
	case vaultAbsent:
		m.adopt(newSeed())
	case vaultAsked, vaultPresent:
	}
}

// isFirstDevice reports whether it falls to this device to make the account key.
func (m *Machine) isFirstDevice() bool {
	return m.lookups[m.self.User].failure == nil && !slices.ContainsFunc(m.peer(m.self.User).Devices, func(d deviceRecord) bool {
		return d.Signer != nil || d.Identity != nil && d.ID < m.self.Device
	})
}

// setUp reports whether the device knows if it is approved, and its peers can know too.
func (m *Machine) setUp() bool {
	switch {
	case m.setup.problem != "":
		return true
	case m.account.Seed != nil:
		return !m.account.Announce && len(m.account.Unlink) == 0
	}
	return m.account.Published && m.fresh(m.self.User, forever) && (!m.isFirstDevice() || m.setup.vault == vaultPresent)
}

// hasDirectory is false if the server has never taken this device's keys. No one has keys there.
func (m *Machine) hasDirectory() bool { return m.account.Seed != nil || m.setup.problem == "" }

func newSeed() []byte {
	seed := make([]byte, ed25519.SeedSize)
	_, _ = rand.Read(seed) // it never fails
	return seed
}

// adopt makes seed the account key, and signs this device with it.
func (m *Machine) adopt(seed []byte) {
	m.account.Seed, m.account.Certificate = seed, certify(seed, m.self, m.identity)
	m.account.Published, m.account.Announce = false, true
	m.saveAccount()
	p := m.peer(m.self.User)
	if key := publicKey(seed); !bytes.Equal(p.Key, key) {
		p.Key, p.Since = key, m.tick()
		m.savePeer(m.self.User, p)
	}
	m.secrets++
	m.requestAgain(func(*entry) bool { return true }, m.now())
}

// checkOwnListing compares the directory's entry of this device, as of the tick asked, with its keys.
// A token is enough to replace a certificate.
func (m *Machine) checkOwnListing(l listedDevice, asked uint64) {
	if !m.account.Published || asked < m.setup.publishedAt {
		return
	}
	if m.account.Seed == nil {
		// A store that was copied before the approval has lost the account key.
		if key := m.peer(m.self.User).Key; key != nil && bytes.Equal(key, signer(l.Certificate, m.self, m.identity)) {
			m.askForAccountKey()
		}
		return
	}
	switch sameIdentity := bytes.Equal(l.Identity, m.identity); {
	case sameIdentity && bytes.Equal(l.Certificate, m.account.Certificate):
	case m.setup.republished:
		m.setup.problem = "the server does not list the keys that this device has published"
	default:
		if l.Identity != nil {
			m.notify(Notice{Type: CertificateReplaced, User: m.self.User, Device: m.self.Device})
		}
		m.setup.republished, m.account.Published, m.account.Announce = true, false, true
		m.saveAccount()
	}
}

func (m *Machine) publish() {
	request := struct {
		Suite       string   `json:"suite"`
		Identity    []byte   `json:"identity"`
		Certificate []byte   `json:"certificate,omitempty"`
		Prekeys     []prekey `json:"prekeys,omitempty"`
		Version     uint32   `json:"registrationId"`
	}{Suite: Suite, Version: reportingVersion, Identity: m.identity, Certificate: m.account.Certificate}
	add := func(k crypto.OneTimeKey, lastResort bool) {
		if k.Published {
			return
		}
		key := []byte(k.Key.PublicKey)
		if signature, err := m.olm.IdKeys.Ed25519.Sign(prekeyStatement(key)); err == nil {
			request.Prekeys = append(request.Prekeys, prekey{prekeyKind, fmt.Sprintf("%x", key[:12]), key, signature, lastResort})
		}
	}
	for _, k := range slices.Backward(m.olm.OTKeys) { // oldest first
		add(k, false)
	}
	add(m.olm.CurrentFallbackKey, true)

	m.setup.publishing = true
	m.call("PUT", "/v1/prekeys", request, nil, func(f *failure) {
		m.setup.publishing = false
		if f != nil {
			m.setup.problem = "the server refused this device's keys: " + f.Detail
			return
		}
		m.setup.publishedAt = m.tick()
		m.olm.MarkKeysAsPublished()
		m.account.Published = bytes.Equal(request.Certificate, m.account.Certificate)
		if m.account.Published && m.account.Announce {
			m.account.Announce = false
			m.invalidate(m.self.User)
			m.fresh(m.self.User, forever)
			m.announce()
		}
		m.saveAccount()
	})
}

// announce tells the user's other devices and encrypted groups to look the user up again. The
// server tells the devices only of links, and released clients do not know a group's epoch.
func (m *Machine) announce() {
	if len(m.peer(m.self.User).Devices) > 0 || m.account.Seed == nil && m.self.Device > 1 {
		m.sendInternal(sentRecord{To: Conversation{User: m.self.User}, Hint: true})
	}
	m.announceToGroups()
	if m.account.Seed != nil && m.self.Device > 1 {
		m.discoverGroups("")
	}
}

// discoverGroups announces in the encrypted groups that this device does not know, as after a reset.
func (m *Machine) discoverGroups(after string) {
	var answer struct {
		Groups []struct {
			Group     string
			Encrypted bool
		}
		Next string
		End  bool
	}
	m.call("GET", "/v1/groups?"+pageQuery(after, 256), nil, &answer, func(f *failure) {
		for _, g := range answer.Groups {
			if g.Encrypted && !m.group(g.Group).Encrypted {
				m.markFlagged(g.Group)
				m.sendInternal(sentRecord{To: Conversation{Group: g.Group}, Hint: true})
			}
		}
		if f == nil && !answer.End && answer.Next > after {
			m.discoverGroups(answer.Next)
		}
	})
}

func (m *Machine) announceToGroups() {
	for _, group := range m.encryptedGroups() {
		m.sendInternal(sentRecord{To: Conversation{Group: group}, Hint: true})
	}
}

func (m *Machine) notApproved() Sealed {
	if m.setup.problem != "" {
		return refused(ReasonNotApproved, m.setup.problem)
	}
	return refused(ReasonNotApproved, "this device is not approved: approve it from another of your devices, or reset your account key")
}

// askForAccountKey is for a device that may have missed its approval. Siblings answer only if the
// account key has signed its identity.
func (m *Machine) askForAccountKey() {
	if !m.within(m.setup.askedForKey, claimInterval) {
		m.setup.askedForKey = m.now()
		m.sendRepair(m.self.User, control{WantAccountKey: true})
	}
}
