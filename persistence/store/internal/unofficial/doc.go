// Package unofficial holds all that the store does with Badger beyond its public API. No other
// package reads a private field of Badger or depends on the text of its log.
//
// The tricks are correct for one [Version], and a program that embeds a node can be built with
// another. A private field can keep its name and change its meaning, and a hook that fires without
// its counterpart would stop compactions for ever. So [Check] refuses every other build.
//
// # The tricks
//
// Each names as its replacement the public call that would make it unnecessary. Badger has none of those yet.
//
// 1. Five log messages are hooks ([Watcher]). If Badger cannot write a table, it completes the
// compaction without those rows. If it cannot record a flush, it leaves a manifest that names a
// missing table. The store must act before Badger goes on, and the logger is the only code of ours
// that Badger calls there. Replacement: an event listener in Options, or a Badger that handles both
// errors. Without the trick, a disk error can lose rows or keep the store from opening.
//
// 2. [Open] raises manifest.deletionsRewriteThreshold, under manifest.appendLock. Badger would
// rewrite the manifest from its memory, where failed records count as written. Replacement: an
// option for the threshold. Without the trick, a disk error can damage the manifest.
//
// 3. [Tree.WithoutCompactions] calls Flatten, which stops the compactors. At Flatten's first log
// message it does its work, and ends the goroutine with runtime.Goexit. Erasure changes tables that a
// compaction would read or delete. Replacement: DB.PauseCompactions and DB.ResumeCompactions.
//
// 4. [Level.Replace] edits a level of lc.levels: tables, totalSize and totalStaleSize, under its
// RWMutex. [Tree.LockManifest] hands out manifest.fp, and [Tree.HasReaders] reads Table.ref. With
// them, erasure replaces or drops a single table. Replacement, also for trick 3: a DB.CompactTable
// that rewrites a chosen table. Without the two tricks, erasure would have to rewrite every table.
//
// 5. [Level.Tables] and [Level.Hold] return the open tables, of which DB.Tables gives only a summary.
// Erasure searches them, and readers load their blocks before Badger meets a page fault, which stalls
// the garbage collector. Replacement: an option to read tables without mapping them. Without the trick,
// reads from a cold disk delay the whole node.
//
// 6. [Tree.SetCompactors] changes opt.NumCompactors during the pause of trick 3. A compaction on a full
// disk ends the process with SIGBUS, and so does the one that begins after the next start. Replacement:
// that of trick 3. Without the trick, a node on a nearly full disk may not start.
//
// 7. [Tree.PaceCompactions] blocks a compaction in the hook of trick 1 that follows each table.
// Replacement: a rate limit in Options. Without the trick, a compaction delays deliveries on a small machine.
//
// # Upgrading Badger
//
// Compare each trick with the new source, change Version, and run the tests of persistence/store.
// Those also cover the formats of tables and of the manifest, which the store reads itself.
package unofficial
