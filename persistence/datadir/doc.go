// Package datadir manages a node's data directory.
//
//	LOCK       locked (flock) while a node uses the directory; names its process
//	identity   format and feature level, node id, cluster, node number, count of starts
//	view       the last known view of the cluster, private keys included
//	backup-to  the directory that scheduled backups last used
//	media-disk exists once media/ has been a mount or a link; media/ must then have its marker
//	lease-*    the names of the node's leases on media/, its bucket and its backups (package lease)
//	ballot     the vote for the cluster's creator, with bootstrap-expect
//	clock      the last known time of day
//	running    locked while the node runs; says how `rookery config` can ask that node
//	log/       the Raft log
//	store/     Badger
//	media/     uploaded files, once there are any (package files)
//
// The file refused-copy keeps a directory that was recognised as a copy from starting.
// The file issuer-keys.json has an identity provider's last public keys (package keyset).
// The file local-admin-token has a token that grants access to the admin address when the node cannot otherwise
// identify the caller (package adminkey).
//
// A lost part is never mistaken for an empty one. After Established, Open refuses a
// directory without its log or store, and one that has them but no identity. Before
// that any part may be missing: nothing was acknowledged yet, and a first start may
// have been interrupted anywhere. A gateway without storage never calls Established.
package datadir
