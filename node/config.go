package node

import (
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/moderation/rules"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/outbound/webhooks"
	"github.com/rookery-im/rookery/transport/admin"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/auth/hasher"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/session"
)

// This file names the types that Config and Node have from other packages, so that a program imports only package node.

// Config configures a node. Start from DefaultConfig, and set Data, Listen and Admin. [settings.Node] describes its fields.
type Config = settings.Node

// DefaultConfig returns the defaults.
func DefaultConfig() Config { return settings.DefaultConfig().Node }

// The types of Config's fields.
type (
	ACMEConfig      = settings.ACMEConfig
	AdminLock       = settings.AdminLock
	BackupConfig    = settings.BackupConfig
	BootstrapConfig = settings.BootstrapConfig
	ClusterConfig   = settings.ClusterConfig
	EventsConfig    = settings.EventsConfig
	Issuer          = settings.Issuer
	MediaConfig     = settings.MediaConfig
	PushConfig      = settings.PushConfig
	S3Config        = settings.S3Config
	SettingTable    = settings.SettingTable
	WebConfig       = settings.WebConfig
	Webhook         = settings.Webhook
)

// Fault is an error in the configuration. It names the settings involved.
type Fault = settings.Fault

// The highest values of Config.Shards, BackupConfig.Keep and Config.History.
const (
	MaxShards      = settings.MaxShards
	MaxBackupKeep  = settings.MaxBackupKeep
	HistoryForever = settings.HistoryForever
)

// Rate is a rate limit, as a token bucket.
type Rate = session.Rate

// SessionConfig is the type of Config.Session: heartbeats, and the limits of one device.
type SessionConfig = session.Config

// SessionLimits is the type of SessionConfig.Limits.
type SessionLimits = session.Limits

// ConnsConfig is the type of Config.Conns: trusted proxies, and the limits per connection and address.
type ConnsConfig = conns.Config

// PollConfig is the type of ConnsConfig.Poll: how much an event loop reads at once.
type PollConfig = poll.Config

// RulesConfig restricts what users may do. Its field Cannot takes the values of the setting users-cannot.
type RulesConfig = rules.Config

// BeforeSendConfig configures the hook that judges messages.
type BeforeSendConfig = webhooks.BeforeSendConfig

// Hasher hashes passwords outside the node's process.
type Hasher = auth.Hasher

// HashJob is a password that a Hasher is asked to hash.
type HashJob = hasher.Job

// HashResult is a Hasher's response.
type HashResult = hasher.Result

// Identity is the device that a token authenticates.
type Identity = session.Identity

// Setting is a setting's value on one node, as a SettingTable lists it.
type Setting = admin.Setting

// The values of ClusterConfig.Roles.
const (
	RoleData    = control.RoleData    // the node stores shards
	RoleGateway = control.RoleGateway // the node serves clients
)
