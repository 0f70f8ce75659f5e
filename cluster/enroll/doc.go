// Package enroll gives nodes their credentials in a cluster that runs its own certificate
// authority (CA).
//
// The first node creates the CA. Its key is a file on every data node, and not in the meta
// group: a cluster whose certificates have all expired could not elect a leader to read it.
//
// A new node has a [Token] with the fingerprints of the CA and the data nodes, a secret and some peer addresses. It
// connects to one with TLS and this package's ALPN protocol, and sends nothing until the server
// has proved that it has the CA's key. One JSON request and one response follow. The meta group
// holds a hash of each valid token, so every data node can answer.
//
// A data node signs its own next certificate. A gateway asks a data node as a new node does,
// but shows its last certificate instead of a token. That certificate may have expired, as long
// as the meta group remembers the gateway and no operator has removed it. A node keeps its key, so a
// renewal replaces one file.
//
// A token for gateways gives a certificate with peer.GatewayUnit, which every renewal keeps. Its
// holder is refused the CA's key here, and the data role by package agent.
//
// # Removed nodes
//
// A removed data node keeps the CA's key, and can sign any certificate. So a
// node is known by its public key, which the meta group records: a new node's when it shows its
// token, and that of an upgraded cluster's member when it asks over its link. [Service.Verify] checks
// each peer against that key. A token and a renewal likewise trust only the keys of data nodes.
//
// A node that was down has an old view, which lists removed nodes and lacks new ones. Before its
// first link it therefore asks the data nodes that it knows for their rosters. See trust.go.
package enroll
