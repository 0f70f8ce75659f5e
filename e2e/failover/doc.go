// Package failover tests that a cluster keeps its guarantees while nodes are killed, paused, partitioned and restarted, or have a
// failing disk or a wrong clock. TestClusterCampaign combines these faults.
package failover
