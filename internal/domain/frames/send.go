package frames

import (
	"fmt"
	"slices"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// NewSend validates all of a send that needs no state, and converts it into the request for
// the recipient's actor. It sets the fields that a client gives; the
// caller sets the rest. A fault names the field with path in front ("send." for a frame). Payloads
// are shared with s, not copied.
func NewSend(s *clientpb.Send, path string) (*nodepb.Send, *nodepb.Fault) {
	id, err := ident.ParseMessageID(s.GetId())
	if err != nil {
		return nil, invalid(path+"id", "%v", err)
	}
	to, broken := Peer(s.GetTo(), path, "to")
	if broken != nil {
		return nil, broken
	}
	// One allocation holds the request and both ids.
	made := &struct {
		nodepb.Send
		id, reply [ident.MessageIDLen]byte
	}{id: id}
	out := &made.Send
	out.To, out.Id, out.Payload, out.Push = to, made.id[:], s.GetPayload(), uint32(s.GetPush())
	if out.Kind, broken = kind(s.GetKind(), path); broken != nil {
		return nil, broken
	}
	if _, known := clientpb.Send_Push_name[int32(s.GetPush())]; !known {
		return nil, invalid(path+"push", "must be one of NONE, NORMAL, URGENT")
	}
	if len(s.GetPayload()) > limits.Payload {
		return nil, fault.New(fault.PayloadTooLarge, "", "%spayload: has %d bytes, and may have at most %d", path, len(s.GetPayload()), limits.Payload)
	}
	if out.Payloads, broken = targets(s.GetPayloads(), path); broken != nil {
		return nil, broken
	}
	if s.GetReplyTo() != "" {
		if made.reply, err = ident.ParseMessageID(s.GetReplyTo()); err != nil {
			return nil, invalid(path+"replyTo", "%v", err)
		}
		out.ReplyTo = made.reply[:]
	}
	if out.Ttl, broken = ttl(s, path); broken != nil {
		return nil, broken
	}
	if out.Epoch = s.GetEpoch(); out.GetEpoch() != 0 && !IsGroup(to) {
		return nil, invalid(path+"epoch", "is allowed only in a message to a group")
	}
	if out.KnownDevice = s.GetKnownDevice(); out.GetKnownDevice() != 0 && IsGroup(to) {
		return nil, invalid(path+"knownDevice", "is allowed only in a message to a user")
	}
	if out.GetEpoch() != 0 {
		out.Timer = s.Timer
	}
	if out.Media, broken = idSet(s.GetMedia(), limits.SendMedia, ident.CheckMediaID, path, "media"); broken != nil {
		return nil, broken
	}
	if out.Mentions, broken = idSet(s.GetMentions(), limits.Mentions, ident.CheckUser, path, "mentions"); broken != nil {
		return nil, broken
	}
	if broken = checkChange(s, path); broken != nil {
		return nil, broken
	}
	return out, nil
}

// idSet validates a list of ids, and leaves out repetitions.
func idSet(ids []string, limit int, check func(string) error, path, field string) (set []string, f *nodepb.Fault) {
	if len(ids) > limit {
		return nil, invalid(path+field, "has %d ids, and may have at most %d", len(ids), limit)
	}
	for i, id := range ids {
		if err := check(id); err != nil {
			return nil, invalid(fmt.Sprintf("%s%s[%d]", path, field, i), "%v", err)
		}
		if !slices.Contains(set, id) {
			set = append(set, id)
		}
	}
	return set, nil
}

// Peer returns the other user of a conversation, or its group. A fault names path+field, such
// as "send.to".
func Peer(c *clientpb.Conversation, path, field string) (string, *nodepb.Fault) {
	switch p := c.GetPeer().(type) {
	case *clientpb.Conversation_User:
		if err := ident.CheckUser(p.User); err != nil {
			return "", invalid(path+field+".user", "%v", err)
		}
		return p.User, nil
	case *clientpb.Conversation_Group:
		if err := ident.CheckGroup(p.Group); err != nil {
			return "", invalid(path+field+".group", "%v", err)
		}
		return p.Group, nil
	default:
		return "", invalid(path+field, "must name a user or a group")
	}
}

// kind validates a kind; the default is TEXT.
func kind(k clientpb.Kind, path string) (uint32, *nodepb.Fault) {
	if k == clientpb.Kind_KIND_UNSPECIFIED || k == clientpb.Kind_TEXT {
		return uint32(clientpb.Kind_TEXT), nil
	}
	if _, known := clientpb.Kind_name[int32(k)]; !known {
		return 0, invalid(path+"kind", "must be one of %s", names(k.Descriptor()))
	}
	return uint32(k), nil
}

func targets(payloads []*clientpb.DevicePayload, path string) ([]*nodepb.TargetPayload, *nodepb.Fault) {
	if len(payloads) == 0 {
		return nil, nil
	}
	path += "payloads"
	type key struct {
		user   string
		device uint32
	}
	seen := make(map[key]struct{}, len(payloads))
	out := make([]*nodepb.TargetPayload, len(payloads))
	bytes := 0
	for i, p := range payloads {
		if err := ident.CheckUser(p.GetUser()); err != nil {
			return nil, invalid(fmt.Sprintf("%s[%d].user", path, i), "%v", err)
		}
		if p.GetDevice() == 0 {
			return nil, invalid(fmt.Sprintf("%s[%d].device", path, i), "must be a device id, from 1")
		}
		k := key{p.GetUser(), p.GetDevice()}
		if _, twice := seen[k]; twice {
			return nil, invalid(fmt.Sprintf("%s[%d]", path, i), "lists the same device twice")
		}
		seen[k] = struct{}{}
		if bytes += len(p.GetPayload()); bytes > limits.DevicePayloads {
			return nil, fault.New(fault.PayloadTooLarge, "", "%s: exceed %d bytes in total", path, limits.DevicePayloads)
		}
		out[i] = &nodepb.TargetPayload{User: p.GetUser(), Device: p.GetDevice(), Payload: p.GetPayload()}
	}
	return out, nil
}

// ttl returns the time to live in milliseconds, rounded up, or 0 if none is given. The mailbox
// shortens one that is too long.
func ttl(s *clientpb.Send, path string) (uint64, *nodepb.Fault) {
	if s.GetTtl() == nil {
		return 0, nil
	}
	if err := s.GetTtl().CheckValid(); err != nil || s.GetTtl().AsDuration() <= 0 {
		return 0, invalid(path+"ttl", `must be a duration above zero, such as "30s"`)
	}
	d := s.GetTtl().AsDuration()
	return uint64((d + time.Millisecond - 1) / time.Millisecond), nil
}

// ErrorFrame is the response to a frame that failed. It repeats id, the message id of a send,
// if that is valid.
func ErrorFrame(ref uint32, id string, f *nodepb.Fault) *clientpb.ServerFrame {
	if parsed, err := ident.ParseMessageID(id); err != nil {
		id = ""
	} else {
		id = ident.MessageIDString(parsed[:]) // in canonical form, as in all responses
	}
	retryable := f.GetRetryable()
	return &clientpb.ServerFrame{Ref: ref, Body: &clientpb.ServerFrame_Error{Error: &clientpb.Error{
		Id:           id,
		Code:         f.GetCode(),
		Reason:       f.GetReason(),
		Message:      f.GetMessage(),
		Retryable:    &retryable,
		RetryAfterMs: f.GetRetryAfterMs(),
		Missing:      Devices(f.GetMissing()),
		Extra:        Devices(f.GetExtra()),
	}}}
}

// Devices converts the devices that a fault names.
func Devices(refs []*nodepb.DeviceRef) []*clientpb.Device {
	if len(refs) == 0 {
		return nil
	}
	out := make([]*clientpb.Device, len(refs))
	for i, r := range refs {
		out[i] = &clientpb.Device{User: r.GetUser(), Device: r.GetDevice()}
	}
	return out
}
