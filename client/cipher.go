package client

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/client/internal/core"
	"github.com/rookery-im/rookery/client/internal/e2ee"
	"github.com/rookery-im/rookery/client/internal/vault"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

const (
	// cipherPrefix begins the keys of the encryption's records in the store.
	cipherPrefix = "e2ee/"
	// cipherOwner is the record that names the device whose keys those are.
	cipherOwner = "e2ee"
)

// cipher adapts package e2ee to core.Cipher. Only the loop's goroutine uses it.
type cipher struct {
	machine    *e2ee.Machine  // nil until the device is known
	vault      *vault.Machine // set together with machine
	owner      e2ee.Address
	serverTime func() time.Time
	keys       map[string]bool // of its records in the store
	writes     []core.Record
	calls      []cipherCall // for the loop to start, once the round's writes are durable
	vaultCalls []vaultCall  // likewise
	err        error        // why there is no machine
	settled    bool         // in this round, one of its own messages got its result or a wait ended
	offline    bool         // the last connection has failed
	purge      bool         // the application has taken a deletion since the last Flush
}

// cipherCall remembers its machine, which may have been replaced when the answer comes.
type cipherCall struct {
	e2ee.Call
	machine *e2ee.Machine
}

// openCipher returns nil unless encryption is asked for, or the store has used it.
func openCipher(wanted bool, records []Record, serverTime func() time.Time) (*cipher, error) {
	c := &cipher{keys: map[string]bool{}, err: ErrOffline, serverTime: serverTime}
	var own []e2ee.Record
	for _, r := range records {
		if key, ok := strings.CutPrefix(r.Key, cipherPrefix); ok {
			own, c.keys[r.Key] = append(own, e2ee.Record{Key: key, Value: r.Value}), true
		} else if r.Key == cipherOwner {
			if err := json.Unmarshal(r.Value, &c.owner); err != nil {
				return nil, err
			}
		}
	}
	if c.owner.Device == 0 {
		if !wanted {
			return nil, nil
		}
		return c, nil
	}
	return c, c.open(own)
}

func (c *cipher) Bind(user string, device uint32) {
	owner := e2ee.Address{User: user, Device: device}
	if owner == c.owner {
		return
	}
	for key := range c.keys {
		c.writes = append(c.writes, core.Record{Key: key})
	}
	clear(c.keys)
	var inherited []e2ee.Record
	if c.machine != nil && user == c.owner.User {
		inherited = c.machine.ForSuccessor()
	}
	for _, r := range inherited {
		c.keys[cipherPrefix+r.Key], c.writes = true, append(c.writes, core.Record{Key: cipherPrefix + r.Key, Value: r.Value})
	}
	value, err := json.Marshal(owner)
	c.owner, c.writes = owner, append(c.writes, core.Record{Key: cipherOwner, Value: value})
	c.err = errors.Join(err, c.open(inherited))
}

// Erase keeps what the user's next device inherits.
func (c *cipher) Erase() (writes []core.Record) {
	kept := map[string]bool{}
	if c.machine != nil {
		for _, r := range c.machine.ForSuccessor() {
			kept[cipherPrefix+r.Key] = true
		}
	}
	for key := range c.keys {
		if !kept[key] {
			writes = append(writes, core.Record{Key: key})
		}
	}
	return writes
}

func (c *cipher) SetForbidden(forbidden bool) {
	if c.machine != nil {
		c.machine.SetForbidden(forbidden)
	}
}

func (c *cipher) Flush() (w core.Flushed) {
	w.Records, c.writes = c.writes, nil
	w.Purge, c.purge = c.purge, false
	if c.machine == nil {
		return w
	}
	effects := c.flushMachines()
	w.Sync = len(c.vaultCalls) > 0
	for _, r := range effects.Writes {
		key := cipherPrefix + r.Key
		if c.keys[key] = true; r.Value == nil {
			delete(c.keys, key)
		}
		w.Records = append(w.Records, core.Record{Key: key, Value: r.Value})
	}
	for _, call := range effects.Calls {
		c.calls, w.Sync = append(c.calls, cipherCall{call, c.machine}), true
	}
	for _, o := range effects.Sends {
		w.Sends = append(w.Sends, core.OwnMessage(o.ID, Conversation(o.To).proto()))
	}
	if effects.Wake != 0 {
		w.Wake = time.UnixMilli(effects.Wake)
	}
	w.Resume, c.settled = effects.Resume, c.settled || effects.Resume
	return w
}

