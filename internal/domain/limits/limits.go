// Package limits holds, in one place, the fixed bound of every queue, buffer, body, frame and
// count, and the defaults of those that are configurable. Sizes are in bytes.
package limits

import "time"

// What a client may send.
const (
	UserID            = 64        // bytes of a user id
	Client            = 64        // bytes of hello.client that are kept
	Payload           = 64 << 10  // send.payload
	DevicePayloads    = 256 << 10 // send.payloads, together
	Message           = 512 << 10 // one WebSocket message, all fragments together
	Greeting          = 64 << 10  // one message before hello
	BrokenHellos      = 16        // invalid frames accepted before hello
	TokenChecks       = 256       // tokens that wait for the worker of one loop; the loop checks further ones itself
	FrameCount        = 512       // protocol frames in one WebSocket message
	FrameTokens       = 1024      // tokens in one frame: fields in protobuf, characters outside strings in JSON
	Undecoded         = 32 << 20  // postponed parts of messages, all sessions together; overdrawn sessions are closed first, then the new one
	Pooled            = 16_384    // values in each pool of the sessions; more go to the garbage collector
	PooledBytes       = 8 << 20   // pooled output buffers, together
	Signal            = 8 << 10   // signalTo.bytes
	Watched           = 256       // users one session watches
	Watchers          = 4096      // sessions that watch one user
	Body              = 512 << 10 // one REST body
	Form              = 64 << 10  // a REST body that is not a message or a long list
	JSONDepth         = 32        // nesting of a JSON frame or body
	UndeliveredRanges = 64        // ranges one receipt names; past it the closest two merge
)

// What an account remembers of its former devices. Each item costs about 10 bytes, and the oldest goes first.
const (
	EvictedDevices  = 1000 // refresh tokens of evicted devices
	EvictedRanges   = 1000 // ranges of their numbers; a device that is in neither list erases its chats
	UnlinkedDevices = 100  // refresh tokens of unlinked devices; they matter only after a restore or a snapshot
)

// Accounts.
const (
	Devices     = 10       // devices per user
	DeviceName  = 64       // bytes
	Name        = 128      // bytes of a profile name
	Picture     = 256      // bytes of a picture's id
	About       = 512      // bytes
	PasswordMin = 8        // bytes
	PasswordMax = 256      // bytes
	Token       = 16 << 10 // bytes of an external identity provider's token; Entra's has 11 KB with 200 groups
	Proof       = 4 << 10  // bytes of the proof that a client gives the registration webhook
	Blocks      = 4096
	BulkUsers   = 1000    // users created by one request to the admin address
	BulkBody    = 1 << 20 // bytes of that request

	RecentLogin = 10 * time.Minute // the age of an issuer token's auth_time, to delete the account
)

// Password hasher processes. After a timeout or a failure, the node hashes in its own process.
const (
	HasherTimeout = 150 * time.Millisecond // for one hash, which normally takes a sixth of that
	HasherRetry   = time.Minute            // delay before a failed process is replaced
)

// Sends in flight.
const (
	InFlightPerConversation = 64
	InFlight                = 256
	SendSequences           = 4096 // conversations in which a session has a send in flight, or must repeat one
	ReadsKept               = 64   // conversations for which a session keeps its last read, see ReadsKeptFor
	IdempotencyWindow       = 64   // results kept per sending device and conversation
)

// Clients without a WebSocket. Waiting polls and streams do not count as concurrent requests.
// Each costs a goroutine and its buffers, 30 to 50 kB.
const (
	PollWait          = time.Minute // the longest wait of a long poll
	Parked            = 4096        // long polls of a node
	ParkedPerDevice   = 4
	Streams           = 4096 // server-sent event streams of a node
	StreamsPerAddress = 1024 // per IPv4 address or IPv6 /64
)

// Mailboxes.
const (
	MailboxEntries = 20_000
	MailboxBytes   = 64 << 20
	SenderShare    = 4         // one sender fills at most 1/SenderShare of a mailbox
	BlockedEntries = 64        // messages of one blocked user that are stored because they may be group keys
	BlockedBytes   = 256 << 10 // those messages together
	PageEntries    = 256
	PageBytes      = 256 << 10
	JoinedBytes    = 8 << 10 // of the frames that share a WebSocket message; small clients cannot take much more

	PulledEntries    = 8192 // requested at once by the sessions of one loop; further pages wait
	ShortPageEntries = 8    // in a session's first page, while PulledEntries are requested
)

// Batches and queues of a shard.
const (
	BatchMutations = 4096
	BatchBytes     = 4 << 20
	RowBytes       = 1<<20 - 64  // the value of one row
	BatchBuffers   = 8 << 20     // pooled batch buffers, all shards together
	OutboxSteps    = 65_536      // unconfirmed outbox messages from one shard to another
	ActorQueue     = 256         // inputs that wait for one actor while it restarts or reads
	Loaders        = 2           // goroutines that read the rows that are not in memory
	Loads          = 4096        // reads that wait for them; what needs a further one is refused
	DetachLoads    = 4           // actors of one shard that are read for a disconnect at once; further disconnects wait
	BehindPage     = 1024        // messages to a session that wait while its page is read
	OutboxRetry    = time.Second // delay before retrying work that found the outbox full
	DeferredAcks   = 8192        // deferred acks of one shard
	EarlyReceipts  = 16          // senders that get an early receipt for one deferred ack; the rest get theirs when it is applied
)

