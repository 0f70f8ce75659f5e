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
// Every send renews the ids that it names, with a hold that has no position and gets no row.
//
// A message in a history holds an id too, with one numbered row for each copy of the message. The
// hold leaves through the outbox in the batch that stores the message, so it arrives late. An id
// that expires therefore only ends at first, and the hold of an earlier message brings it back.
// The sweep discards an ended id once every shard has said that its outbox has no such hold.
// Once in each time to live, the sweep asks about every hold, and drops those whose messages are gone.
// A copy that is parked for its quarantined sender has such a hold too, also without history.
//
// A user's uploads actor has the daily quota, and an index for lookups by hash or name. The
// index may list an id that is gone, so callers ask the file's actor about each result. For
// exports it also has a row for every id that exists, which the files add and delete.
//
// Package cluster/media drives both cores, and stores the bytes.
package media