func (c *cipher) Seal(s *clientpb.Send, queuedAt time.Time) (*clientpb.Send, *clientpb.Error) {
	refuse := func(code Code, reason, message string) (*clientpb.Send, *clientpb.Error) {
		return nil, &clientpb.Error{Id: s.GetId(), Code: string(code), Reason: reason, Message: message, Retryable: new(reason == ReasonQuarantined)}
	}
	switch {
	case c.machine == nil:
		return refuse(ErrFailedPrecondition, ReasonEncryptionFailed, "make the device's keys: "+c.err.Error())
	case core.IsOwn(s) && !c.machine.Internal(s.GetId()):
		return refuse(ErrFailedPrecondition, ReasonEncryptionFailed, "the message belongs to an earlier device")
	case len(s.GetPayloads()) > 0:
		return refuse(ErrInvalidArgument, "", "send.payloads: the client makes them itself when it encrypts")
	}
	sealed := c.machine.Encrypt(e2ee.Outgoing{
		ID: s.GetId(), To: e2ee.Conversation(conversation(s.GetTo())), Kind: int32(kind(s.GetKind())), ReplyTo: s.GetReplyTo(),
		Payload: s.GetPayload(), Mentions: s.GetMentions(), TTLMs: s.GetTtl().AsDuration().Milliseconds(), QueuedAt: queuedAt.UnixMilli(),
		SafetyNumber: safetyNumberOf(s), Lifetime: storedLifetime(localFields(s)).lifetime(),
	})
	switch {
	case sealed.Wait:
		return nil, nil
	case sealed.Refusal != nil:
		e := refusalError(sealed.Refusal)
		_, refusal := refuse(e.Code, e.Reason, e.Message)
		setSafetyNumber(refusal, sealed.Refusal.SafetyNumber)
		return nil, refusal
	case !sealed.Encrypted && sealed.Epoch == 0 && len(localFields(s)) == 0:
		return s, nil
	case !sealed.Encrypted:
		wire := proto.CloneOf(s)
		wire.Epoch = sealed.Epoch
		wire.ProtoReflect().SetUnknown(nil)
		return wire, nil
	}
	wire := &clientpb.Send{Id: s.GetId(), To: s.GetTo(), Kind: clientpb.Kind(sealed.Kind), Payload: sealed.Payload, Ttl: s.GetTtl(), Push: s.GetPush(), Epoch: sealed.Epoch}
	wire.Mentions, wire.Media, wire.ReplyTo, wire.KnownDevice = s.GetMentions(), s.GetMedia(), sealed.ReplyTo, s.GetKnownDevice()
	if sealed.Epoch != 0 {
		wire.Timer = timerOf(s)
	}
	if sealed.Silent {
		wire.Push = clientpb.Send_NONE
	}
	for _, p := range sealed.Payloads {
		wire.Payloads = append(wire.Payloads, &clientpb.DevicePayload{User: p.User, Device: p.Device, Payload: p.Payload})
	}
	return wire, nil
}

func refusalError(r *e2ee.Refusal) *Error {
	if r.Code != "" && r.Reason == e2ee.ReasonFailed {
		return &Error{Code: Code(r.Code), Message: r.Message}
	}
	return &Error{Code: cmp.Or(Code(r.Code), ErrFailedPrecondition), Reason: r.Reason, Message: r.Message, Retryable: r.Reason == ReasonQuarantined}
}

func (c *cipher) ReadLimit(conv *clientpb.Conversation, order uint64) uint64 {
	if c.machine == nil {
		return order
	}
	return c.machine.ReadLimit(e2ee.Conversation(conversation(conv)), order)
}

func (c *cipher) Mismatch(s *clientpb.Send) {
	if c.machine != nil {
		c.machine.Mismatch(s.GetId(), e2ee.Conversation(conversation(s.GetTo())))
	}
}

func (c *cipher) Settle(s *clientpb.Send, r core.Result) {
	if c.machine != nil {
		c.machine.Settle(s.GetId(), r.Sent != nil)
		c.recordSent(s, r)
		if r.Sent != nil && r.Kept {
			c.machine.RemoveTarget(s.GetId())
		}
		c.settled = c.settled || core.IsOwn(s)
	}
}

