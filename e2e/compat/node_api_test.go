// Code generated from the Go API of release db1db47. DO NOT EDIT.

package compat

import (
	"log/slog"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/cmd/rookery/node"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/auth/hasher"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/session"
)

var _ func(node.Config) (*node.Node, error) = node.Start
var _ func() node.Config = node.DefaultConfig

var _ = node.Config{}
var _ *string = &new(node.Config).Data
var _ *string = &new(node.Config).Listen
var _ *string = &new(node.Config).Admin
var _ *string = &new(node.Config).TLSCert
var _ *string = &new(node.Config).TLSKey
var _ *string = &new(node.Config).PublicURL
var _ *[]string = &new(node.Config).Origins
var _ *func() = &new(node.Config).OnLoop
var _ *int = &new(node.Config).Connections
var _ *conns.Config = &new(node.Config).Conns
var _ *time.Duration = &new(node.Config).HelloTimeout
var _ *bool = &new(node.Config).Echo
var _ *string = &new(node.Config).Registration
var _ *node.Webhook = &new(node.Config).Webhook
var _ *node.Issuer = &new(node.Config).Issuer
var _ *node.Place = &new(node.Config).Place
var _ *uint32 = &new(node.Config).Shards
var _ *time.Duration = &new(node.Config).TokenLife
var _ *time.Duration = &new(node.Config).TimeToLive
var _ *time.Duration = &new(node.Config).DrainTimeout
var _ *time.Duration = &new(node.Config).CheckpointEvery
var _ *int = &new(node.Config).CheckpointBytes
var _ *int = &new(node.Config).CheckpointLog
var _ *int64 = &new(node.Config).DiskReserve
var _ *int = &new(node.Config).MailboxEntries
var _ *int = &new(node.Config).MailboxBytes
var _ *time.Duration = &new(node.Config).IdleActor
var _ *time.Duration = &new(node.Config).InviteLife
var _ *int = &new(node.Config).PasswordWorkers
var _ *auth.Hasher = &new(node.Config).Hasher
var _ *session.Rate = &new(node.Config).Requests
var _ *int = &new(node.Config).ConcurrentRequests
var _ *int = &new(node.Config).Polls
var _ *int = &new(node.Config).Streams
var _ *int = &new(node.Config).StreamsPerAddress
var _ *session.Rate = &new(node.Config).Login
var _ *session.Config = &new(node.Config).Session
var _ *bool = &new(node.Config).StandIns
var _ *string = &new(node.Config).Version
var _ **slog.Logger = &new(node.Config).Log
var _ func(node.Config) error = node.Config.Look
var _ func(node.Config) error = node.Config.Validate

var _ = node.Fault{}
var _ *[]string = &new(node.Fault).Settings
var _ *string = &new(node.Fault).Problem
var _ func(*node.Fault) string = (*node.Fault).Error

var _ = node.Issuer{}
var _ *string = &new(node.Issuer).Name
var _ *string = &new(node.Issuer).Audience
var _ *string = &new(node.Issuer).Keys
var _ *string = &new(node.Issuer).UserClaim
var _ *string = &new(node.Issuer).DeviceClaim
var _ *time.Duration = &new(node.Issuer).KeysMaxStale

var _ = node.Node{}
var _ func(*node.Node) string = (*node.Node).Addr
var _ func(*node.Node) string = (*node.Node).AdminAddr
var _ func(*node.Node) <-chan struct{} = (*node.Node).Done
var _ func(*node.Node) error = (*node.Node).Drain
var _ func(*node.Node) error = (*node.Node).Err
var _ func(*node.Node, string) (session.Identity, error) = (*node.Node).Identify
var _ func(*node.Node) error = (*node.Node).Ready
var _ func(*node.Node) <-chan struct{} = (*node.Node).Removed
var _ func(*node.Node) bool = (*node.Node).TLS

var _ = node.Place{}
var _ *string = &new(node.Place).Gossip
var _ *string = &new(node.Place).Peer
var _ *string = &new(node.Place).Advertise
var _ *[]string = &new(node.Place).Join
var _ *[]string = &new(node.Place).Roles
var _ *string = &new(node.Place).Zone
var _ *string = &new(node.Place).Key
var _ *string = &new(node.Place).Cert
var _ *string = &new(node.Place).CertKey
var _ *string = &new(node.Place).CA
var _ *time.Duration = &new(node.Place).ReplaceAfter

