// Package shard runs a node's Raft groups. A RaftGroup is this node's replica of one group. A
// Set holds those of one shard loop. It runs on that loop's goroutine, and writes to one log with one
// sync for all its groups.
//
// # A round
//
//	feed       queued proposals and reads to Raft
//	collect    the Ready of every group that has one
//	replicate  a leader's new entries, at once (send.go)
//	append     the entries of all groups to the log
//	sync       once; the steps below wait for it, in the groups that have written
//	send       the other messages
//	apply      committed entries to the machines; confirm reads
//	           repeat while any group has a Ready
//
// A proposal made from a machine's callback waits for the next round, so that every round
// ends. A group of one replica commits in the second pass. That pass changes only the commit
// index, which needs no sync and is written with the group's next entry.
//
// The loop syncs inline while recent syncs were fast and the batch is small. If such a sync
// stalls, another goroutine takes over the loop (handoff.go). Otherwise the committer
// goroutine syncs while the loop continues. The groups that are not in that sync go on, and what
// they write makes the next batch. Once a sync has run for two ticks, all groups wait.
//
// The loop never reads the log's files. Entries that are no longer in memory, for a follower or
// for a replay, are read by other goroutines, and only what needs them waits (logread.go).
//
// # States of a group
//
//	Follower -> Elected   Raft made this replica the leader of a term
//	Elected  -> Leading   an entry of that term is applied: Machine.Lead
//	Elected  -> Follower  another term or leader
//	Leading  -> Follower  the same, or the log broke: Machine.Follow
//
// An idle follower or leader becomes quiescent and costs almost nothing (quiesce.go, heartbeat.go).
//
// # Elections
//
// Safety rests entirely on Raft's PreVote, CheckQuorum and leases; the Set only chooses when
// to call Campaign. Raft alone would wait a random one to two election timeouts. When many
// groups elect at once, the slowest one sets the failover time, and each split vote adds
// another wait. So the voters campaign in order of rank: sorted by their random ids, with the
// lost leader last. Each of two survivors ranks first in about half of the groups.
//
//	leader silent for ElectionTicks+1     rank 0 campaigns; the leases have expired
//	3 ticks later                         rank 1, and so on, in case rank 0 is
//	                                      down too or its log is behind
//	no leader after a campaign            retry after 3, 6, then ElectionTicks
//	                                      ticks, always by rank; from the third on
//	                                      plus jitter derived from id and term
//
// Early retries are harmless: a PreVote changes no term, and a live leader reaches the replica
// within one heartbeat. The delay grows because an election that takes longer than the delay
// would never finish. Raft's own timer keeps running, and would be sufficient alone.
//
// ForgetLeader shortens the wait when a node's process is known to have ended (cluster/peer:
// both links are broken and connections are refused). The replicas forget that leader and its
// lease, and rank 0 campaigns on the next tick. If no majority has the same evidence, the vote
// fails and the timeout applies as usual. If all were wrong, the cost is one needless
// election.
//
// # Outcomes of a proposal
//
// If Propose returns an error, the machine gets no call. Otherwise it gets exactly one of
// these:
//
//	Committed  it is committed and applied
//	Dropped    it is not in the log and never will be
//	Follow     unknown: it may be applied later, by this replica or by
//	           another, like any entry; there will be no Committed for it
//
// Dropped may be followed by Follow. A read is Confirmed, or cancelled by Follow.
//
// # Log failures
//
// After a failed write or sync, every group steps down and the Set accepts nothing. The log's
// owner may repair it and call Resume, which restarts each group from the log. Applied entries
// are not applied again: they were synced, and the overlay still holds their rows.
//
// # Checkpoints
//
// The log is authoritative, and the store lags behind it. A checkpoint has four steps, of
// which only the first runs on the loop:
//
//  1. Freeze the store's overlay, and note each group's applied index.
//  2. Record in the log that the store may now be ahead, up to those indexes.
//  3. Write and sync the overlay.
//  4. Save the indexes as the log's checkpoints. The log may then drop earlier entries.
//
// After a crash, each group replays the entries after its checkpoint. Machines write absolute
// values, so it is harmless that the store may already have some of them. Entries up to the
// index of step 2 are known to be committed and are replayed without a quorum. From there on
// the store is exact, and the replica can send snapshots.
//
// # Snapshots and removal
//
// A replica that is too far behind for the log is sent the rows of the leader's last
// checkpoint, in chunks (snapshot_send.go). It loads them into a new key space
// (snapshot_receive.go) and switches to that with one log record (install.go). Until it has
// caught up, the leader's log holds the entries after the snapshot (catchup.go). A removed
// replica deletes itself when its leader tells it to (removal.go).
package shard
