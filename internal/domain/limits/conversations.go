package limits

import "time"

// The conversation list, and when devices are notified.
const (
	Conversations      = 16_384 // that one user's list covers
	ConversationsPart  = 256    // that one step reads
	BadgeConversations = 1024   // that a badge covers

	ListKept          = 10 * time.Second // how long a gateway keeps the order of a long list for its later pages
	ConversationsKept = 131_072          // in all such lists for devices, and as many for backends
	Mutes             = 4096             // of one user
	UncountedRanges   = 32               // runs of orders in one conversation that are known not to be unread

	// DismissedRanges is how many runs of deleted unread messages one conversation leaves out of its count.
	DismissedRanges = 1024
	// RemovedRanges is up to how many runs of undelivered orders a group's member lists removed messages among them.
	RemovedRanges = 16
	// TimedRanges is how many runs of unread messages one row knows the timer's end of.
	TimedRanges = 32
	// DismissOrders is how many orders one request may dismiss.
	DismissOrders = 256
	// BadgeDelay is how long an update of a badge waits for further changes.
	BadgeDelay = time.Second

	// PushDelay is the default time that a connected device has to ack, before it is notified.
	PushDelay = 5 * time.Second
	// PushBurst is how long one notification stands for later messages, unless the device acks.
	PushBurst = 10 * time.Second
	// CallGap is the longest pause between the wake signals of one call.
	CallGap = 10 * time.Second
	// CallPause is the least time between two notifications of calls to one device.
	CallPause = 3 * time.Second
	// CallLife is how long the notification of a call may wait.
	CallLife = 30 * time.Second
)
