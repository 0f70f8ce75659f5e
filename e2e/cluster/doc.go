// Package cluster tests how a cluster forms, and how nodes join it, are replaced and leave it.
// Package failover has the faults that a cluster must survive.
package cluster