func (c *cipher) Receive(e core.Event) (core.Event, bool) {
	if c.machine == nil {
		return e, false
	}
	var in e2ee.Incoming
	var frame clientpb.ServerFrame
	switch e := e.(type) {
	case *clientpb.Deliver:
		in = e2ee.Incoming{
			ID: e.GetId(), From: e2ee.Address(deviceOf(e.GetFrom())), Conversation: e2ee.Conversation(conversation(e.GetConversation())),
			Kind: int32(kind(e.GetKind())), ReplyTo: e.GetReplyTo(), Payload: e.GetPayload(), Order: e.GetOrder(),
			Mentions: e.GetMentions(), RemovedBy: e.GetRemovedBy(), TimeMs: Time(e.GetTime()).Wall().UnixMilli(),
			Lifetime: lifetimeOf(e.GetLifetime()).lifetime(),
		}
		frame.Body = &clientpb.ServerFrame_Deliver{Deliver: &clientpb.Deliver{Seq: e.GetSeq(), Order: e.GetOrder(), Time: e.GetTime(), Expires: e.GetExpires(), FirstDevice: e.GetFirstDevice()}}
	case *clientpb.GroupEvent:
		in = e2ee.Incoming{GroupEvent: true, Conversation: e2ee.Conversation{Group: e.GetGroup()}, Members: memberChange(e)}
		frame.Body = &clientpb.ServerFrame_GroupEvent{GroupEvent: e}
	case *clientpb.TypingNotice:
		if c.machine.IsEncrypted(e2ee.Conversation(conversation(e.GetConversation()))) {
			e.Id, e.Draft = "", ""
		}
		return e, false
	case *clientpb.Post:
		if !c.admit(&Post{Group: e.GetGroup()}) {
			return nil, false
		}
		return e, false
	case *clientpb.Signal:
		return c.openSignal(e)
	case *clientpb.Drained:
		if c.machine.Checking() && !c.offline {
			return nil, true
		}
		if !c.offline {
			c.machine.Drained()
			c.vault.Refresh()
		}
		c.machine.Refresh()
		return e, false
	case *clientpb.DeviceEvent:
		c.machine.Refresh()
		return e, false
	default:
		return e, false
	}
	if c.machine.Congested(in) {
		return nil, true
	}
	in.Frame, _ = proto.Marshal(&frame) // it was decoded, so it can be encoded
	if c.machine.Receive(in) {
		return nil, false
	}
	c.vault.Record(e2ee.Item{Entry: &in}, frame.GetDeliver().GetTime())
	return e, false
}

func memberChange(e *clientpb.GroupEvent) e2ee.MemberChange {
	if e.GetChannel() {
		return e2ee.MemberChange{}
	}
	c := e2ee.MemberChange{Created: e.GetCreated() != nil, Added: e.GetAdded().GetUsers(), Removed: e.GetRemoved().GetUsers()}
	for _, member := range e.GetRoleChanged().GetMembers() {
		if member.GetRole() == clientpb.Role_MEMBER {
			c.Demoted = append(c.Demoted, member.GetUser())
		}
	}
	for _, member := range e.GetCreated().GetMembers() {
		c.Added = append(c.Added, member.GetUser())
	}
	return c
}

func (c *cipher) openSignal(s *clientpb.Signal) (core.Event, bool) {
	from := deviceOf(s.GetFrom())
	opened := c.machine.DecryptSignal(e2ee.Address(from), s.GetBytes())
	if opened.Wait || opened.Protection == e2ee.Unreadable {
		return nil, opened.Wait
	}
	return &Signal{From: from, Bytes: opened.Payload, Protection: protection(opened.Protection)}, false
}

func (c *cipher) Peek(i int) core.Event {
	if c.machine == nil {
		return nil
	}
	item := c.machine.ItemAt(i)
	switch {
	case item == nil:
		return nil
	case item.Notice != nil:
		c.vault.Record(*item, 0)
		return noticeEvent(item.Notice)
	}
	in, frame := item.Entry, &clientpb.ServerFrame{}
	_ = proto.Unmarshal(in.Frame, frame) // Receive encoded it
	if in.GroupEvent {
		return frame.GetGroupEvent()
	}
	d := frame.GetDeliver()
	if in.Unordered && d != nil {
		d.Order = 0
	}
	c.vault.Record(*item, d.GetTime())
	return &Message{
		Seq: d.GetSeq(), ID: in.ID, From: Device(in.From), Conversation: Conversation(in.Conversation), Order: d.GetOrder(), Time: Time(d.GetTime()),
		Kind: Kind(in.Kind), ReplyTo: in.ReplyTo, Payload: in.Payload, Protection: protection(item.Protection), Replaces: item.Replaces,
		Mentions: in.Mentions, RemovedBy: in.RemovedBy, Expires: Time(d.GetExpires()), FirstDevice: d.GetFirstDevice(),
		Lifetime: Timer{in.Lifetime.Seconds, Time(in.Lifetime.Time)},
	}
}

func (c *cipher) Take(i int) {
	if c.machine == nil {
		return
	}
	if item := c.machine.ItemAt(i); item != nil && item.Entry != nil {
		c.purge = c.purge || core.MayDelete(clientpb.Kind(item.Entry.Kind), item.Entry.Payload)
	}
	c.machine.TakeAt(i)
}
