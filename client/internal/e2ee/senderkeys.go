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

// senderKeys stores the keys that open group messages and status posts.
type senderKeys struct {
	env       *env
	directory *directory
	inbox     *inbox
}

// convert splits the records in which earlier releases kept all keys of a device.
func (sk *senderKeys) convert() {
	for _, key := range sk.env.store.keys(oldPrefixSenderKeys) {
		var old struct {
			Keys []struct {
				ID, Megolm, Signer []byte
				Next               uint
			}
			Expires time.Time
		}
		sk.env.store.get(key, &old)
		sk.env.store.delete(key)
		group, address, _ := strings.Cut(strings.TrimPrefix(key, oldPrefixSenderKeys), "/")
		for _, k := range old.Keys {
			r := senderKeyRecord{Megolm: k.Megolm, Signer: k.Signer, Expires: old.Expires}
			for index := range min(k.Next, senderKeyMessages) {
				r.use(index)
			}
			sk.env.store.put(fmt.Sprintf("%s%s/%s/%x", prefixSenderKeys, address, group, k.ID), r)
		}
	}
}

func parseSenderKey(parse func([]byte) (*session.MegolmInboundSession, error), text string) (s *session.MegolmInboundSession, err error) {
	defer recoverAsError(&err)
	return parse([]byte(text))
}

func (sk *senderKeys) add(from Address, signer []byte, k senderKey) {
	if s, err := parseSenderKey(session.NewMegolmInboundSession, k.Key); err == nil {
		sk.keep(from, k.Group, signer, s)
	}
}

// forwardedKey is another device's sender key, as a sibling passes it on.
type forwardedKey struct {
	From   Address `json:"from"`
	Group  string  `json:"group"`
	Signer []byte  `json:"signer"`
	Key    string  `json:"key"` // Megolm's session export format
}

func (sk *senderKeys) addForwarded(k forwardedKey) {
	if s, err := parseSenderKey(session.NewMegolmInboundSessionFromExport, k.Key); err == nil {
		sk.keep(k.From, k.Group, k.Signer, s)
	}
}

// export returns a key from the earliest index that this device has.
func (sk *senderKeys) export(from Address, group string, id []byte) (forwardedKey, bool) {
	r, s := sk.record(senderKeyKey(from, group, id))
	if s == nil {
		return forwardedKey{}, false
	}
	key, err := s.Export(s.FirstKnownIndex())
	return forwardedKey{from, group, r.Signer, string(key)}, err == nil
}

// record returns a record and its session, which is nil if there is none.
func (sk *senderKeys) record(key string) (r senderKeyRecord, s *session.MegolmInboundSession) {
	if s = (&session.MegolmInboundSession{}); !sk.env.store.get(key, &r) || s.UnpickleLibOlm(r.Megolm) != nil {
		return r, nil
	}
	return r, s
}

// keep keeps a key unless it is known from an earlier index, and decrypts what waits for it.
func (sk *senderKeys) keep(from Address, group string, signer []byte, s *session.MegolmInboundSession) {
	key := senderKeyKey(from, group, s.SigningKey)
	r, known := sk.record(key)
	if group == "" || known != nil && known.FirstKnownIndex() <= s.FirstKnownIndex() {
		return
	}
	r.Megolm, r.Signer, r.Expires = s.PickleLibOlm(), signer, sk.env.now().Add(senderKeyRetention)
	sk.env.store.put(key, r)
	sk.env.store.trim(sk.env.store.keys(prefixSenderKeys+from.User+"/"), senderKeysPerUser)
	sk.inbox.retry(func(e *entry) bool { return e.In.From == from && e.In.Conversation.Group == group })
}

var errReplayed = errors.New("the message key was used before")

func (sk *senderKeys) decrypt(group string, from Address, body []byte) (d decrypted, err error) {
	defer recoverAsError(&err)
	if len(body) <= sessionIDSize {
		return d, errMalformed
	}
	key := senderKeyKey(from, group, body[:sessionIDSize])
	r, s := sk.record(key)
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
	if !d.header.fitsSenderKey(from) {
		return d, errMalformed
	}
	d.signer = r.Signer
	d.commit = func() {
		keep := usedKeysKept
		if len(sk.directory.peer(sk.env.self.User).Devices) == 0 {
			keep, s.InitialRatchet = 0, s.Ratchet
		}
		if r.Used == nil {
			sk.env.store.trim(slices.DeleteFunc(sk.env.store.keys(senderKeysPrefix(from, group)), func(other string) bool {
				var record senderKeyRecord
				return !sk.env.store.get(other, &record) || record.Used == nil
			}), keep)
		}
		r.use(index)
		r.Megolm, r.Expires = s.PickleLibOlm(), sk.env.now().Add(usedKeyRetention)
		sk.env.store.put(key, r)
	}
	return d, nil
}
