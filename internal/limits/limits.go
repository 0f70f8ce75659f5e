// Package limits states, in one place, the bound of every queue, buffer,
// body, frame and count that is not a setting, and the default of those that
// are. Sizes are bytes.
package limits

import "time"

// What a client may send.
const (
	UserID            = 64        // bytes of a user id
	Client            = 64        // bytes of hello.client that are kept
	Payload           = 64 << 10  // send.payload
	DevicePayloads    = 256 << 10 // send.payloads, together
	Message           = 512 << 10 // one WebSocket message, all fragments together
	Greeting          = 64 << 10  // one from somebody who has not said hello
	BrokenHellos      = 16        // frames that break the schema, before hello
	FrameCount        = 512       // protocol frames in one WebSocket message
	FrameTokens       = 1024      // of one frame: fields in protobuf, characters outside of strings in JSON
	Undecoded         = 32 << 20  // postponed parts of messages, all sessions together; overdrawn sessions are closed first, then the new one
	Pooled            = 16_384    // values in each pool of the sessions; more go to the garbage collector
	PooledBytes       = 8 << 20   // pooled output buffers, together
	Signal            = 8 << 10   // signalTo.bytes
	Watched           = 256       // users one session watches
	Watchers          = 4096      // sessions that watch one user
	Body              = 512 << 10 // one REST body
	Form              = 64 << 10  // the same, of one that is no message
	JSONDepth         = 32        // nesting of a JSON frame or body
	UndeliveredRanges = 64        // ranges one receipt names; past it the closest two merge
)

// Accounts.
const (
	Devices     = 10      // devices per user
	DeviceName  = 64      // bytes
	Name        = 128     // bytes of a profile name
	Picture     = 256     // bytes of a picture's id
	About       = 512     // bytes
	PasswordMin = 8       // bytes
	PasswordMax = 256     // bytes
	Token       = 8 << 10 // bytes of an outside issuer's token; those that list a user's roles are long
	Proof       = 4 << 10 // bytes of what a client gives the registration webhook to judge
	Blocks      = 4096
	BulkUsers   = 1000    // users made by one request to the admin address
	BulkBody    = 1 << 20 // bytes of it
)

// The processes that hash passwords. Past either the node does it itself.
const (
	HasherPatience = 150 * time.Millisecond // for one hash, which takes a sixth of that
	HasherRetry    = time.Minute            // after one has failed, until the next is started
)

// Sends in flight.
const (
	InFlightPerConversation = 64
	InFlight                = 256
	SendSequences           = 4096 // conversations in which a session has a send in flight, or must repeat one
	ReadsKept               = 64   // conversations for which a session keeps its last read, see ReadsKeptFor
	IdempotencyWindow       = 64   // results kept per sending device and conversation
)

// Clients without a WebSocket. What waits is not among the requests served at
// once; each costs a goroutine and its buffers, 30 to 50 kB.
const (
	PollWait          = time.Minute // the longest wait of a long poll
	Parked            = 4096        // long polls of a node
	ParkedPerDevice   = 4
	Streams           = 4096 // server-sent event streams of a node
	StreamsPerAddress = 1024 // of one address; of one /64 in IPv6
)

// Mailboxes.
const (
	MailboxEntries = 20_000
	MailboxBytes   = 64 << 20
	SenderShare    = 4 // one sender fills at most 1/SenderShare of a mailbox
	PageEntries    = 256
	PageBytes      = 256 << 10
)

// Batches and queues of a shard.
const (
	BatchMutations = 4096
	BatchBytes     = 4 << 20
	BatchRooms     = 8 << 20     // bytes that batches of all shards leave to each other
	OutboxSteps    = 65_536      // unconfirmed steps from one shard to another
	ActorMail      = 256         // messages that wait for one actor while it restarts
	OutboxRetry    = time.Second // until what found the outbox full is tried again
	LazyDelay      = 25 * time.Millisecond
	AckDelay       = time.Second            // at most, until an ack is taken in
	AckBacklog     = 250 * time.Millisecond // at most, until an ack is looked at where the node has much to do
	UnseenAcks     = 65_536                 // of a node, that wait for that; more are looked at as they come
	HeldAcks       = 8192                   // of one shard, that are yet to be taken in
	Foretold       = 16                     // senders whom one of them tells something; more are told when it is taken in
)

