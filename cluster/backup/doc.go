// Package backup takes a backup of a running cluster, stores it, and reads it again. It knows
// rows and files only as bytes; package actors/era makes restored rows usable.
//
//	leaders -- rows --> the node that ctl calls -- stream --> ctl -- parts --> directory or S3
//
// The called node asks all data nodes at once. Each confirms which Raft groups it leads, makes a
// checkpoint, and sends those groups' rows from it. If a group has no leader, all begin again, so
// that the shards are captured close together. The media files follow the rows.
//
// A stream is a sequence of checksummed records (stream.go). Only a complete one has an end
// record. The command cuts the stream into parts, encrypts them if it has a key, and writes the
// manifest last (archive.go). No node sees its key or its credentials.
//
// With a schedule, a node takes the place of ctl (schedule.go). A record in the meta group holds the
// last attempt, and a lease keeps other nodes out during the next. series.go names the backups in
// the destination, and decides which to delete.
//
// Lists of takedowns lie beside the backups, and are no part of their format (takedowns.go).
package backup
