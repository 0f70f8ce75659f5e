// Package control is the state machine of the meta group (Raft group 0), which
// holds what the whole cluster must agree on: its id, number of shards and feature
// level, its members, the wanted placement of replicas, the keys that sign tokens,
// invites, API keys and small named records. All but the last three are in the View,
// whose changes the leader sends to every node. Most nodes have only the View.
//
// The machine runs on the loop. Operations wait in a bounded queue. All waiting
// operations are decided together, in order, and become one proposal, or one read
// if nothing changes. None gets its result before that is committed or confirmed.
// The state that they are decided on runs ahead of the log, so the machine reloads
// it from the store when a proposal is dropped or leadership is lost.
//
// The rows are stored under shard 0:
//
//	'a' key id        APIKey
//	'c'               Cluster
//	'k' key id        SigningKey
//	'i' SHA-256(code) Invite
//	'm' node id       Member
//	'p' group         Placement
//	'r' name          Record
//	'v'               ViewVersion
//
// Applying an entry only puts and deletes rows, with absolute values. An unknown
// row kind stops the node, so a new one needs a new feature level.
package control
