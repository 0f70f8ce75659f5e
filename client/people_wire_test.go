package client_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// secret is in every text and signal of the simulation.
const secret = "SECRET-7c1e"

// tap is a device's network. It sees what the server sees, and can be cut.
type tap struct {
	d         *simDevice
	transport *http.Transport

	mu     sync.Mutex
	down   bool
	socket io.Closer
}

var errNoNetwork = errors.New("the device has no network")

func (t *tap) cut(down bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.down = down; down && t.socket != nil {
		t.socket.Close()
	}
}

func (t *tap) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		var err error
		body, err = io.ReadAll(r.Body)
		if err := errors.Join(err, r.Body.Close()); err != nil {
			return nil, err
		}
		r = r.Clone(r.Context())
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	t.mu.Lock()
	down := t.down
	t.mu.Unlock()
	if down {
		return nil, errNoNetwork
	}
	resp, err := t.transport.RoundTrip(r)
	t.d.s.locked(func() { t.d.requested(r, body, resp) })
	t.d.answered(r)
	if err != nil || resp.StatusCode != http.StatusSwitchingProtocols {
		return resp, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.down {
		return nil, errors.Join(errNoNetwork, resp.Body.Close())
	}
	t.socket, resp.Body = resp.Body, &tappedSocket{ReadWriteCloser: resp.Body.(io.ReadWriteCloser), d: t.d}
	return resp, nil
}

// tappedSocket shows the frames of a WebSocket to the simulation before their receiver gets them.
type tappedSocket struct {
	io.ReadWriteCloser
	d        *simDevice
	up, down frameStream
}

func (t *tappedSocket) Write(b []byte) (int, error) {
	for _, data := range t.up.add(b) {
		if f := (&clientpb.ClientFrame{}); proto.Unmarshal(data, f) == nil {
			t.d.s.locked(func() { t.d.wrote(f, bytes.Contains(data, []byte(secret))) })
		}
	}
	return t.ReadWriteCloser.Write(b)
}

func (t *tappedSocket) Read(b []byte) (int, error) {
	n, err := t.ReadWriteCloser.Read(b)
	for _, data := range t.down.add(b[:n]) {
		if f := (&clientpb.ServerFrame{}); proto.Unmarshal(data, f) == nil {
			var m *simMessage
			t.d.s.locked(func() {
				t.d.got(f)
				m = t.d.s.byID[f.GetSent().GetId()]
			})
			if m != nil && m.withheld != nil {
				<-m.withheld
			}
		}
	}
	return n, err
}

// frameStream takes one direction of a WebSocket (RFC 6455, 5.2) apart into the protocol's frames.
type frameStream struct{ raw, data []byte }

func (s *frameStream) add(b []byte) (frames [][]byte) {
	for s.raw = append(s.raw, b...); s.unwrap(); {
	}
	for {
		frame, n := protowire.ConsumeBytes(s.data)
		if n < 0 {
			return frames
		}
		frames, s.data = append(frames, frame), s.data[n:]
	}
}

// unwrap moves the payload of one WebSocket frame from raw to data, if it is complete.
func (s *frameStream) unwrap() bool {
	if len(s.raw) < 2 {
		return false
	}
	size, maskSize := int(s.raw[1]&0x7f), int(s.raw[1]>>7)*4
	maskAt := 2 + map[int]int{126: 2, 127: 8}[size]
	if len(s.raw) < maskAt {
		return false
	}
	if maskAt > 2 {
		size = 0
		for _, b := range s.raw[2:maskAt] {
			size = size<<8 | int(b)
		}
	}
	if len(s.raw) < maskAt+maskSize+size {
		return false
	}
	if control := s.raw[0]&0x08 != 0; !control {
		for i, b := range s.raw[maskAt+maskSize:][:size] {
			if maskSize > 0 {
				b ^= s.raw[maskAt+i%4]
			}
			s.data = append(s.data, b)
		}
	}
	s.raw = s.raw[maskAt+maskSize+size:]
	return true
}

// The functions below need mu.

// name is what the story calls a message.
func (s *simulation) name(id string) string {
	if m := s.byID[id]; m != nil {
		name, _, _ := strings.Cut(m.text, " ")
		return name + "=" + id[:8]
	}
	return id[:min(len(id), 8)]
}

// requested learns account keys from the certificates that devices publish. resp is nil without an answer.
func (d *simDevice) requested(r *http.Request, body []byte, resp *http.Response) {
	s := d.s
	if resp != nil {
		s.trace("%s > %s %s: %d", d, r.Method, r.URL.Path, resp.StatusCode)
	}
	if bytes.Contains(body, []byte(secret)) {
		s.fault("promise 2: %s sent plaintext with %s %s", d, r.Method, r.URL.Path)
	}
	if strings.HasSuffix(r.URL.Path, "/join") && bytes.Contains(body, []byte("/")) {
		s.fault("promise 2: %s sent the secret of an invitation", d)
	}
	var keys struct{ Certificate []byte }
	if resp == nil || resp.StatusCode/100 != 2 || r.URL.Path != "/v1/prekeys" || json.Unmarshal(body, &keys) != nil || len(keys.Certificate) < 32 {
		return
	}
	if key := string(keys.Certificate[:32]); key != d.user.key {
		d.user.key, d.user.keySince, d.user.resetInPlace = key, s.now(), d.certified != 0
		s.note("(%s publishes the account key %x)", d, key[:3])
	}
	if d.certified < d.user.keySince {
		d.certified, d.key = s.now(), d.user.key
	}
}

