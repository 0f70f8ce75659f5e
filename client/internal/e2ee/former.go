package e2ee

import (
	"cmp"
	"slices"
)

// Former members cannot read a deletion in their group. So its sender asks the server who has left
// since the target, and sends each of them a control with the ids of the group and the target.

const (
	deletion   = `{"delete":{}}`
	maxGroupID = 64 // bytes
	// anyAuthor is no user id.
	anyAuthor = "*"
)

// formerRecord is a deletion that has yet to be passed on.
type formerRecord struct {
	groupMessage
	SealedAt uint64
}

// tellFormer asks until it has an answer, also after a restart.
func (gs *groups) tellFormer(key string) {
	var r formerRecord
	var answer struct{ Users []string }
	gs.env.store.get(key, &r)
	gs.env.call("GET", messagePath(Conversation{Group: r.Group}, r.ID)+"/former-members", nil, &answer, func(f *failure) {
		if gs.env.store.delete(key); f != nil || len(answer.Users) > maxMembers {
			return
		}
		members, payload := gs.members(r.Group), toJSON(control{Deleted: &r.groupMessage})
		for _, user := range answer.Users {
			if since, member := members[user]; !member || since > r.SealedAt {
				gs.sent.sendAs(newCopyID(key[len(prefixFormer):]), sentRecord{To: Conversation{User: user}, Theirs: true, OnlyIDs: true, Payload: payload})
			}
		}
	})
}

// rolesKnown reports whether a deletion in a group can be judged, and asks the server if not.
func (ib *inbox) rolesKnown(d decrypted) bool {
	if m := d.formerDeletion(); m != nil && ib.groups.record(m.Group).Encrypted {
		return ib.admins.known(m.Group)
	}
	return !d.deletesInGroup() || ib.admins.known(d.header.To.Group)
}

// takeFormerDeletion turns an approved device's control into the deletion that members have got.
func (ib *inbox) takeFormerDeletion(e *entry, m groupMessage) {
	in, from := e.In, e.In.From.User
	if !ib.groups.takesDirectDeletion(m.Group, from) {
		return
	}

	in.Conversation, in.Order, in.Unordered = Conversation{Group: m.Group}, 0, true
	in.Kind, in.ReplyTo, in.Payload, in.Mentions, in.RemovedBy = KindControl, m.ID, []byte(deletion), nil, ""
	d := decrypted{header: header{From: in.From, Kind: in.Kind, ReplyTo: m.ID}, payload: in.Payload}

	author, protection := from, Encrypted
	if ib.admins.mayDeleteDirectly(m.Group, from, m.ID) {
		author, in.RemovedBy = anyAuthor, from
	} else if ib.directory.changesEarlierKey(d) {
		protection = Unverified
	}

	if protection == Encrypted {
		ib.env.noteDeleted(deletedKey(m.Group, m.ID, author))
		ib.emptyDeleted(in.Conversation, in)
	}
	if ib.groups.record(m.Group).Encrypted {
		e.In.Conversation = in.Conversation // so that it waits behind the group's entries
		e.finish(&Item{Entry: &in, Protection: protection})
	}
}

func deletedKey(group, id, author string) string { return group + "/" + canonicalID(id) + "/" + author }

// overtaken reports whether a group's message, or the target of an edit, was deleted before it arrived.
func (ib *inbox) overtaken(d decrypted) bool {
	h := d.header
	return h.To.Group != "" && slices.ContainsFunc([]string{h.From.User, anyAuthor}, func(author string) bool {
		return ib.env.store.get(prefixDeleted+deletedKey(h.To.Group, cmp.Or(d.edited(), h.ID), author), &noteRecord{})
	})
}