var _ = node.Webhook{}
var _ *string = &new(node.Webhook).URL
var _ *string = &new(node.Webhook).SecretFile

var _ auth.Hasher = interface {
	Try(hasher.Job) (hasher.Result, bool)
}(nil)
var _ func(auth.Hasher, hasher.Job) (hasher.Result, bool) = auth.Hasher.Try

var _ = hasher.Job{}
var _ *[]byte = &new(hasher.Job).Password
var _ *[]byte = &new(hasher.Job).Salt
var _ *uint32 = &new(hasher.Job).Memory
var _ *uint32 = &new(hasher.Job).Time
var _ *uint8 = &new(hasher.Job).Threads
var _ *uint32 = &new(hasher.Job).Length
var _ func(hasher.Job) []byte = hasher.Job.Hash

var _ = hasher.Result{}
var _ *[]byte = &new(hasher.Result).Hash
var _ *time.Duration = &new(hasher.Result).Took

var _ = conns.Config{}
var _ *bool = &new(conns.Config).Echo
var _ *bool = &new(conns.Config).Portable
var _ *[]netip.Prefix = &new(conns.Config).Proxies
var _ *int = &new(conns.Config).Message
var _ *int = &new(conns.Config).Greeting
var _ *int = &new(conns.Config).EchoMessage
var _ *time.Duration = &new(conns.Config).Partial
var _ *time.Duration = &new(conns.Config).Heartbeat
var _ *time.Duration = &new(conns.Config).Handshake
var _ *int = &new(conns.Config).PendingLow
var _ *int = &new(conns.Config).PendingHigh
var _ *int = &new(conns.Config).PendingMax
var _ *int = &new(conns.Config).Unfinished
var _ *int = &new(conns.Config).Unread
var _ *time.Duration = &new(conns.Config).Slow
var _ *time.Duration = &new(conns.Config).Linger
var _ *int = &new(conns.Config).Conns
var _ *int = &new(conns.Config).Unauthenticated
var _ *int = &new(conns.Config).Handshakes
var _ *int = &new(conns.Config).Fruitless
var _ *int = &new(conns.Config).Newcomers
var _ *int = &new(conns.Config).Inbox
var _ *time.Duration = &new(conns.Config).Sweep
var _ *poll.Config = &new(conns.Config).Poll
var _ *func() time.Time = &new(conns.Config).Clock
var _ **slog.Logger = &new(conns.Config).Log
var _ **conns.Metrics = &new(conns.Config).Metrics
var _ func(conns.Config) error = conns.Config.Validate

var _ = conns.Metrics{}

var _ = poll.Config{}
var _ *int = &new(poll.Config).ReadBuffer
var _ *int = &new(poll.Config).Events
var _ *int = &new(poll.Config).KeepBytes
var _ *int = &new(poll.Config).Helped
var _ *func() = &new(poll.Config).OnHelper
var _ *int = &new(poll.Config).RoundBytes
var _ *time.Duration = &new(poll.Config).Round
var _ *func() time.Time = &new(poll.Config).Clock
var _ func(poll.Config) error = poll.Config.Validate

var _ = session.Config{}
var _ *string = &new(session.Config).Node
var _ *session.Limits = &new(session.Config).Limits
var _ *time.Duration = &new(session.Config).Heartbeat
var _ *time.Duration = &new(session.Config).HeartbeatMin
var _ *time.Duration = &new(session.Config).HeartbeatMax
var _ *time.Duration = &new(session.Config).Answer
var _ *int = &new(session.Config).HighWater
var _ func(session.Config, string) session.Config = session.Config.Named
var _ func(session.Config) error = session.Config.Validate

var _ = session.Identity{}
var _ *string = &new(session.Identity).User
var _ *uint32 = &new(session.Identity).Device
var _ *time.Time = &new(session.Identity).Expires

var _ = session.Limits{}
var _ *int = &new(session.Limits).InFlightPerConversation
var _ *int = &new(session.Limits).InFlight
var _ *session.Rate = &new(session.Limits).Sends
var _ *session.Rate = &new(session.Limits).Typing
var _ *session.Rate = &new(session.Limits).Watch
var _ *session.Rate = &new(session.Limits).Signals
var _ *session.Rate = &new(session.Limits).Frames
var _ *session.Rate = &new(session.Limits).Hellos

var _ = session.Rate{}
var _ *float64 = &new(session.Rate).PerSecond
var _ *int = &new(session.Rate).Burst