func (d *simDevice) wrote(f *clientpb.ClientFrame, plaintext bool) {
	s, send := d.s, f.GetSend()
	m := s.byID[send.GetId()]
	if m != nil {
		m.written = s.now()
		s.counts.Ran(checkNoPlaintext)
		plaintext = plaintext || string(send.GetPayload()) == m.payload // most changes have no text for the secret
	}
	switch {
	case !plaintext:
	case send.GetTo().GetUser() == s.bot.name:
		s.sawPlaintext = true
	case m != nil:
		s.fault("promise 2: %s left as plaintext", m)
	default:
		s.fault("promise 2: %s sent plaintext: %v", d, f)
	}
	if f.GetHello() != nil {
		d.drained, d.ownReceipt, d.ownReadUpTo = false, 0, map[string]uint64{} // see TestPeopleNeverAckAReceiptThatTheirReadReplaced
	}
	d.acked = max(d.acked, f.GetAck().GetSeq(), f.GetHello().GetAcked())
	if send != nil {
		s.trace("%s > send %s to %v", d, s.name(send.GetId()), send.GetTo())
	}
	d.encrypted(send.GetPayload())
	for _, p := range send.GetPayloads() {
		d.encrypted(p.GetPayload())
	}
	if parts, ok := bytes.CutPrefix(f.GetSignalTo().GetBytes(), []byte("\xe2\xee\x07")); ok {
		for len(parts) > 0 {
			device, n := protowire.ConsumeVarint(parts)
			part, size := protowire.ConsumeBytes(parts[n:])
			if parts = parts[n+size:]; device != 0 {
				d.encrypted(part)
			}
		}
	}
}

func (d *simDevice) got(f *clientpb.ServerFrame) {
	s, deliver, event := d.s, f.GetDeliver(), f.GetGroupEvent()
	if receipt := f.GetReceipt(); receipt.GetBy() == d.user.name {
		chat := cmp.Or(receipt.GetConversation().GetGroup(), receipt.GetConversation().GetUser())
		d.ownReceipt, d.ownReadUpTo[chat] = receipt.GetSeq(), receipt.GetReadUpTo()
	} else {
		d.seq = max(d.seq, deliver.GetSeq(), event.GetSeq(), receipt.GetSeq(), f.GetDeviceEvent().GetSeq())
	}
	d.drained = d.drained || f.GetDrained() != nil
	if deliver != nil {
		s.trace("%s < deliver %s from %v, %x", d, s.name(deliver.GetId()), deliver.GetFrom(), deliver.GetPayload()[:min(3, len(deliver.GetPayload()))])
	} else if f.GetSignal() == nil {
		s.trace("%s < %v", d, f)
	}
	if m := s.byID[deliver.GetId()+f.GetSent().GetId()]; m != nil {
		if m.order == 0 {
			m.order, m.accepted = deliver.GetOrder()+f.GetSent().GetOrder(), s.now()
		}
		if deliver != nil && d.user != s.bot {
			c := m.copyOn(d)
			c.seq, c.arrived, c.forgotten = deliver.GetSeq(), s.now(), false
		}
		if key, _ := keyOf(deliver.GetPayload()); m.group != nil && deliver != nil {
			m.key = key
		}
	}
	if event != nil {
		change := memberChange{added: event.GetAdded().GetUsers(), removed: event.GetRemoved().GetUsers()}
		for _, member := range event.GetCreated().GetMembers() {
			change.added = append(change.added, member.GetUser())
		}
		if s.changes[event.GetGroup()] == nil {
			s.changes[event.GetGroup()] = map[uint64]memberChange{}
		}
		s.changes[event.GetGroup()][event.GetOrder()] = change
	}
}

// messageKey is a Megolm session or an Olm ratchet key, and an index in its chain.
type messageKey struct {
	chain string
	index uint64
}

// ciphertext is the first use of a message key.
type ciphertext struct {
	bytes string
	by    *simDevice
	at    moment
}

// encrypted checks that an envelope's message key has encrypted nothing else.
func (d *simDevice) encrypted(envelope []byte) {
	key, text := keyOf(envelope)
	switch first, used := d.s.used[key]; {
	case text == nil:
	case !used:
		d.s.counts.Ran(checkKeyOnce)
		d.s.used[key] = ciphertext{string(text), d, d.s.now()}
	case first.bytes != string(text):
		d.s.fault("promise 3: %s used index %d of chain %x (envelope type %d) again, after %s did at %.3f",
			d, key.index, key.chain[:4], envelope[2]&0x7f, first.by, first.at.Seconds())
	}
}

// keyOf returns the message key and the ciphertext of an envelope, if it has them. docs/internals/encryption.md
// has the types. An Olm or Megolm message is a version byte, fields as in protobuf, and a MAC.
func keyOf(envelope []byte) (messageKey, []byte) {
	if len(envelope) < 40 || !bytes.HasPrefix(envelope, []byte("\xe2\xee")) {
		return messageKey{}, nil
	}
	switch kind, body := envelope[2]&0x7f, envelope[3:]; kind {
	case 1, 2:
		if kind == 1 {
			body, _ = olmField(body, 4)
		}
		chain, _ := olmField(body, 1)
		_, index := olmField(body, 2)
		text, _ := olmField(body, 4)
		return messageKey{string(chain), index}, text
	case 3:
		_, index := olmField(body[32:], 1)
		text, _ := olmField(body[32:], 2)
		return messageKey{string(body[:32]), index}, text
	}
	return messageKey{}, nil
}

func olmField(message []byte, wanted protowire.Number) (value []byte, number uint64) {
	for rest := message[1:]; ; {
		field, kind, n := protowire.ConsumeField(rest)
		if n < 0 {
			return nil, 0
		}
		if field != wanted {
			rest = rest[n:]
		} else if kind == protowire.VarintType {
			number, _ = protowire.ConsumeVarint(rest[1:])
			return nil, number
		} else {
			value, _ = protowire.ConsumeBytes(rest[1:])
			return value, 0
		}
	}
}
