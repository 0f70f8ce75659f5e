// Package node wires the parts of a node together and runs its event loops. It is
// the only package that knows all of them; they know each other by interfaces.
//
// # Goroutines
//
//	loops          each with its sockets, sessions, actors, shards, a log and its syncs
//	net/http       one per request; a WebSocket upgrade hands the socket to the loop
//	committer      syncs the log when the disk is slow (cluster/shard)
//	checkpoint     writes the store's overlay to Badger (cluster/shard)
//	maintenance    Badger's hourly clean-up
//	passwords      a bounded number of argon2id workers (transport/auth)
//	ACME           one per domain (transport/acme)
//	links          two or more for each peer (cluster/peer)
//
// Other goroutines reach a loop through conns.Post, other loops through route.Hub,
// and other nodes through cluster/mux.
//
// # One round of the loop
//
//	poll       read sockets; sessions call actors; actors fill their shard's batch
//	mux        dispatch messages from other nodes, and then from other loops
//	relay      pass messages between shards
//	flush      propose the batches
//	raft       append and sync once, apply, release the effects
//	flush      write once to each connection and each peer
package node
