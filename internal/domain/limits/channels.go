package limits

import "time"

// Channels.
const (
	ChannelMembers      = 100_000 // subscribers, admins included
	ChannelAdmins       = 256     // besides the owner
	ChannelRateFactor   = 10      // a channel may deliver so many times as much as a group
	ChannelRemovals     = 4096    // recent removals that a channel remembers for its gateways
	ChannelNotices      = 1024    // events in a mailbox beyond which a channel adds none
	ChannelPostRemovals = 256     // that a channel keeps in memory for subscribers who leave or have left
	ChannelErase        = 128     // members of a deleted channel that one step removes, or former ones that it tells
	ChannelErasePause   = 20 * time.Millisecond

	Subscriptions      = 256  // of one session; also the burst of SubscribeRate
	SubscribeRate      = 32   // subscribe frames of one device, a second
	ChannelReads       = 32   // pages that a gateway waits for at a time
	ChannelWritesRound = 1024 // sessions that a gateway writes posts to in one round
)
