// Package node runs a Rookery server inside your program. You need to import no other package for that.
//
// Take [DefaultConfig], set the data directory and the two addresses, and call [Start]. [Node.WaitReady] returns
// once clients can use the node, and [Node.Drain] stops it. The example of Start is a whole program.
//
// Your program does what the command `rookery serve` does around a node:
//
//   - It sets Config.Log, because by default the node logs nothing.
//   - It calls Drain when it gets a signal to stop, and when [Node.Removed] is closed.
//   - It watches [Node.Done]. If a fatal error ends the node, [Node.Err] returns that error.
//
// For a cluster, set Gossip, SecretFile and Join in Config.Place. docs/operators/certificates.md explains those settings.
// The node obeys the cluster's settings. If `rookery ctl setting` should also work through this node,
// set Config.Settings with [github.com/rookery-im/rookery/node/settings.Of].
//
// Do not serve [net/http.DefaultServeMux] to the public. Importing this package adds /debug/pprof and /debug/vars to it,
// which show your program's command line and profiles.
//
// Build your program with the version of Badger that Rookery's go.mod names. With any other, Start refuses to store data.
//
// # Inside a node
//
// The rest is for contributors. This package wires the parts of a node together and runs its event loops. It is
// the only package that knows all of them; they know each other by interfaces.
//
// Start in node.go names the steps of a start. Package settings checks the configuration first. Then the node opens:
//
//	data        storage.go, loops.go, disk.go
//	transport   sockets.go, admission.go
//	cluster     cluster.go, credentials.go, routing.go; live_parts.go applies the cluster's settings
//	jobs        jobs.go, webhooks.go
//	shards      replicas.go, raft.go, erasure.go
//	services    observe.go, media.go, backup.go, push.go
//	servers     http.go, accounts.go, web.go, admin.go; service_parts.go rebuilds what a setting changes
//
// ARCHITECTURE.md lists the goroutines, with what each owns. Other goroutines reach a loop through conns.Post,
// other loops through route.Hub, and other nodes through cluster/peer/mux.
//
// One round of a loop, in loop.go:
//
//	poll       read sockets; sessions call actors; actors fill their shard's batch
//	mux        dispatch messages from other nodes, and then from other loops
//	relay      pass updates between shards
//	propose    the batches that are due
//	raft       append and sync once, apply, release the effects
//	finish     write once to each connection and each peer
package node
