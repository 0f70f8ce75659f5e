// Package store holds the state of every shard: Badger, and in front of it a
// write-back overlay in memory.
//
// The Raft log is the write-ahead log. Applying an entry only changes the
// overlay; Badger is written at checkpoints, away from the hot path, with what
// is still there then. A row that was put and deleted between two checkpoints
// never reaches Badger.
//
// # Layers
//
//	live     what was applied since the last Freeze; the loop writes here
//	frozen   the generation that a checkpoint is writing; read-only
//	Badger   what earlier checkpoints wrote, and perhaps a part of this one
//
// The highest layer that has a key decides its value. A tombstone hides the layers below.
// The [Cache] is no layer: it repeats what they say of the rows that were read lately. [Readers]
// show all layers to workers, as of one moment.
//
// # A checkpoint
//
//	f, ok := s.Freeze()   loop: live becomes frozen, an empty live begins
//	err := f.Write(ctx)   any goroutine: into Badger, then every file synced
//	s.Thaw(f, err)        loop: frozen is dropped, or goes back below live
//
// Write works in small synced chunks and pauses between them, to leave disk and CPU to the
// loop. Spread lengthens the pauses and Expedite ends them. Badger's compactions pause too (pace.go).
//
// Only after Thaw without an error may the log's checkpoint advance to the
// index that was applied at Freeze. A crash before leaves Badger partly ahead
// of the log's checkpoint; replay repairs that, because rows are absolute
// values and deletes of rows that may be in Badger are tombstones.
//
// # Elision
//
// A delete needs no tombstone if the key is in no lower layer. Looking that up is too slow for
// the hot path, so the caller declares it: PutNew is for keys that no earlier log entry ever
// put.
//
// After Open that is not enough. Badger may be ahead of the log's checkpoint, so a key that is
// new during replay may already be in Badger. PutNew therefore acts like Put, and every delete
// leaves a tombstone, until a checkpoint that was frozen after the call to Replayed has
// completed. An earlier checkpoint would not do, because Badger could still be ahead of it. A
// database that was empty at Open allows elision from the start.
//
// # Snapshots
//
// Load writes another node's snapshot directly into Badger, under an unused prefix. Its rows
// are the exact state after one log entry, and later entries are applied on top of them as on
// any checkpoint. Elision stays correct, for three reasons:
//
// First, no loaded row has a key that is later passed to PutNew, because the sender's View is
// never ahead of that entry: it shows a completed checkpoint, and is only opened once replay
// has caught up with Badger. Second, a prefix is never used for two loads, or rows of the
// first would reappear. Third, deleting a loaded row leaves a tombstone, because it was not
// put by PutNew in this generation.
//
// Erase deletes the replaced prefix in chunks, once a checkpoint that started after its last
// write has completed. The remains of failed loads are erased too, at the latest after the
// next start. Badger's DropPrefix is not used, because it blocks all writers.
//
// Badger keeps every version of a row that the last checkpoint or an open View
// can see: the rows of a checkpoint, a load and a deletion each have a version of
// their own.
//
// # Purging
//
// A deleted or overwritten row stays in a memtable log or a table until a compaction meets it
// together with what hides it, which on a quiet node is never. Purge has the memtable flushed,
// and looks up the keys that were written since the last purge (obsolete.go). It overwrites their
// old values where they are (blank.go), or replaces the table with a copy that lacks them
// (replace.go). Badger's compactors are stopped meanwhile. docs/internals/adr/0017-erasure.md gives the
// reasons.
//
// # No value log
//
// All values are stored in Badger's tree, because its value log garbage collection (4.9.6) is
// unsafe here. It checks whether an old value's version is still in the tree, not whether it
// is the newest. So it rewrites a version that a tombstone hides, and the deleted row
// reappears when the tombstone is compacted away. It also removes the old log before the
// replacement is synced. Payloads are at most about 100 KB, and few outlive a checkpoint.
//
// # Damage
//
// Badger treats a block with a bad checksum as an empty block, even during compaction. So its
// own check is off, and the store does three things instead. Every value carries a checksum of
// key and value, which Get and Scan verify. Whole tables are verified by Maintain, and at Open
// before Badger touches them. And because Badger treats a damaged record in a memtable log or
// the manifest as the end of that file, their synced content is recorded and compared
// (marks.go).
//
// So Open takes about as long as reading the store from the disk. It cannot leave a table until its
// first use, because Badger starts its compactors as it opens, and calls no code of ours before one
// reads a table. A compaction would give damaged keys new block checksums, or drop their rows.
//
// # Failures inside Badger
//
// Badger (4.9.6) mishandles three failures.
//
// If it cannot write or sync a record of its manifest, it deletes the new tables and tries again,
// but the record may stay. Open recognises a failed compaction by its old tables, which still exist
// or were deleted by a later record. A failed flush looks like a lost table, so the guard writes its
// number to the file UNUSED before Badger tries again. Open then writes a correct manifest.
//
// If it cannot write a table, it completes the compaction without those rows. So the guard keeps
// the old tables on disk until it has seen every new one, and each read during a compaction ends
// with that check. After a loss all reads and writes fail. Open undoes the latest compactions whose
// old tables all exist, so neither a restart nor a crash loses a row.
//
// After 10,000 deleted tables it rewrites the manifest from its memory, where failed records count
// as written. That drops the history which Open needs, and a rewrite that fails leaves the file
// closed. So the store turns that off, and Open shortens the manifest instead. Until then it
// grows by about 30 bytes for each table.
//
// Badger also dies with SIGBUS if the disk fills up during a compaction. So its compactors run only
// while there is room for one (room.go).
//
// # Other versions of Badger
//
// The guard, Purge and the pager need more than Badger's public API, and get it from the package
// internal/unofficial. That works with one version of Badger, so Open refuses a program that is
// built with any other.
package store
