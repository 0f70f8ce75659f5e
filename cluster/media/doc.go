// Package media stores the bytes of media files in the cluster, outside Raft. Their records are
// in actors (see actors/media). A file belongs on the nodes that hold its record's shard.
//
// An upload takes these steps, on any node:
//
//  1. spool the body to the local disk, and hash it
//  2. reserve a pending id at the file's actor, which names the file
//  3. sync the file under that name on a majority of its nodes
//  4. charge the owner's quota, list the id among its uploads, and check that it is not banned
//  5. confirm the id, and answer the client
//
// In step 3, a node that is not one of them sends the file to only one, which copies it to the
// others. If that fails, the node sends it to each.
//
// A crash before step 5 leaves at most a pending id. That expires, and then a sweep deletes the
// file. An upload takes the same steps whether or not the bytes were known.
//
// A resumable upload collects its bytes on the node that created it, which its id names. Other
// nodes forward to that one, through a third if they cannot reach it. When the last byte is there,
// the file takes the steps above.
//
// A download reads the local copy, or a peer's, first in its own zone. It checks every block, which
// rules out sendfile. Nodes talk HTTP to each other through peer tunnels.
//
// Each node sweeps its files periodically, and after every change of the view. It deletes
// those without a record, fetches those that it lacks, and offers its own to the nodes where they
// belong. It deletes a file that belongs elsewhere once all those nodes have confirmed theirs.
//
// With a Bucket, step 3 puts the file there instead. A sweep then moves the node's files to the
// bucket, and deletes the objects without a record.
//
// A node deletes no file where a copy of it has a lease too (package lease).
//
// Nothing here runs on the event loop, except Service.Report and Service.ViewChanged.
package media
