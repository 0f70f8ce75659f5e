// Package group is the pure core of a group chat or channel.
//
// The group's actor ("g_...") owns the members and one log of messages and events, which gives every
// member the same order. A message is sent once it is in that log (send.go).
//
// # Packages
//
// Imports point down.
//
//	group            the actor: requests, roles, invitations, receipts, removals
//	branch, channel  a group's copy in one shard; what only a channel has
//	grouplog         the log: its entries, pages and expiry
//	core             a step's output, and the kinds of rows
//
// A user's actor imports only this package: member.go lists what it uses of the others.
//
// # Groups
//
// The group copies its log to a branch in each shard that has a member (fanout.go). Fanout and
// FanoutAck may be lost or repeated. The group keeps one cursor for each branch, has one transfer in
// flight, and repeats it until it is acked. Branches report their members' watermarks (progress.go),
// from which the group makes receipts (receipts.go). Both kinds set actor.Kind.Resumes, so a new leader
// activates those that were active, and they finish their work.
//
// MembershipChange, receipts, AccountDeleted and DevicesChanged go through the
// outbox. DevicesChanged raises the epoch of an encrypted group (see epoch.go). It also carries a
// member's status, and the group's question for it (see status.go and leavers.go).
//
// With history on, the group also keeps each entry in package history (past.go). A removal is an
// entry that deletes earlier ones from every copy of the log (removal.go). For those of a backend,
// a deleted group keeps its log without content for one time to live (remains.go, removal_deleted.go).
// A closed group is a deleted one whose last members may still read its history (closed.go).
//
// A timer does not end the delivery to a device. The group empties its own entry of a message that has
// disappeared (disappearing.go), and each branch deletes its copy once no member with a device waits for it.
//
// # Channels
//
// A channel is a group without branches or receipts. Package channel keeps its members and passes on its
// entries, as the group's roster and publisher. channel.go has the rules in which it differs.
//
// docs/internals/adr/0011-groups.md gives the reasons for this design.
package group
