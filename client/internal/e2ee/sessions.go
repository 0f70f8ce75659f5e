package e2ee

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"time"

	"maunium.net/go/mautrix/crypto/goolm/session"
	"maunium.net/go/mautrix/id"
)

const (
	// Older sessions with a device are kept for messages that are on their way.
	sessionsPerDevice       = 8
	signalSessionsPerDevice = 3
	// A session is replaced, or a failed claim repeated, at most this often.
	claimInterval   = 10 * time.Second
	devicesPerClaim = 100
)

// sessionsRecord holds the Olm sessions with one device.
type sessionsRecord struct {
	Sessions []sessionRecord // the most recently made or received first
	// Broken means that a message could not be decrypted, so the next send starts a new session.
	Broken bool
}

type sessionRecord struct {
	Olm []byte
	// The peer's identity, and its last certificate with the key that signed it.
	Identity, Certificate, Signer []byte
	// Run is the only run of the program that may send in the session. A store may be an old copy,
	// whose next message keys have been used since.
	Run uint64 `json:",omitempty"`
	// Signals have sessions of their own. Many never arrive, and Olm keeps only 40 skipped keys.
	Signal bool `json:",omitempty"`
}

// peerSession names the session in which messages, or signals, go to a device.
type peerSession struct {
	Address
	signal bool
}

// claim is a request for a prekey.
type claim struct {
	wanted, busy, failed bool
	answeredAt           time.Time
}

// sessions holds the Olm sessions with other devices, and claims prekeys for new ones.
type sessions struct {
	env       *env
	account   *ownAccount
	directory *directory

	run    uint64 // random: tells this run from all others, also those from a copy of the store
	claims map[peerSession]*claim
}

func (ss *sessions) record(a Address) (r sessionsRecord) {
	ss.env.store.get(prefixSessions+a.String(), &r)
	return r
}

func (ss *sessions) save(a Address, r sessionsRecord) {
	room := map[bool]int{false: sessionsPerDevice, true: signalSessionsPerDevice}
	r.Sessions = slices.DeleteFunc(slices.Clone(r.Sessions), func(s sessionRecord) bool {
		room[s.Signal]--
		return room[s.Signal] < 0
	})
	ss.env.store.put(prefixSessions+a.String(), r)
}

// find returns the index of the session in which a run may send, or -1.
func (r sessionsRecord) find(identity []byte, run uint64, signal bool) int {
	return slices.IndexFunc(r.Sessions, func(s sessionRecord) bool { return s.maySend(identity, run, signal) })
}

// markBroken makes the next message and signal to a device start new sessions. The old ones stay,
// because the message that failed may have been forged.
func (ss *sessions) markBroken(a Address) {
	if r := ss.record(a); len(r.Sessions) > 0 {
		r.Broken = true
		ss.save(a, r)
		ss.retireSignalSessions(a)
	}
}

func (ss *sessions) retireSignalSessions(a Address) {
	r := ss.record(a)
	for i, s := range r.Sessions {
		if s.Signal && s.Run != 0 {
			r.Sessions[i].Run = 0
			ss.save(a, r)
		}
	}
}

// connected reports whether the sessions with a user's devices are as good as they can be now. If
// not, it claims prekeys.
func (ss *sessions) connected(user string, devices []deviceRecord, signal bool) bool {
	all := true
	for _, d := range devices {
		p := peerSession{Address{user, d.ID}, signal}
		r := ss.record(p.Address)
		usable := r.find(d.Identity, ss.run, signal) >= 0
		if usable && (signal || !r.Broken) {
			continue
		}
		c := ss.claims[p]
		if c == nil {
			c = &claim{}
			ss.claims[p] = c
		}
		if !ss.env.within(c.answeredAt, claimInterval) || !usable && !c.failed {
			c.wanted, all = !c.busy, false
		}
	}
	return all
}

func (ss *sessions) startClaims() {
	wanted := map[bool][]Address{}
	for p, c := range ss.claims {
		if c.wanted {
			c.wanted, c.busy = false, true
			wanted[p.signal] = append(wanted[p.signal], p.Address)
		} else if !c.busy && !ss.env.within(c.answeredAt, claimInterval) {
			delete(ss.claims, p)
		}
	}
	for _, signal := range []bool{false, true} {
		slices.SortFunc(wanted[signal], func(a, b Address) int { return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Device, b.Device)) })
		for devices := range slices.Chunk(wanted[signal], devicesPerClaim) {
			ss.claimPrekeys(devices, signal)
		}
	}
}

func (ss *sessions) claimPrekeys(devices []Address, signal bool) {
	var answer struct{ Devices []listedDevice }
	ss.env.try("POST", "/v1/prekeys/claim", map[string]any{"devices": devices}, &answer, func(f *failure) {
		if f.quarantined() {
			ss.isolateQuarantined(devices, signal)
			return
		}

		prekeys := map[Address][]prekey{}
		for _, d := range answer.Devices {
			prekeys[d.Address] = d.Prekeys
		}
		for _, a := range devices {
			ss.directory.lookup(a.User).quarantined = false
			s, ok := ss.startSession(a, prekeys[a])
			ss.claims[peerSession{a, signal}] = &claim{failed: !ok, answeredAt: ss.env.now()}
			if !ok {
				ss.directory.invalidate(a.User) // the device may have been unlinked
				continue
			}
			r := ss.record(a)
			s.Run, s.Signal = ss.run, signal
			r.Sessions, r.Broken = slices.Insert(r.Sessions, 0, s), r.Broken && signal
			ss.save(a, r)
		}
	})
}

