package e2ee

import (
	"bytes"
	"compress/flate"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// A signal and a status post have one payload for all devices. It is a box, encrypted with a key of
// its own, and each device gets that key through its Olm session.

const (
	maxBox             = 128 << 10 // bytes, once decompressed
	statusKeyRetention = 25 * time.Hour
	// A new device gets at most this many keys of status posts, from its approver or from the vault.
	statusKeysPassed = 200
)

// boxKey opens one box. Its hash keeps another reader from making a different box with that key.
type boxKey struct {
	Key  []byte `json:"key"`
	Hash []byte `json:"hash"`
}

func gcm(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// sealBox compresses too, so that a call's offer and the keys of ten devices fit into a signal.
func sealBox(content []byte) ([]byte, boxKey, error) {
	if len(content) > maxBox {
		return nil, boxKey{}, fmt.Errorf("it has more than %d bytes", maxBox)
	}
	var compressed bytes.Buffer
	w, err := flate.NewWriter(&compressed, flate.DefaultCompression)
	if err == nil {
		_, err = w.Write(content)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, boxKey{}, err
	}
	key := newSeed()
	aead, err := gcm(key)
	if err != nil {
		return nil, boxKey{}, err
	}
	box := aead.Seal(nil, nil, compressed.Bytes(), nil)
	hash := sha256.Sum256(box)
	return box, boxKey{key, hash[:]}, nil
}

func (k boxKey) open(box []byte) ([]byte, error) {
	aead, err := gcm(k.Key)
	if hash := sha256.Sum256(box); err != nil || !bytes.Equal(hash[:], k.Hash) {
		return nil, errMalformed
	}
	compressed, err := aead.Open(nil, nil, box, nil)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(compressed)), maxBox+1))
	if err != nil || len(content) > maxBox {
		return nil, errMalformed
	}
	return content, nil
}

// Opened is a signal or a status post.
type Opened struct {
	// Wait means that the SDK must try again after the next Answer, and before later signals.
	Wait       bool       `json:"wait,omitempty"`
	Protection Protection `json:"protection,omitempty"`
	Kind       int32      `json:"kind,omitempty"`
	Payload    []byte     `json:"payload,omitempty"`
}

// EncryptSignal returns the Payload to signal to a user.
func (m *Machine) EncryptSignal(user string, signal []byte) Sealed {
	to := Conversation{User: user}
	if m.account.setUp() && !m.directory.fresh(user, keylessRecheck) { // the server checks no device list here
		return Sealed{Wait: true, quarantined: m.directory.lookup(user).quarantined}.refuseIfQuarantined()
	}
	if sealed := m.sender.prepare(target{To: to, theirs: true, signal: true}, toSend); !sealed.Encrypted {
		return sealed.refuseIfQuarantined()
	}
	box, key, err := sealBox(signal)
	if err != nil {
		return refused(ReasonFailed, "encrypt the signal: "+err.Error())
	}
	e := appendPart(envelope(typeSignal), 0, box)
	for _, d := range m.directory.peer(user).recipients() {
		e = appendPart(e, d.ID, m.sessions.encryptFor(user, d, header{From: m.env.self, To: to, Signal: true, Number: m.env.tick()}, toJSON(key), 0))
	}
	return Sealed{Encrypted: true, Payload: e}
}

// A signal is a list of parts, each a device number, a length and bytes. The box has number 0.
func appendPart(e []byte, device uint32, part []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(e, uint64(device)), uint64(len(part))), part...)
}

func findPart(body []byte, device uint32) []byte {
	for r := bytes.NewBuffer(body); ; {
		number, err := binary.ReadUvarint(r)
		size, sizeErr := binary.ReadUvarint(r)
		if err != nil || sizeErr != nil || size > uint64(r.Len()) {
			return nil
		}
		if part := r.Next(int(size)); number == uint64(device) {
			return part
		}
	}
}

// DecryptSignal opens a signal. An SDK drops one that is Unreadable.
func (m *Machine) DecryptSignal(from Address, signal []byte) Opened {
	kind, _, body := parseEnvelope(signal)
	if kind != typeSignal {
		return m.plain(from.User, 0, signal)
	}
	kind, _, ciphertext := parseEnvelope(findPart(body, m.env.self.Device))
	if kind != typePrekey && kind != typeOlm {
		return Opened{Protection: Unreadable}
	}
	d, err := m.sessions.decryptFrom(from, kind, ciphertext)
	if err != nil {
		m.sessions.markBroken(from)
		m.repairer.resync(from)
		return Opened{Protection: Unreadable}
	}
	var key boxKey
	var last uint64
	lastKey := lastKey(from, Conversation{})
	m.env.store.get(lastKey, &last)
	if !d.isNewSignal(last) || json.Unmarshal(d.payload, &key) != nil {
		return Opened{Protection: Unreadable}
	}
	content, err := key.open(findPart(body, 0))
	if err != nil {
		return Opened{Protection: Unreadable}
	}
	l := m.directory.lookup(from.User)
	if l.signalled == 0 {
		l.signalled = m.env.tick()
	}
	protection, known := m.directory.judge(from, d.signer, l.signalled)
	if !known && l.quarantined { // the inbox would wait behind it
		return Opened{Protection: Unreadable}
	}
	if !known {
		return Opened{Wait: true}
	}
	l.signalled = 0
	if protection == Encrypted {
		d.commit()
		m.env.store.put(lastKey, max(last, d.header.Number))
	}
	return Opened{Protection: protection, Payload: content}
}

