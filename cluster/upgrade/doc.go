// Package upgrade tracks and raises the cluster's feature level. Three levels matter:
//
//	supported  the highest that a node's binary can read (feature.Newest)
//	recorded   the highest whose data a node's data directory may hold
//	active     the highest that nodes may write or send; the meta group stores it
//
// For every member that holds data or serves clients, active ≤ recorded ≤ supported.
// A binary refuses a directory whose recorded level it does not support, which keeps
// the second inequality. Finalize keeps the first, in four steps:
//
//  1. Ask every member which level it supports. Only a response from the running
//     process counts, so neither a rolled-back nor a stopped member can pass.
//  2. Ask the meta group, in a dry run, whether those are all the members.
//  3. Have every member record the level. From here on it cannot be rolled back.
//  4. Commit the level in the meta group, which checks the list of members again.
//
// Steps 1 and 2 change nothing, so a refused Finalize leaves rollback possible. After
// a crash in step 3 or 4 the old level stays active, every binary that starts still
// interoperates, and Finalize can run again. Because all members record the level
// before it is active anywhere, no follower appends an entry or installs a snapshot
// of a level that its directory does not show, and Raft needs no check of its own.
//
// A node that joins later is checked at admission, and records the level before it
// reports ready and is given replicas. Package peer keeps data away from any other
// node that is too old, such as one that was removed while it was down.
//
// A node's idea of the active level can lag. So the level gates writes only: code must
// read everything up to feature.Newest at any level.
//
// # Clusters below feature.Oldest
//
// This binary writes only the rows and messages of feature.Oldest and above, so a cluster
// below that level rises to it without Finalize:
//
//  1. A node records feature.Oldest when it starts, and its links carry no data to or
//     from a peer that supports less than feature.OldestPeer.
//  2. If it is elected leader of the meta group, a majority supports the level, and the node's first
//     batch raises the level.
//  3. Until its view has the level, the node is not ready and leads no shard. See [Waiting].
//
// A member that was down meanwhile records the level when it returns, or is refused.
package upgrade
