// Package client connects a program to a Rookery server as one device of one
// user: it sends messages that are not lost, and receives each of them once.
//
//	c, err := client.Open(ctx, client.Config{
//		URL: "http://127.0.0.1:8080", User: "alice", Password: "correct horse",
//	})
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	if _, err := c.Send(ctx, client.Text("bob", "hello")); err != nil {
//		return err
//	}
//	return c.Receive(ctx, func(ctx context.Context, e client.Event) error {
//		if m, ok := e.(*client.Message); ok {
//			fmt.Printf("%s: %s\n", m.From.User, m.Payload)
//		}
//		return nil
//	})
//
// The user must exist; Register creates one. For a bot, Run does all of this in one call.
//
// # A device and its store
//
// The first Open logs in with the password, which links a device, and saves its
// token in Config.Store. Later calls find the token there. Without a password,
// they do not need the server. With the default memory store, every run of a program is
// a new device, and a user may have ten. A program that runs more than once
// therefore needs a file store:
//
//	store, err := client.OpenFileStore("alice.store")
//
// The store also holds the mailbox cursor, unsent messages, and results that the
// program has not fetched. The client renews tokens before they expire, and
// afterwards with the refresh token in its store.
// With an external identity provider, Config.IssuerToken replaces the password.
//
// Logout sends what is queued, unlinks the device and empties the store. Status.Erasures
// tells a program when else to erase the chats that it keeps.
//
// # Sending
//
// Send waits until the message is on the server's disk. Queue returns once the
// message is on this device's disk; its result arrives as a Settled event, at the
// latest after the next Open of the store. Either way the client resends the message
// under one id as often as needed, and the server accepts it once. Messages from one
// device to one conversation are accepted in the order in which they were queued. If
// the server refuses a message temporarily (the recipient's mailbox is full, for
// example), later messages in that conversation wait and a Delayed event reports it.
// Other conversations continue.
//
// At most Config.QueueLimit messages wait; after that, Send and Queue return
// ErrQueueFull. A program that queues must also receive: unfetched results stay in
// the store and fill the queue too. While the program handles a message, it may exceed
// the limit by 65,536. Its next event then waits until the queue is within the limit again.
//
// # Receiving
//
// Receive, or Next for a program with its own loop, delivers one event at a time. An
// event is taken when its handler returns nil, or when the program calls Next again
// (or Ack). The client records that in the store before it delivers the next event.
// Once the store has synced, it acknowledges the event to the server, within
// Config.AckDelay or with the next message that it sends. So:
//
//   - each message is delivered once and in order, across reconnects, crashes
//     of the server and restarts of the program;
//   - if the program ends for any reason while it handles an event, only that
//     event is delivered again after the next Open. To handle it exactly once,
//     store Message.ID in the same transaction as its effects;
//   - after a power cut, the last few events may be delivered again: those that
//     no sync of the store had covered, none of which had been acknowledged;
//   - a sender learns "delivered" from events that were taken, never earlier.
//
// A program that does not fetch its events loses none of them and can still send.
// Past 1024 messages (or 8 MiB) the client leaves the rest on the server until the
// program catches up. Events that are not stored (typing, presence, signals, state
// changes) are limited to 256; the oldest are dropped.
//
// # Groups
//
// CreateGroup returns a group's id. InGroup makes a Conversation of it for Send, Queue,
// Read and Typing; a group takes no signals and no per-device payloads.
//
//	g, notAdded, err := c.CreateGroup(ctx, client.GroupDraft{Name: "Book club", Members: []string{"bob"}})
//	...
//	sent, err := c.Send(ctx, client.GroupText(g.ID, "hello"))
//
// A group has one order for the messages of all members and for its changes, and every
// device receives them in that order. A change arrives as a GroupEvent, with the same
// guarantees as a Message. A device does not receive its own messages; Sent.Order is
// their place. A member receives nothing from before it was added or after it was
// removed. A Receipt whose By is the group's id covers all other members.
//
// The calls that manage groups, members and invitations are REST calls: they need the
// server, and are not queued. A new device learns its groups from Groups, and their
// earlier messages from GroupHistory.
//
// # Channels
//
// A channel is a group with GroupDraft.Channel set. Its admins post with Send, and up to
// 100,000 members read. A device gets the posts, as Post events, only after Subscribe:
//
//	err := c.JoinGroup(ctx, id, code)
//	...
//	err = c.Subscribe(ctx, id, 0)
//
// The store keeps the subscription, so posts have the guarantees of "Receiving" above. A
// program that falls 1024 posts (or 8 MiB) behind gets the rest once it catches up.
// A channel has no receipts and no typing; Read does nothing in a subscribed one.
//
// # Files and other content
//
// Attach encrypts and uploads a file, and returns the draft of a message that points to
// it. Images are first reduced and stripped of their metadata.
//
//	d, err := c.Attach(ctx, client.With("bob"), client.Attachment{Path: "cat.jpg"})
//	...
//	sent, err := c.Send(ctx, d)
//
// Message.Content decodes a message of any kind, and SaveMedia fetches its file:
//
//	content, err := m.Content()
//	...
//	if media := content.GetMedia(); media != nil {
//		path, err := c.SaveMedia(ctx, media, "downloads", nil)
//		...
//	}
//
// Transfers need the server and are not queued, but they resume after an interruption.
// LocationDraft, ContactDraft, ReactionDraft, EditDraft, DeleteDraft and TimerDraft make
// the other kinds of messages. docs/reference/content.md has the formats and the limits.
//
// # History, mentions and streaming
//
// If Status.History is set, the server keeps delivered messages. Conversations then has each
// conversation's last message, History reads pages, and Search finds words. ClearHistory deletes the
// user's own copy, RemoveMessage removes a message for everyone, and Export writes all of a user's data.
//
// Draft.Mentions notifies users through a mute, and CustomDraft carries an application's own data.
// Stream shows a message while it is written; others get its text in Typing events.
//
// # End-to-end encryption
//
// With Config.Encrypt, the client encrypts messages, signals and status posts wherever the
// other side has keys, and IsEncrypted tells where that is. Message.Protection says how each
// received message was protected. The keys are in Config.Store, which must be set.
//
// A user's first device is approved by itself. Each further one shows EncryptionStatus.Code,
// and can neither read nor send in encrypted conversations until Approve is called with that
// code on an approved device. Safety and SetVerified compare safety numbers, and a TrustChanged
// event reports new keys and devices.
//
// A Receipt says only that a device has acked. A Readability event says that the recipient cannot
// read a message, or now can, and SendAgain helps after the recipient has reset its account key.
// A send that no device could read is refused with ReasonNoReadableDevice, and so are the messages
// that are queued behind it. A ReadersAdded event names those who get the keys of a group or of
// status posts. With CreateRecoveryKey, a user who loses every device can Recover the account key
// and the chat history.
//
// The program must receive, even if it only sends: other devices ask it for messages that they
// could not decrypt. GroupHistory does not decrypt. docs/reference/encryption.md has the promises
// and the threat model.
//
// CreateRecoveryKey makes a vault on the server, which the user's devices then keep current by
// themselves. With that key, Recover brings the account key and the history to a new device.
// docs/reference/recovery.md has the details.
//
// # Connections
//
// The client connects and reconnects by itself, with exponential backoff and full
// jitter, and obeys the server's goAway and close codes. It learns the other nodes
// of a cluster, and moves to one when its node tells it to or Config.URL is
// unreachable. REST calls move too, unless the call is not idempotent and may have
// reached a node. Status returns the connection's state, and a StateChanged event
// reports each change. The client stops permanently when reconnecting would not
// help, with ErrDisplaced, ErrUnlinked, ErrUnauthenticated, ErrProtocol or ErrStore.
// Next and Receive return that error after the remaining events.
//
// # Errors
//
// An error from the server is an *Error that wraps one of the codes
// ErrInvalidArgument to ErrInternal: errors.Is(err, client.ErrMailboxFull). Context
// and network errors are wrapped and returned.
package client