// The longest times that work waits for other work. Only GatherDelay and LazyDelay can delay a sent or a delivery.
//
// GatherDelay saves rounds of the loop, and LinkDelay a write to the link. LazyDelay, ReceiptDelay, RideDelay
// and JoinWindow save a log entry or a sync. AckDeferral saves storing, confirming and deleting an update in
// the outbox, and BookkeepingDelay a write for each message.
//
// AckDeferral, BookkeepingDelay and the waits inside an actor end only when the shard checks its timers, which
// a loop with sessions does every 50 to 100 ms. An actor's timer also has a resolution of 64 ms.
const (
	GatherDelay      = time.Millisecond                    // a frame, on a loop with many active clients
	LinkDelay        = 20 * time.Millisecond               // an ack or a receipt, for another message to the same node
	LazyDelay        = 25 * time.Millisecond               // a lazy write, or a send from a device near its rate limit
	ReceiptDelay     = 125 * time.Millisecond              // the write of a receipt or a read
	RideDelay        = 200 * time.Millisecond              // a write that nobody awaits
	JoinWindow       = 70 * time.Millisecond               // the end of those two waits, in which a write joins any shard's sync
	AckDeferral      = time.Second - RideDelay - LinkDelay // a device's ack, for its receipts to become durable
	BookkeepingDelay = time.Second                         // a write whose loss only repeats a transfer
)

// Sockets. PendingLow, PendingHigh and PendingMax bound the pending output of one connection.
const (
	PendingLow            = 64 << 10  // below it, a connection that was above PendingHigh is read again
	PendingHigh           = 256 << 10 // above it, a connection is not read, and is closed if it takes less than 16 KiB in SlowConsumer
	PendingMax            = 2 << 20   // at it, a connection is closed at once
	Unfinished            = 64 << 20  // partly received messages, all connections together; the oldest are closed
	Unread                = 256 << 20 // pending output, all connections together; the longest waiting are closed
	EchoMessage           = 16 << 20  // one message to the echo endpoint
	LoopInbox             = 8192      // calls that wait for the loop
	Unauthenticated       = 1024      // connections of one address that have not sent hello
	AcceptQueue           = 32768     // connections that wait for a complete request head or for their turn; the oldest incomplete ones are evicted
	AcceptHead            = 4 << 10   // bytes of a request head that the accept queue waits for
	AcceptUnread          = 128 << 20 // unread bytes beyond AcceptHead, all queued connections together; one that adds to it is closed
	PendingHTTP           = 2048      // HTTP connections that are not being served; the oldest are evicted
	PendingHTTPPerAddress = 1024      // the same for one address
	Bodies                = 64 << 20  // request bodies, complete or not, all requests together; the oldest are evicted
	Handshakes            = 256       // opening handshakes of one address at once
	FailedAttempts        = 256       // failure score that throttles an address; it decays by 8 a second; a failed connection adds 1, a protocol violation 4, a refused request 1/16
	AcceptRate            = 200       // new connections a second under load, besides those that are refunded; a quarter more for subnets with no queue
	LoadedRate            = 40        // messages a second from established sessions that count as load
	PenalizedAddresses    = 65_536    // addresses whose failure score is remembered
	Tarpitted             = 512       // handshakes and requests that are being delayed, see TarpitDelay
	RecentConnects        = 1 << 20   // devices that the connect rate limit tracks; the oldest are forgotten
)

// UnauthenticatedPerDevice replaces Unauthenticated for handshakes with a valid token, once
// their address is over its limits.
const UnauthenticatedPerDevice = 4

// Refused input that is read and thrown away so that its sender gets the refusal, all
// connections together.
const (
	DiscardBurst = 128 << 20
	DiscardRate  = 16 << 20 // a second
)

// Typing and signals that wait for a device's next poll; the oldest are dropped.
const (
	PolledEphemeral      = 64
	PolledEphemeralBytes = 64 << 10
	PolledEphemeralFor   = 10 * time.Second
)

// Connection ids have 64 bits: 2 for the kind, 16 for the node number, and the following.
const (
	ConnIncarnationBits = 6 // distinguish successive incarnations of a node
	ConnLoopBits        = 4
	ConnGenerationBits  = 12 // an index serves 2,048 connections before its ids repeat; see poll.Slots
	ConnIndexBits       = 24 // per loop, 8,388,607 concurrent connections on epoll; the upper half is for other backends
)

