package e2ee

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"maunium.net/go/mautrix/crypto/goolm/session"
)

const (
	// A device that was offline gets all of a sender's keys before the messages that use them.
	senderKeysPerUser  = 1024
	senderKeyRetention = 90 * 24 * time.Hour
	// A sender never returns to an earlier key. A device with siblings keeps some, to forward them.
	usedKeysKept     = 16
	usedKeyRetention = 30 * 24 * time.Hour

	sessionIDSize = 32
)

// senderKeyRecord is one key of another device in a group.
type senderKeyRecord struct {
	Megolm []byte
	Signer []byte // the account key that had signed the sender
	// Used has a bit for each index that was decrypted. Megolm itself accepts replays.
	Used    []byte `json:",omitempty"`
	Expires time.Time
}

func (r senderKeyRecord) used(index uint) bool {
	return index/8 < uint(len(r.Used)) && r.Used[index/8]&(1<<(index%8)) != 0
}

func (r *senderKeyRecord) use(index uint) {
	for uint(len(r.Used)) <= index/8 {
		r.Used = append(r.Used, 0)
	}
	r.Used[index/8] |= 1 << (index % 8)
}

func senderKeysPrefix(from Address, group string) string {
	return prefixSenderKeys + from.String() + "/" + group + "/"
}

func senderKeyKey(from Address, group string, id []byte) string {
	return fmt.Sprintf("%s%x", senderKeysPrefix(from, group), id)
}

// convertSenderKeys splits the records in which released versions kept all keys of a device.
func (m *Machine) convertSenderKeys() {
	for _, key := range m.store.keys(oldPrefixSenderKeys) {
		var old struct {
			Keys []struct {
				ID, Megolm, Signer []byte
				Next               uint
			}
			Expires time.Time
		}
		m.store.get(key, &old)
		m.store.delete(key)
		group, address, _ := strings.Cut(strings.TrimPrefix(key, oldPrefixSenderKeys), "/")
		for _, k := range old.Keys {
			r := senderKeyRecord{Megolm: k.Megolm, Signer: k.Signer, Expires: old.Expires}
			for index := range min(k.Next, senderKeyMessages) {
				r.use(index)
			}
			m.store.put(fmt.Sprintf("%s%s/%s/%x", prefixSenderKeys, address, group, k.ID), r)
		}
	}
}

func parseSenderKey(parse func([]byte) (*session.MegolmInboundSession, error), text string) (s *session.MegolmInboundSession, err error) {
	defer recoverAsError(&err)
	return parse([]byte(text))
}

func (m *Machine) addSenderKey(from Address, signer []byte, k senderKey) {
	if s, err := parseSenderKey(session.NewMegolmInboundSession, k.Key); err == nil {
		m.storeSenderKey(from, k.Group, signer, s)
	}
}

// forwardedKey is another device's sender key, as a sibling passes it on.
type forwardedKey struct {
	From   Address `json:"from"`
	Group  string  `json:"group"`
	Signer []byte  `json:"signer"`
	Key    string  `json:"key"` // Megolm's session export format
}

func (m *Machine) addForwardedKey(k forwardedKey) {
	if s, err := parseSenderKey(session.NewMegolmInboundSessionFromExport, k.Key); err == nil {
		m.storeSenderKey(k.From, k.Group, k.Signer, s)
	}
}

// exportSenderKey returns a key from the earliest index that this device has.
func (m *Machine) exportSenderKey(from Address, group string, id []byte) (forwardedKey, bool) {
	r, s := m.senderKey(senderKeyKey(from, group, id))
	if s == nil {
		return forwardedKey{}, false
	}
	key, err := s.Export(s.FirstKnownIndex())
	return forwardedKey{from, group, r.Signer, string(key)}, err == nil
}

// senderKey returns a record and its session, which is nil if there is none.
func (m *Machine) senderKey(key string) (r senderKeyRecord, s *session.MegolmInboundSession) {
	if s = (&session.MegolmInboundSession{}); !m.store.get(key, &r) || s.UnpickleLibOlm(r.Megolm) != nil {
		return r, nil
	}
	return r, s
}

// storeSenderKey keeps a key unless it is known from an earlier index, and decrypts what waits for it.
func (m *Machine) storeSenderKey(from Address, group string, signer []byte, s *session.MegolmInboundSession) {
	key := senderKeyKey(from, group, s.SigningKey)
	r, known := m.senderKey(key)
	if group == "" || known != nil && known.FirstKnownIndex() <= s.FirstKnownIndex() {
		return
	}
	r.Megolm, r.Signer, r.Expires = s.PickleLibOlm(), signer, m.now().Add(senderKeyRetention)
	m.store.put(key, r)
	m.store.trim(m.store.keys(prefixSenderKeys+from.User+"/"), senderKeysPerUser)
	m.retry(func(e *entry) bool { return e.In.From == from && e.In.Conversation.Group == group })
}

var errReplayed = errors.New("the message key was used before")

func (m *Machine) decryptInGroup(group string, from Address, body []byte) (d decrypted, err error) {
	defer recoverAsError(&err)
	if len(body) <= sessionIDSize {
		return d, errMalformed
	}
	key := senderKeyKey(from, group, body[:sessionIDSize])
	r, s := m.senderKey(key)
	if s == nil {
		return d, errWithheld
	}
	text, index, err := s.Decrypt(b64.AppendEncode(nil, body[sessionIDSize:]))
	if err != nil {
		return d, err
	}
	if index >= senderKeyMessages || r.used(index) {
		return d, errReplayed
	}
	if d.header, d.payload, err = parsePlaintext(text); err != nil {
		return d, err
	}
	if h := d.header; h.From != from || h.Resent {
		return d, errMalformed
	}
	d.signer = r.Signer
	d.commit = func() {
		keep := usedKeysKept
		if len(m.peer(m.self.User).Devices) == 0 {
			keep, s.InitialRatchet = 0, s.Ratchet
		}
		if r.Used == nil {
			m.store.trim(slices.DeleteFunc(m.store.keys(senderKeysPrefix(from, group)), func(other string) bool {
				var record senderKeyRecord
				return !m.store.get(other, &record) || record.Used == nil
			}), keep)
		}
		r.use(index)
		r.Megolm, r.Expires = s.PickleLibOlm(), m.now().Add(usedKeyRetention)
		m.store.put(key, r)
	}
	return d, nil
}
