package e2ee

import (
	"crypto/ed25519"
	"encoding/json"
	"maps"
	"slices"
)

// A sibling is another device of the same user. This file has what siblings pass to each other,
// directly or through the vault.

// An approval sends the pinned keys, encrypted groups and contacts in messages of this many.
const pinsPerMessage, statusKeysPerMessage = 200, 50

func added(users []string) map[string]bool {
	changes := map[string]bool{}
	for _, user := range users {
		changes[user] = true
	}
	return changes
}

// siblings exchanges control messages with the user's other devices.
type siblings struct {
	env        *env
	account    *ownAccount
	admins     *admins
	directory  *directory
	groups     *groups
	senderKeys *senderKeys
	rosters    *rosters
	sent       *sentLog
	resender   *resender
	ready      *readyQueue

	shared [][]byte // for Shared
}

// tell sends a control to the devices that are approved when it leaves.
func (sb *siblings) tell(c control) {
	if sb.account.Seed != nil && len(sb.directory.peer(sb.env.self.User).Devices) > 0 {
		sb.sent.sendControl(sb.env.self.User, nil, c)
	}
}

// handOver gives a device what it needs to be approved. The account key goes last, so that the device
// cannot send before it knows what is encrypted.
func (sb *siblings) handOver(device uint32) {
	send := func(c control) { sb.sent.sendControl(sb.env.self.User, []uint32{device}, c) }
	// Admins go before keys, so that an admin whose key turns out to have changed loses its reach.
	for groups := range slices.Chunk(sb.groups.encrypted(), groupsPerMessage) {
		send(control{Admins: sb.admins.pins(groups)})
	}
	all := sb.directory.pins()
	for users := range slices.Chunk(slices.Sorted(maps.Keys(all)), pinsPerMessage) {
		pins := map[string]pin{}
		for _, user := range users {
			pins[user] = all[user]
		}
		send(control{Pins: pins})
	}
	for groups := range slices.Chunk(sb.groups.encrypted(), pinsPerMessage) {
		send(control{Groups: groups})
	}
	for users := range slices.Chunk(sb.rosters.acceptedContacts(), pinsPerMessage) {
		send(control{Contacts: added(users)})
	}
	for keys := range slices.Chunk(sb.senderKeys.statusKeys(nil), statusKeysPerMessage) {
		send(control{StatusKeys: keys})
	}
	last := control{AccountKey: sb.account.Seed}
	sb.env.store.get(keyShared, &last.Shared)
	send(last)
}

// fromOwnDevice carries out a control message of an approved device of this user.
func (sb *siblings) fromOwnDevice(device uint32, c control) {
	sb.admins.takePins(c.Admins)
	sb.directory.takePins(c.Pins)
	for _, group := range c.Groups {
		sb.groups.markEncrypted(group)
	}
	if c.Contacts != nil {
		sb.rosters.changeContacts(c.Contacts)
	}
	if sb.account.takesSiblingsKey(c.AccountKey) {
		sb.account.adopt(c.AccountKey)
		sb.ready.notify(Notice{Type: Approved, User: sb.env.self.User, Device: device})
	}
	if c.WantAccountKey && sb.account.Seed != nil {
		sb.handOver(device)
	}
	if c.History != nil {
		sb.ready.notify(Notice{Type: History, User: sb.env.self.User, Device: device, Payload: c.History})
	}
	if c.Shared != nil {
		sb.env.store.put(keyShared, c.Shared)
		sb.shared = append(sb.shared, c.Shared)
	}
	for _, k := range c.Forwarded {
		sb.senderKeys.addForwarded(k)
	}
	for _, k := range c.StatusKeys {
		sb.senderKeys.takeStatusKey(k)
	}
	if x := c.Excluded; x != nil {
		sb.resender.excluded(*x)
	}
}

// Siblings returns the user's other approved devices, and whether that list is current.
func (m *Machine) Siblings() ([]uint32, bool) { return m.siblings.list() }

func (sb *siblings) list() ([]uint32, bool) {
	return numbers(sb.directory.peer(sb.env.self.User).approved()), sb.directory.fresh(sb.env.self.User, forever) && sb.directory.lookup(sb.env.self.User).failure == nil
}

// Share sends a value to the user's other approved devices. A device that is approved later gets the
// last value that its approver has sent or received. Reset forgets it.
func (m *Machine) Share(value []byte) {
	m.env.store.put(keyShared, value)
	m.siblings.tell(control{Shared: value})
}

// Shared returns the values that siblings have shared since the last call. They are not stored, so
// the caller must take them before each Flush.
func (m *Machine) Shared() [][]byte {
	values := m.siblings.shared
	m.siblings.shared = nil
	return values
}

// secrets is what a user needs to go on after losing every device. It has no ratchet state.
type secrets struct {
	AccountKey []byte              `json:"accountKey"`
	Pins       map[string]pin      `json:"pins,omitempty"`
	Groups     []string            `json:"groups,omitempty"`
	Admins     map[string][]string `json:"admins,omitempty"`
	Contacts   []string            `json:"contacts,omitempty"`
	StatusKeys []passedStatusKey   `json:"statusKeys,omitempty"`
}

// Secrets returns what the vault must keep, or nil if this device is not approved. It keeps the pins
// and groups of stored, an earlier result of any device, that this device lacks.
func (m *Machine) Secrets(stored []byte) []byte {
	if m.account.Seed == nil {
		return nil
	}
	s := secrets{Pins: map[string]pin{}, Admins: map[string][]string{}}
	_ = json.Unmarshal(stored, &s) // there may be none
	maps.Copy(s.Pins, m.directory.pins())
	maps.Copy(s.Admins, m.admins.pins(m.groups.encrypted()))
	s.AccountKey, s.Contacts = m.account.Seed, m.rosters.acceptedContacts()
	s.Groups = slices.Compact(slices.Sorted(slices.Values(append(s.Groups, m.groups.encrypted()...))))
	s.StatusKeys = m.senderKeys.statusKeys(s.StatusKeys)
	return toJSON(s)
}

// SecretsVersion changes whenever the result of Secrets may have. It counts within one run.
func (m *Machine) SecretsVersion() uint64 { return m.env.secrets }

// Restore takes a result of Secrets, once Status no longer says Wait. It approves this device, unless
// the user's approved devices have another account key by now.
func (m *Machine) Restore(stored []byte) error {
	var s secrets
	if json.Unmarshal(stored, &s) != nil || len(s.AccountKey) != ed25519.SeedSize {
		return &Refusal{Reason: ReasonFailed, Message: "the vault has no valid account key"}
	}
	m.directory.restoreEarlier(s.Pins)
	maps.DeleteFunc(s.Pins, func(user string, p pin) bool { return !m.directory.takesVaultsPin(user, p) })
	m.siblings.fromOwnDevice(m.env.self.Device, control{Pins: s.Pins, Groups: s.Groups, Admins: s.Admins, Contacts: added(s.Contacts), StatusKeys: s.StatusKeys})

	if m.account.takesVaultsKey(s.AccountKey) {
		m.account.adopt(s.AccountKey)
		m.ready.notify(Notice{Type: Approved, User: m.env.self.User, Device: m.env.self.Device})
	}
	return nil
}
