package node

import "github.com/rookery-im/rookery/cluster/status"

// Names of earlier releases.
type (
	// Deprecated: Use ClusterConfig.
	Place = ClusterConfig
	// Deprecated: Use status.Cluster.
	Status = status.Cluster
	// Deprecated: Use status.Member.
	MemberStatus = status.Member
	// Deprecated: Use status.RaftGroup.
	GroupStatus = status.RaftGroup
	// Deprecated: Use status.Replica.
	ReplicaStatus = status.Replica
)
