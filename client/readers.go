package client

import (
	"context"

	"github.com/rookery-im/rookery/client/internal/e2ee"
	"github.com/rookery-im/rookery/client/internal/vault"
)

// Readability is an Event: the Users have got a message of this user and cannot read it, or now can.
// It overrules receipts, which only say that a device has acked. All of the user's approved devices
// get it, and it may repeat. ID may be that of an edit, a deletion, a reaction or a timer.
type Readability struct {
	ID           string
	Conversation Conversation
	Users        []string
	Readable     bool
}

// ReadersAdded is an Event: this device encrypts for the Users from now on.
type ReadersAdded struct {
	// Group is empty for the audience of status posts.
	Group  string
	Users  []string
	Source ReaderSource
	// By is the member who announced them.
	By string
}

func (*Readability) event()  {}
func (*ReadersAdded) event() {}

// ReaderSource is how a device knows of a reader.
type ReaderSource string

const (
	// ReadersListed were in the server's list when this device first asked. Show their names.
	ReadersListed = ReaderSource(e2ee.Listed)
	// ReadersAnnounced were named inside the encryption by the member who added or invited them. This corrects
	// an earlier ReadersUnannounced.
	ReadersAnnounced = ReaderSource(e2ee.Announced)
	// ReadersUnannounced were added by the server, a token, an older client, an unconfirmed link or an unannounced member. Warn of them.
	ReadersUnannounced = ReaderSource(e2ee.Unannounced)
)

func noticeEvent(n *e2ee.Notice) Event {
	switch n.Type {
	case e2ee.CannotRead, e2ee.CanRead:
		return &Readability{ID: n.ID, Conversation: Conversation(n.Conversation), Users: n.Users, Readable: n.Type == e2ee.CanRead}
	case e2ee.ReadersAdded:
		return &ReadersAdded{Group: n.Conversation.Group, Users: n.Users, Source: ReaderSource(n.Source), By: n.User}
	case vault.Changed:
		return &VaultChanged{Change: VaultChange(n.Payload)}
	default:
		return &TrustChanged{Change: TrustChange(n.Type), Device: Device{User: n.User, Device: n.Device}, History: n.Payload}
	}
}

// SendAgain sends a message again to a user who cannot read it. That happens by itself unless the user
// has reset the account key, for which a password is enough. So let the person decide. It returns once
// the message is queued, and a Readability follows when the user can read it.
func (c *Client) SendAgain(ctx context.Context, id, user string) error {
	_, err := c.seal(ctx, func(m *e2ee.Machine) e2ee.Sealed { return m.SendAgain(id, user) })
	return wrap("send again", err)
}

// UnannouncedContacts returns the contacts that no approved device of this user has added. They would
// read the next status post. AddContact accepts one.
func (c *Client) UnannouncedContacts(ctx context.Context) ([]string, error) {
	contacts, err := c.ContactList(ctx)
	if err != nil {
		return nil, err
	}
	err = c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) { contacts = m.UnannouncedContacts(contacts); return false, nil })
	return contacts, wrap("unannounced contacts", err)
}

// groupChanged makes the next message to a group look its members up, without waiting for the event.
func (c *Client) groupChanged(ctx context.Context, group string, change e2ee.MemberChange) {
	c.tellCipher(ctx, func(m *e2ee.Machine) { m.GroupChanged(group, change) })
}

// tellCipher reports a change that the server has made already, so it has no error for the caller.
func (c *Client) tellCipher(ctx context.Context, f func(*e2ee.Machine)) {
	_ = c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) { f(m); return false, nil })
}
