// Package metarpc is the protocol between nodes and the leader of the meta group.
// A Client retries requests until the leader responds, Serve handles them at the
// leader, Admission takes a node into the cluster, and a Broadcaster brings each
// committed view to every node.
//
// The caller supplies the transport, and the time through Tick. Everything here
// belongs to the loop.
package metarpc