// isolateQuarantined divides a refused claim, whose devices are sorted, until it names one user.
func (ss *sessions) isolateQuarantined(devices []Address, signal bool) {
	if user := devices[0].User; user == devices[len(devices)-1].User {
		ss.directory.lookup(user).quarantined = true
		ss.env.postpone(func() { ss.claimPrekeys(devices, signal) })
		return
	}
	ss.claimPrekeys(devices[:len(devices)/2], signal)
	ss.claimPrekeys(devices[len(devices)/2:], signal)
}

// startSession makes a session from a prekey that the device's verified identity has signed.
func (ss *sessions) startSession(a Address, prekeys []prekey) (sessionRecord, bool) {
	d, _ := ss.directory.peer(a.User).device(a.Device)
	i := slices.IndexFunc(prekeys, func(k prekey) bool { return k.Kind == prekeyKind })
	if i < 0 || !d.signedPrekey(prekeys[i]) {
		return sessionRecord{}, false
	}
	s, err := session.NewOutboundOlmSession(ss.account.olm.IdKeys.Curve25519, d.Identity[:32], prekeys[i].Key)
	if err != nil {
		return sessionRecord{}, false
	}
	return sessionRecord{Olm: s.PickleLibOlm(), Identity: d.Identity, Certificate: d.Certificate, Signer: d.Signer}, true
}

// encryptFor returns the envelope for one device, or nil if there is no session with it.
func (ss *sessions) encryptFor(user string, d deviceRecord, h header, payload []byte, flags byte) []byte {
	h.For, h.Identity, h.Certificate = Address{user, d.ID}, ss.account.identity, ss.account.Certificate
	r := ss.record(h.For)
	i := r.find(d.Identity, ss.run, h.Signal)
	var s session.OlmSession
	if i < 0 || s.UnpickleLibOlm(r.Sessions[i].Olm) != nil {
		return nil
	}
	messageType, encoded, err := s.Encrypt(plaintext(h, payload))
	if err != nil {
		return nil
	}
	ciphertext, err := fromBase64(encoded)
	if err != nil {
		return nil
	}
	r.Sessions[i].Olm = s.PickleLibOlm()
	ss.save(h.For, r)
	if messageType == id.OlmMsgTypePreKey {
		return envelope(typePrekey|flags, ciphertext)
	}
	return envelope(typeOlm|flags, ciphertext)
}

// decrypted is a message whose effect on the sessions is not stored yet, so that a message that
// fails a later check changes nothing.
type decrypted struct {
	header     header
	payload    []byte
	signer     []byte // the account key that signed the sending device
	certified  []byte // that device's identity, if it has shown the certificate itself in an Olm message
	newSession bool
	blocked    bool // the user has blocked its sender, so only reports and what concerns groups count
	commit     func()
}

var errNoSession = errors.New("no session decrypts the message")

func (ss *sessions) decryptFrom(from Address, kind byte, ciphertext []byte) (d decrypted, err error) {
	defer recoverAsError(&err)
	r := ss.record(from)
	s, at, text, err := ss.tryOlmSessions(r, kind, b64.EncodeToString(ciphertext))
	if err != nil {
		return d, err
	}
	if d.header, d.payload, err = parsePlaintext(text); err != nil {
		return d, err
	}
	h := d.header
	record := sessionRecord{Identity: h.Identity, Signal: h.Signal}
	if d.newSession = at < 0; !d.newSession {
		record = r.Sessions[at]
	}
	if !d.fitsSession(from, ss.env.self, record.Identity, s.AliceIdentityKey) {
		return d, errMalformed
	}
	if !bytes.Equal(h.Certificate, record.Certificate) {
		record.Certificate, record.Signer = h.Certificate, signer(h.Certificate, from, h.Identity)
	}
	if d.signer = record.Signer; d.signer == nil { // an approved device may lack its certificate
		if known, _ := ss.directory.peer(from.User).device(from.Device); bytes.Equal(known.Identity, h.Identity) {
			d.signer = known.Signer
		}
	} else {
		d.certified = h.Identity
	}
	d.commit = func() {
		if !d.newSession {
			r.Sessions = slices.Delete(r.Sessions, at, at+1)
		} else if ss.account.olm.RemoveOneTimeKeys(s) == nil {
			ss.account.save()
		}
		if !s.Ratchet.SenderChains.IsSet { // the next message starts a chain from a random key
			record.Run = ss.run
		}
		record.Olm = s.PickleLibOlm()
		r.Sessions = slices.Insert(r.Sessions, 0, record)
		ss.save(from, r)
	}
	return d, nil
}

// tryOlmSessions decrypts with a copy of the session at the returned index, or with a new one at -1.
func (ss *sessions) tryOlmSessions(r sessionsRecord, kind byte, encoded string) (s *session.OlmSession, at int, text []byte, err error) {
	for i, record := range r.Sessions {
		s = &session.OlmSession{}
		if s.UnpickleLibOlm(record.Olm) != nil {
			continue
		}
		if kind == typeOlm {
			if text, err = s.Decrypt(encoded, id.OlmMsgTypeMsg); err == nil {
				return s, i, text, nil
			}
		} else if matches, _ := s.MatchesInboundSession(encoded); matches {
			text, err = s.Decrypt(encoded, id.OlmMsgTypePreKey)
			return s, i, text, err
		}
	}
	if kind != typePrekey {
		return nil, 0, nil, errNoSession
	}
	created, err := ss.account.olm.NewInboundSession(encoded)
	s, ok := created.(*session.OlmSession)
	if err != nil || !ok {
		return nil, 0, nil, errNoSession
	}
	text, err = s.Decrypt(encoded, id.OlmMsgTypePreKey)
	return s, -1, text, err
}
