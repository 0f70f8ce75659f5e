// Package membership discovers the other nodes of a cluster by gossip, and suspects
// those that stop responding. It decides nothing: Raft decides ownership, and a node
// that gossip calls dead may still lead a shard.
//
// A node gossips under a name made of its id and incarnation, which is new at each
// start. So neither a quick restart nor a new address causes a name conflict. Only
// the latest incarnation of a node counts.
//
// Nodes of another cluster or protocol version are refused, and so are nodes without
// the gossip key, if there is one. A joining node learns the cluster's id from the
// nodes that it meets; see Membership.Cluster.
//
// Gossip forgets dead nodes, so the two sides of a long partition would never meet
// again. The seeds and the lost members are therefore dialed periodically. If a node of
// another cluster answers at a member's address, it is told so; see Claim.
//
//	member    unknown → alive → left or lost → alive (restarted, or found again)
package membership
