// Package branch is the pure core of a group's copy in one shard.
//
// Each shard that has a member has a branch of the group (see [ID]). It stores the log once for all of
// that shard's members, with the orders that each of them may read. Members' mailboxes refer to the
// branch's entries. The branch knows its group only by the steps that they exchange.
//
//	group  -- Fanout ------------>  branch  -- Offer, Push ------>  member
//	       <- FanoutAck ----------          -- MembershipChange ->
//	       <- GroupProgress ----->          <- Progress -----------
//
// A Fanout may be lost or repeated, so the branch ignores the orders that it has (store.go).
//
// [Push] is only a shortcut, for members that are connected, are active or have a push target.
// Nothing is written for any other member: when it next connects, it reads the branch itself
// with [ReadBacklog]. So does a member that missed a Push or had no space for it. A small branch
// first makes an [Offer], so that its copy and the members' references take one commit.
//
// [Progress] is a hint too. A member's watermarks are in its own rows, and a branch reads them
// again whenever it is activated.
//
// A branch repeats a GroupProgress until the group has stored it and sent it back, and stays
// active for that long (report.go). The watermarks in it are durable, so receipts need not wait for
// the group to store them.
//
// A branch deletes an entry once every member has acked it: from the head of the log, and between the
// entries that former members still need (holes.go). It deletes a message that has disappeared once no
// member with a device waits for it (overdue.go).
package branch
