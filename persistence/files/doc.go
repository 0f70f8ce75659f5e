// Package files keeps media files in a folder of the data directory.
//
//	tmp/       files that are being received; emptied at start
//	uploads/   resumable uploads, each with a record; see [Partial]
//	ab/NAME    a stored file, below the first two letters of its name
//
// A stored file holds the uploaded bytes and nothing else. It is written as a [Spool], synced and
// renamed, so it is either whole or absent. Its checksums are in its replicated record, and a
// [Reader] checks every block against them, whichever node or service the block comes from.
//
// Any goroutine may use a Dir. The event loop must not, except for Dir.Usage.
package files
