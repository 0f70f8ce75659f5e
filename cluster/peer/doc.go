// Package peer maintains the links between the nodes of a cluster.
//
// A link is one-way: one gRPC stream from a sender to a receiver, which the sender
// keeps open while both are peers. Two nodes that talk to each other have two links.
// A link carries opaque message bodies. An on-demand link, as between two gateways,
// has a stream only while it is in use.
//
// # Delivery
//
// Messages given to Send arrive once and in order, as long as both processes run and
// know each other. A broken stream is replaced by one that resumes where it ended.
// An acknowledgement means received, not processed. If the receiver restarts (its
// incarnation rises) or has forgotten the sender, the unacknowledged messages go to
// Handler.Lost; they may or may not have arrived. If the sender restarts, its queue
// is gone.
//
// Messages given to SendUnreliable may be lost: Raft messages, typing, presence.
//
// Both queues are bounded, and a full one rejects new messages. A receiver that does
// not keep up fills its gRPC window, and then the sender's queue.
//
// Bulk data uses neither queue. Tunnel opens a separate connection for it, with the
// same checks of identity.
//
// # Identity
//
// The sender's greeting names its cluster, id and incarnation, and the node that it
// wants to reach. The receiver refuses a greeting that is meant for another node or
// comes from an unknown one. With TLS, both ends also check the other's certificate
// against NodeURI and Config.Verify. Without TLS the greeting is trusted, which suits loopback only.
// A certificate may be revoked, or confine its node to the gateway role: see trust.go.
//
// An open stream yields neither to a new address nor to another process of its node. So
// a copy of a running node gets no link, and a node that has moved gets its links once
// the old ones have broken: see copies.go.
//
// Both ends also state the highest feature level that they support. A peer that does
// not support the cluster's active level gets no Raft messages, snapshots or other
// data, and its own are dropped. Only the messages that Config.Exempt allows still
// pass, so that the peer can be told why the cluster refuses it.
//
// A peer whose process has ended is reported at once (Config.Gone), because its kernel
// closes the streams and refuses new ones. A stopped or partitioned peer shows only
// as silence.
//
//	stream    dialing → greeting → open → broken → dialing
package peer
