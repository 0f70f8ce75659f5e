// Package media holds the two pure cores that keep the records of media files.
//
// A file's actor has one row for the file, and one for each media id that refers to it. It alone
// decides how long an id lives, and under which name the bytes are stored. The name goes with
// the last id, and a later upload of the same bytes gets a new one. So a stored file whose name
// the actor no longer has can be deleted at any time, without a lock.
//
// An id that is a picture or in a vault has holders, and does not expire by itself. A holder is
// added before it refers to the id, and never reports that it has stopped. Instead the sweep asks
// the holders whenever the id's time has run out. So no crash can leak a hold, or lose one.
//
// A user's uploads actor has the daily quota, and an index for lookups by hash or name. The
// index may list an id that is gone, so callers ask the file's actor about each result.
//
// Neither core talks to other actors. Package cluster/media drives them, and stores the bytes.
package media
