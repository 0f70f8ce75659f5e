// Package node forwards a released import path to [github.com/rookery-im/rookery/node].
// New programs import that package, which also has the names added since.
package node

import "github.com/rookery-im/rookery/node"

// MaxShards is [node.MaxShards].
const MaxShards = node.MaxShards

// The node and its configuration.
type (
	Node            = node.Node
	Config          = node.Config
	Fault           = node.Fault
	ACMEConfig      = node.ACMEConfig
	BootstrapConfig = node.BootstrapConfig
	ClusterConfig   = node.ClusterConfig
	EventsConfig    = node.EventsConfig
	Issuer          = node.Issuer
	MediaConfig     = node.MediaConfig
	PushConfig      = node.PushConfig
	S3Config        = node.S3Config
	WebConfig       = node.WebConfig
	Webhook         = node.Webhook
)

// DefaultConfig calls [node.DefaultConfig].
func DefaultConfig() Config { return node.DefaultConfig() }

// Start calls [node.Start].
func Start(cfg Config) (*Node, error) { return node.Start(cfg) }
