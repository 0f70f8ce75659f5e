// Package raftlog is the one durable log of a node, shared by all of its Raft
// groups: a round of every group's entries and hard states is one write and
// one fdatasync. It is the node's write-ahead log; everything else on disk may
// lag behind it.
//
// # Files
//
//	LOG              identity of the log, and the sync marks
//	0000000001.seg   segments, numbered without gaps; the oldest are dropped
//	0000000001.old   dropped segments, kept for reuse
//
// A segment is created at its full size, filled with zeros and synced, together with its
// directory, before it is used. Writing into it then changes no metadata, which makes
// fdatasync a third faster than on blocks that are only reserved (0.10 against 0.155 ms,
// ext4). Filling doubles the bytes written, so a few files of dropped segments are reused.
// Open removes those that the previous process kept. A reused file gets its new header,
// synced, and then its new name. It becomes free only when its old name is durably gone, so no
// crash leaves a segment with another's content.
//
// A segment starts with a header sector (format version, log id, number, size). Every later
// sector ends in an 8-byte trailer: the segment's number and a checksum. A sector left over
// from the file's earlier use therefore reads as zeros. A trailer that belongs neither to this
// segment nor to an earlier one is damage. Between the trailers are frames, aligned to 8
// bytes. Frame offsets do not count the trailers. Each write is padded with zeros to the end
// of its page.
//
//	head   crc u32, body length u32, synced segment u32, synced offset u32
//	body   padded with zeros to 8
//	tail   crc u32, magic u32
//
// Both checksums are CRC32C seeded with log id, segment and offset, so bytes from another log,
// segment or offset never verify. The head's covers length and synced position; the tail's
// continues it over the body. The kinds of body:
//
//	update       one group's hard state and consecutive entries
//	state        every group's hard state, checkpoint and last index;
//	             the first frame of each segment that holds any
//	checkpoint   checkpoints saved together; one may reset its group
//	seal         the last frame of a segment; its successor exists
//
// Checkpoints are stored in the log and copied into each state frame, not kept in a file of
// their own. So there is one order of events, one recovery path, and no crash between two
// files to handle. The cost is one copy of all checkpoints per segment. The state frame lets
// the log start at any segment, and shows when a needed earlier segment is missing.
//
// # Retention
//
// A restart needs the entries after the checkpoints. If any group has replicas elsewhere, some
// older segments are kept too (Config.RetainBytes), so that a follower that was away for
// minutes catches up from the log and not from a snapshot. Retained entries are dropped a
// segment at a time, for all groups at once.
//
// A leader that sends a snapshot holds the entries after it (RaftGroup.Hold). Their segments
// stay, up to Config.HoldBytes, and each held frame takes 16 bytes of memory. Holds are not stored.
//
// # Erasure
//
// Old entries stay readable in the current segment, in retained ones, and in reused files
// beyond the log's end. Rotate starts a segment in a new file and stops the reuse of earlier
// ones. After the next checkpoints, Erase removes them all, or reports a hold.
//
// # Damage is not a torn tail
//
// Open truncates what a power cut left of unsynced writes. Any other checksum failure makes it
// return a [DamagedError]. The log ends at the first frame that fails its checksum. That is
// damage if either
//
//   - the end lies before a position known to be synced: each frame carries
//     the one known when it was written, and after every sync a mark is
//     written (and left to the kernel) into LOG; or
//   - the bad frame was not torn. The storage writes sectors, not bits: a
//     frame that was only partly written lacks the end of some sector, which
//     reads as zero. A frame without such a hole was complete and has changed.
//
// Frames after the end belong to the same unsynced writes and are truncated too, unless one
// records that something past the end was synced.
//
// # Concurrency
//
// All methods of [Log] and [RaftGroup] may be called from any goroutine. Sync may run
// concurrently with Append; it covers what was appended before it was called. A background
// goroutine prepares the next segment, and Close waits for it. Lock order: saving, syncing,
// mu. Only Open and Repair read the disk while they hold mu.
package raftlog