// Sockets. The bounds of what waits to be written hold for one connection.
const (
	PendingLow            = 64 << 10  // below it, a connection that was above PendingHigh goes on
	PendingHigh           = 256 << 10 // above it, a connection is not read, and is cut after SlowConsumer in which it takes less than 16 KiB
	PendingMax            = 2 << 20   // at it, a connection is cut at once
	Unfinished            = 64 << 20  // beginnings of messages, all connections together; the oldest lose
	Unread                = 256 << 20 // what waits to be written, all connections together; the longest waiting lose
	EchoMessage           = 16 << 20  // one message to the echo endpoint
	LoopInbox             = 8192      // calls that wait for the loop
	Unauthenticated       = 1024      // connections of one address that have not said hello
	AcceptQueue           = 32768     // connections that wait for a complete request head or for their turn; the oldest incomplete ones are evicted
	AcceptHead            = 4 << 10   // bytes of a request head that the accept queue waits for
	AcceptUnread          = 128 << 20 // unread bytes beyond AcceptHead, all queued connections together; one that adds to it is closed
	PendingHTTP           = 2048      // HTTP connections that are not being served; the oldest are evicted
	PendingHTTPPerAddress = 1024      // the same for one address
	Bodies                = 64 << 20  // bytes of bodies, read or being read, of all requests together; the oldest lose
	Handshakes            = 256       // opening handshakes of one address at once
	FailedAttempts        = 256       // failure score that throttles an address; it decays by 8 a second; a failed connection adds 1, a protocol violation 4, a refused request 1/16
	AcceptRate            = 200       // new connections a second under load; a quarter more for subnets with no queue
	LoadedRate            = 40        // messages a second from established sessions that count as load
	PenalizedAddresses    = 65_536    // addresses whose failure score is remembered
	Tarpitted             = 512       // handshakes and requests that are being delayed, see TarpitDelay
	RecentConnects        = 1 << 20   // devices that the connect rate limit tracks; the oldest are forgotten
)

// Ids of connections. One is 2 bits of kind, 16 of the node's number, these of
// its life, generation and index: 64 in all.
const (
	ConnLifeBits       = 6  // distinguish successive incarnations of a node
	ConnGenerationBits = 18 // of one index: 131,072 connections in a life, after which it is used no more
	ConnIndexBits      = 22 // 2,097,152 connections at once by epoll, and as many otherwise
)

// Times.
const (
	PartialTimeout   = time.Minute      // from the first byte of a message to its last
	SlowConsumer     = 10 * time.Second // above PendingHigh, and taking next to nothing
	CloseLinger      = 5 * time.Second  // for a close frame to be taken and answered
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
	IdempotencyKept  = 7 * 24 * time.Hour
	SeenWithin       = 24 * time.Hour // how stale the stored time of a device that is there may be
	TokenLife        = 24 * time.Hour
	DrainTimeout     = 15 * time.Second
)

// Replicas.
const (
	Moving = 8 // groups that a node takes to other nodes at once
)

// Raft log.
const (
	LogSegment   = 64 << 20  // one segment file
	LogFree      = 8         // segment files kept to be used again: more than a checkpoint frees, since to remove one stalls syncs
	LogRetain    = 128 << 20 // segments kept for followers that are behind
	LogWrite     = 512 << 20 // one append
	LogTail      = 16 << 20  // newest entries kept in memory, all groups
	LogGroupTail = 4 << 20   // the same, one group
	LogLoneTail  = 16        // entries of that before the last append, where the group has no other replica
)

// Links between nodes, each direction of a pair.
const (
	PeerFrames = 65_536    // frames that wait to be acknowledged
	PeerBytes  = 32 << 20  // of their bodies
	PeerLoose  = 16 << 20  // bytes of messages without a promise that wait to be written
	PeerBody   = 8 << 20   // one body; an entry of BatchBytes has to fit
	PeerBatch  = 256 << 10 // written at once, about

	OfficeBytes = 32 << 20 // messages from peers that wait for the loop
)

// What nodes say to each other about users.
const (
	NodeNumber      = 1<<16 - 1        // of a node, the highest
	RouteBody       = 1 << 20          // approximate size of one batch to a peer
	RouteOwed       = 65_536           // detaches kept for retry, per peer
	Resubscriptions = 256              // attachments and watches that are sent again in one round of the loop
	ResubscribeTime = time.Millisecond // the time that a round spends on them
	HibernatedScan  = 4096             // hibernated sessions scanned in one round after shards have moved
	Disowned        = 512              // rows of one shard looked at in one tick for connections that have ended
	Detached        = 32               // users of one shard whose attachments end so in one tick: an actor may have to be loaded
)

// Cursors of sessions that have ended, until they are known to be durable.
const (
	FinalAcks     = 65_536           // of a node; beyond it a session sends its cursor only once
	FinalAckRetry = 15 * time.Second // how long one is retried
	FarewellDrain = 3 * time.Second  // how long a draining node waits for them: other nodes may be draining too
)

// Membership.
const (
	Seeds       = 64   // addresses to join by
	LostMembers = 1024 // nodes that are called again although nobody hears of them
	// ReplaceAfter is how long a member may be gone until others take over.
	ReplaceAfter = 10 * time.Minute
	Questions    = 1024 // to group 0, that a node has open at once; more are refused
)
