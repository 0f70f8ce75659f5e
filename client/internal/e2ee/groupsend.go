package e2ee

import (
	"maps"
	"slices"
	"time"

	"maunium.net/go/mautrix/crypto/goolm/session"
)

const (
	// A sender key is also replaced after this many messages, or this long.
	senderKeyMessages = 1000
	senderKeyLifetime = 7 * 24 * time.Hour
	// A group message waits for its key to be sent, unless no copy of it is answered for this long.
	// A member with a full mailbox must not hold up the others.
	keyPatience = 3 * time.Second
	// A message names this many of the users who must confirm it. The others go by their own list of devices.
	namedConfirmers = 32
)

// outboundKey is this device's sender key in a group. It is never stored: a store may be an old
// copy, whose next message keys have been used since.
type outboundKey struct {
	megolm  *session.MegolmOutboundSession
	created time.Time
	shares  map[Address]share
	doubts  map[string][]uint32 // for the sentRecord of each message

	unsent     map[string]bool // the ids of its copies that a message waits for
	progressAt time.Time
}

// share records that a device was sent our sender key.
type share struct {
	identity []byte
	lost     bool // it has asked for a message since
}

type senderKey struct {
	Group string `json:"group"`
	Key   string `json:"key"` // Megolm's session sharing format
}

func (gs *groups) usable(k *outboundKey) bool {
	return k != nil && k.megolm.MessageIndex() < senderKeyMessages && gs.env.within(k.created, senderKeyLifetime)
}

// shareSenderKey sends our sender key to the members' devices that lack it. It makes a new key
// first if that is due, or if a device that has it no longer belongs to the group.
func (gs *groups) shareSenderKey(group string, members []string) error {
	devices, identities, doubts := map[string][]deviceRecord{}, map[Address][]byte{}, map[string][]uint32{}
	for _, user := range members {
		p := gs.directory.peer(user)
		devices[user] = p.recipients()
		for _, d := range devices[user] {
			identities[Address{user, d.ID}] = d.Identity
		}
		if user != gs.env.self.User && (len(devices[user]) == 0 || p.hasUnapproved()) {
			doubts[user] = numbers(devices[user])
		}
	}
	state := gs.state(group)
	if !gs.usable(state.key) || state.key.heldOutside(identities) {
		s, err := session.NewMegolmOutboundSession()
		if err != nil {
			return err
		}
		state.key = &outboundKey{megolm: s, created: gs.env.now(), shares: map[Address]share{}, unsent: map[string]bool{}}
	}
	k := state.key
	k.doubts = doubts
	exported, err := k.megolm.SessionSharingMessage()
	if err != nil {
		return err
	}
	payload := toJSON(control{SenderKey: &senderKey{group, string(exported)}})
	for _, user := range members {
		var lacking []uint32
		for _, d := range devices[user] {
			if had, ok := k.shares[Address{user, d.ID}]; !ok || had.lost {
				lacking, k.shares[Address{user, d.ID}] = append(lacking, d.ID), share{identity: d.Identity}
			}
		}
		if lacking != nil {
			id := gs.sent.sendInternal(sentRecord{To: Conversation{User: user}, Devices: lacking, KeyOf: group, Payload: payload})
			k.unsent[id], k.progressAt = true, time.Time{}
		}
	}
	return nil
}

// awaitKey lets a message go once its key is in the members' mailboxes. The members can then read
// it although this device goes away.
func (gs *groups) awaitKey(state *groupState, s stage) Sealed {
	if k := state.key; s == toSend && len(k.unsent) > 0 {
		if k.progressAt.IsZero() {
			k.progressAt = gs.env.now()
		}
		if gs.env.within(k.progressAt, keyPatience) {
			return gs.env.waitUntil(k.progressAt.Add(keyPatience))
		}
		clear(k.unsent)
	}
	return Sealed{Encrypted: true}
}

func (gs *groups) keySettled(group, id string) {
	if k := gs.state(group).key; k != nil && k.unsent[id] {
		delete(k.unsent, id)
		k.progressAt = gs.env.now()
		gs.env.effects.Resume = gs.env.effects.Resume || len(k.unsent) == 0
	}
}

func (gs *groups) encrypt(id string, r *sentRecord) Sealed {
	state := gs.state(r.To.Group)
	s := state.key.megolm
	h := r.header(id, gs.env.self)
	if !r.Internal {
		r.Doubts = state.key.doubts
		h.Confirm = slices.DeleteFunc(slices.Sorted(maps.Keys(r.Doubts)), func(user string) bool { return len(r.Doubts[user]) == 0 })
		h.Confirm = h.Confirm[:min(len(h.Confirm), namedConfirmers)]
	}
	encoded, err := encryptMegolm(s, plaintext(h, r.Payload), r.targetOf("delete"))
	if err != nil {
		return refused(ReasonFailed, "encrypt for the group: "+err.Error())
	}
	return Sealed{
		Encrypted: true, Epoch: state.epoch, Kind: outerKind(r.Kind), Silent: r.Internal,
		Payload: envelope(typeMegolm|r.flags(), s.SigningKey.PublicKey, encoded),
	}
}

// shareAgain makes the next message of a group send our sender key to a device again.
func (gs *groups) shareAgain(group string, a Address) {
	if state := gs.state(group); state.key != nil {
		if had, ok := state.key.shares[a]; ok {
			state.key.shares[a], state.checked = share{had.identity, true}, 0
		}
	}
}