func (m *Machine) plain(user string, kind int32, payload []byte) Opened {
	if m.directory.peer(user).Key != nil {
		return Opened{Protection: Downgraded, Kind: kind, Payload: payload}
	}
	return Opened{Protection: Plain, Kind: kind, Payload: payload}
}

type statusRecord struct {
	boxKey
	Expires time.Time
}

func statusKey(user string, hash []byte) string {
	return fmt.Sprintf("%s%s/%x", prefixStatus, user, hash)
}

// passedStatusKey is the key of a user's post on its way to another device of the reader.
type passedStatusKey struct {
	User string `json:"user"`
	statusRecord
}

func (sk *senderKeys) addStatusKey(user string, key boxKey) {
	sk.takeStatusKey(passedStatusKey{user, statusRecord{key, sk.env.now().Add(statusKeyRetention)}})
}

func (sk *senderKeys) takeStatusKey(k passedStatusKey) {
	if len(k.Hash) == sha256.Size && len(k.Key) == 32 && k.Expires.After(sk.env.now()) {
		sk.env.store.put(statusKey(k.User, k.Hash), k.statusRecord)
		sk.env.secrets++
	}
}

// statusKeys adds this device's status keys to known, and returns the newest keys that have not expired.
func (sk *senderKeys) statusKeys(known []passedStatusKey) []passedStatusKey {
	given := len(known)
	for _, name := range sk.env.store.keys(prefixStatus) {
		k := passedStatusKey{User: name[len(prefixStatus):strings.LastIndexByte(name, '/')]}
		isKnown := func(other passedStatusKey) bool { return other.User == k.User && bytes.Equal(other.Hash, k.Hash) }
		if sk.env.store.get(name, &k.statusRecord) && !slices.ContainsFunc(known[:given], isKnown) {
			known = append(known, k)
		}
	}
	known = slices.DeleteFunc(known, func(k passedStatusKey) bool { return !k.Expires.After(sk.env.now()) })
	slices.SortStableFunc(known, func(a, b passedStatusKey) int { return b.Expires.Compare(a.Expires) })
	return known[:min(len(known), statusKeysPassed)]
}

// EncryptStatus returns the Kind and Payload of a status post, and sends its key to the audience. The
// post is plain only if the audience has members and none of them has keys.
func (m *Machine) EncryptStatus(audience []string, kind int32, payload []byte) Sealed {
	if m.env.plaintextAllowed(Conversation{}) {
		return Sealed{}
	}
	users := slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(audience), m.env.self.User))))
	wait, quarantined := !m.account.setUp(), false
	for _, user := range users {
		if !m.directory.fresh(user, plainGroupRecheck) && !m.directory.keyMayFollow(user) {
			wait, quarantined = true, quarantined || m.directory.lookup(user).quarantined
		}
	}
	if wait {
		return Sealed{Wait: true, quarantined: quarantined}.refuseIfQuarantined()
	}

	// The limit of lookups and the rules refuse only contacts who cannot get the post.
	answered := slices.DeleteFunc(slices.Clone(users), m.directory.withheld)
	if sealed, failed := m.directory.lookupFailed(answered...); failed {
		return sealed
	}
	if m.directory.statusIsPlain(users) {
		return Sealed{}
	}

	if m.env.forbidden() {
		return forbiddenRefusal()
	}
	if m.account.Seed == nil {
		return m.account.notApproved()
	}
	if sealed := m.backlog.await(); sealed.Wait {
		return sealed
	}
	m.rosters.reportAudience(users)
	box, key, err := sealBox(plaintext(header{From: m.env.self, Kind: kind}, payload))
	if err != nil {
		return refused(ReasonFailed, "encrypt the status post: "+err.Error())
	}
	m.senderKeys.addStatusKey(m.env.self.User, key)
	for _, user := range users {
		if devices := numbers(m.directory.peer(user).recipients()); len(devices) > 0 {
			m.sent.sendControl(user, devices, control{StatusKey: &key})
		}
	}
	return Sealed{Encrypted: true, Kind: KindEncrypted, Payload: envelope(typeStatus, box)}
}

// DecryptStatus opens a user's status post. It is Unreadable until its key has arrived.
func (m *Machine) DecryptStatus(user string, kind int32, payload []byte) Opened {
	if kind != KindEncrypted {
		return m.plain(user, kind, payload)
	}
	_, _, box := parseEnvelope(payload)
	hash := sha256.Sum256(box)
	var r statusRecord
	if m.env.store.get(statusKey(user, hash[:]), &r) {
		if content, err := r.open(box); err == nil {
			if h, payload, err := parsePlaintext(content); err == nil && h.From.User == user {
				return Opened{Protection: Encrypted, Kind: h.Kind, Payload: payload}
			}
		}
	}
	return Opened{Protection: Unreadable}
}