// Times.
const (
	PartialTimeout   = time.Minute      // from the first byte of a message to its last
	SlowConsumer     = 10 * time.Second // how long a connection may stay above PendingHigh with almost no progress
	CloseLinger      = 5 * time.Second  // for a close frame to be read and answered
	HandshakeTimeout = 10 * time.Second
	HelloTimeout     = 10 * time.Second
	AnswerTimeout    = 5 * time.Second
	ReadsKeptFor     = 15 * time.Second // by a session, to resend them to a new leader; longer than a session lives without a leader
	RejectedCloseMin = time.Second      // from a rate-limited hello to the close of its connection
	RejectedCloseMax = 5 * time.Second  // below HelloTimeout
	TarpitDelay      = time.Second      // for each request from a throttled address
	HeartbeatMin     = 10 * time.Second
	HeartbeatDefault = 30 * time.Second
	HeartbeatMax     = 10 * time.Minute
	TimeToLive       = 30 * 24 * time.Hour
	SeenWithin       = 24 * time.Hour // how stale a connected device's stored last-seen time may be
	TokenLife        = 24 * time.Hour
	DrainTimeout     = 15 * time.Second // for a node with few clients
	DrainLongest     = 30 * time.Minute // for one with many; the files in deploy/ allow a minute more
)

// Replicas.
const (
	Moving = 8 // Raft groups that one node rebalances at a time
	// MovingUrgently replaces Moving if a node is sick or has a faulty link, because users then wait for each leader change.
	MovingUrgently = 64
)

// Raft log.
const (
	LogSegment   = 64 << 20  // one segment file
	LogFree      = 8         // segment files kept for reuse; more than a checkpoint frees, because deleting one stalls syncs
	LogRetain    = 128 << 20 // segments kept for followers that are behind
	LogWrite     = 512 << 20 // one append
	LogTail      = 16 << 20  // newest entries kept in memory, all groups
	LogGroupTail = 4 << 20   // the same for one group
	LogLoneTail  = 16        // older entries kept in memory for a group with a single replica
)

// Links between nodes, each direction of a pair.
const (
	PeerFrames          = 65_536    // frames that wait to be acknowledged
	PeerBytes           = 32 << 20  // total size of those frames
	PeerUnreliableBytes = 16 << 20  // queued unreliable messages
	PeerMessageBytes    = 8 << 20   // one message; an entry of BatchBytes must fit
	PeerBatch           = 256 << 10 // approximate size of one write

	PeerQueueBytes = 32 << 20 // messages from peers that wait for the loop
)

// Routing between nodes.
const (
	NodeNumber      = 1<<16 - 1        // the highest node number
	RouteBatchBytes = 1 << 20          // approximate size of one batch to a peer
	PendingDetaches = 256 << 20        // bytes of detaches kept for retry, per peer: about four million
	Resubscriptions = 256              // attachments and watches that are sent again in one round of the loop
	ResubscribeTime = time.Millisecond // the time that a round spends on them
	HibernatedScan  = 4096             // hibernated sessions scanned in one round after leaders have changed
	EvictScan       = 512              // hibernated actors of one shard scanned per tick for stale sessions
	EvictDetach     = 32               // actors of one shard whose stale sessions are evicted per tick; each may need loading
)

// Final acks: the cursors of ended sessions, kept until they are known to be durable.
const (
	FinalAcks     = 65_536           // per loop, and half as many of idle sessions; beyond it a session sends its cursor only once
	FinalAckRetry = 15 * time.Second // how long one is retried
	FinalAckDrain = 3 * time.Second  // how long a draining node waits for them: other nodes may be draining too
)

// Membership.
const (
	Seeds       = 64   // addresses to join through
	LostMembers = 1024 // unreachable nodes that are still retried
	// ReplaceAfter is how long a member may be unreachable before its replicas are moved.
	ReplaceAfter = 10 * time.Minute
	MetaRequests = 1024 // a node's open requests to the meta group; more are refused
)

// Groups.
const (
	GroupMembers     = 1024      // default
	MembersAdded     = 256       // in one call
	GroupMembersMax  = 4096      // the most that can be configured
	GroupsPerUser    = 1024      // reservations included
	GroupsPerBot     = 1_000_000 // of a bot without a device
	GroupDeliveries  = 100_000   // default: messages times members, a second, for one group
	GroupBans        = 4096      // users who are banned from one group
	GroupInvites     = 64        // unexpired invitations of one group
	GroupInviteLife  = 7 * 24 * time.Hour
	GroupReservation = 10 * time.Minute // a place kept in a user's groups for an addition under way
	GroupCatchUp     = 2048             // group entries that one step adds to a mailbox
	GroupCatchUpSize = 4 << 20          // bytes of log that it reads for them
	FanoutEntries    = 64               // in one transfer to a shard; PageBytes bounds its size
	FanoutRetry      = time.Second
	EpochWait        = 2 * time.Second // the longest that an ordinary login or an upload of keys waits for the user's groups
	UnlinkWait       = 4 * time.Second // the same for a request that removes a device, which then fails; below AnswerTimeout
	BroadcastsQueued = 65_536          // inputs that wait for a shard's actors; further transfers are repeated later
	BroadcastRound   = 128             // of those, in one round of one shard
)

// REST calls for groups.
const (
	GroupName          = 128  // bytes
	GroupDescription   = 2048 // bytes
	GroupIcon          = 256  // bytes
	GroupInviteLifeMax = 90 * 24 * time.Hour
	MembersPage        = 1024 // members in one page
	IdempotencyKey     = 256  // bytes of the key that creates a group
)
