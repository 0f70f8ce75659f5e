package e2ee

import (
	"bytes"
	"crypto/ed25519"
	"maps"
	"slices"
	"strings"
)

// pin is a contact's account key, as one device passes it to another.
type pin struct {
	Key      []byte `json:"key"`
	Verified bool   `json:"verified,omitempty"`
	Changed  bool   `json:"changed,omitempty"`
	Earlier  int64  `json:"earlier,omitempty"` // the end of peerRecord.Earlier
}

func (p peerRecord) pin() pin { return pin{p.Key, p.Verified, p.Changed, p.Earlier.end()} }

func (dr *directory) pins() map[string]pin {
	pins := map[string]pin{}
	for _, key := range dr.env.store.keys(prefixPeer) {
		user := strings.TrimPrefix(key, prefixPeer)
		if p := dr.peer(user); p.Key != nil && user != dr.env.self.User {
			pins[user] = p.pin()
		}
	}
	return pins
}

func (dr *directory) takePins(pins map[string]pin) {
	for _, user := range slices.Sorted(maps.Keys(pins)) {
		given, p := pins[user], dr.peer(user)
		if user == dr.env.self.User || len(given.Key) != ed25519.PublicKeySize {
			continue
		}
		if !bytes.Equal(p.Key, given.Key) {
			// If the given key is the older one, the lookup reports the change.
			if !given.Verified {
				dr.pinKey(user, &p, given.Key)
			}
			p.Key, p.Since = given.Key, dr.env.tick()
			dr.invalidate(user)
		}
		if p.Earlier == nil && given.Earlier != 0 {
			p.Earlier = &written{Before: given.Earlier}
		}
		p.Verified, p.Changed = given.Verified, given.Changed
		dr.savePeer(user, p)
	}
}

// pinKey puts another account key into a user's record.
func (dr *directory) pinKey(user string, p *peerRecord, key []byte) {
	if p.Key != nil {
		dr.ready.notify(Notice{Type: KeyChanged, User: user})
		p.Authors, p.Earlier = dr.peer(user).authors(), dr.writtenSoFar(user)
		dr.admins.keyChanged(user)
	}
	if p.Key != nil || p.Since == 0 {
		p.Since = dr.env.tick()
	}
	p.Key = key
}

// judge returns the protection that a sender's signer gives. It is not known while the directory must be asked.
func (dr *directory) judge(from Address, signer []byte, arrived uint64) (p Protection, known bool) {
	peer := dr.peer(from.User)
	switch dr.judgeSigner(from.User, peer, signer, arrived) {
	case signerPinned:
		if d, _ := peer.device(from.Device); !peer.trusts(d) && dr.lookup(from.User).asked < arrived {
			dr.devicesChanged(from.User)
		}
		return Encrypted, true
	case signerFirst:
		peer.Key, peer.Since = signer, dr.env.tick()
		dr.savePeer(from.User, peer)
		return Encrypted, true
	case signerUndecided:
		dr.lookUpAfter(from.User, arrived)
		return "", false
	default:
		return Unverified, true
	}
}

// lookUpAfter asks for a list of a user's devices that is newer than a tick.
func (dr *directory) lookUpAfter(user string, tick uint64) {
	l := dr.lookup(user)
	l.stale = max(l.stale, tick)
	dr.fresh(user, forever)
}

// learn takes the recipient's account key from the copy of a message of this user's other device.
func (dr *directory) learn(h header, c Conversation) {
	if !dr.namesPeerKey(h, c) {
		return
	}
	if p := dr.peer(c.User); !bytes.Equal(p.Key, h.PeerKey) {
		if p.Key == nil {
			p.Key, p.Since = h.PeerKey, dr.env.tick()
			dr.savePeer(c.User, p)
		}
		dr.invalidate(c.User)
		dr.fresh(c.User, forever)
	}
}
