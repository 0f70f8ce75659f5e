// Code generated from the Go API of release db1db47. DO NOT EDIT.

package compat

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/client/storetest"
)

const _ client.Privacy = client.Contacts
const _ client.Code = client.ErrAlreadyExists

var _ *error = &client.ErrClosed
var _ *error = &client.ErrDisplaced

const _ client.Code = client.ErrFailedPrecondition
const _ client.Code = client.ErrInternal
const _ client.Code = client.ErrInvalidArgument
const _ client.Code = client.ErrMailboxFull
const _ client.Code = client.ErrNotFound

var _ *error = &client.ErrOffline
var _ *error = &client.ErrOtherUser

const _ client.Code = client.ErrPayloadTooLarge
const _ client.Code = client.ErrPermissionDenied

var _ *error = &client.ErrProtocol
var _ *error = &client.ErrQueueFull

const _ client.Code = client.ErrRateLimited

var _ *error = &client.ErrReceiving
var _ *error = &client.ErrStore
var _ *error = &client.ErrStoreDamaged
var _ *error = &client.ErrStoreLocked

const _ client.Code = client.ErrUnauthenticated
const _ client.Code = client.ErrUnavailable

var _ *error = &client.ErrUnlinked

const _ client.Privacy = client.Everyone

var _ func(string) client.Conversation = client.InGroup

const _ client.Encoding = client.JSON
const _ client.Kind = client.KindAudio
const _ client.Kind = client.KindContact
const _ client.Kind = client.KindControl
const _ client.Kind = client.KindDocument
const _ client.Kind = client.KindEncrypted
const _ client.Kind = client.KindImage
const _ client.Kind = client.KindLocation
const _ client.Kind = client.KindStatus
const _ client.Kind = client.KindText
const _ client.Kind = client.KindVideo

var _ func() *client.MemoryStore = client.NewMemoryStore

const _ client.Privacy = client.Nobody

var _ func(context.Context, client.Config) (*client.Client, error) = client.Open
var _ func(string) (*client.FileStore, error) = client.OpenFileStore

const _ client.Encoding = client.Protobuf
const _ client.Push = client.PushDefault
const _ client.Push = client.PushNone
const _ client.Push = client.PushNormal
const _ client.Push = client.PushUrgent
const _ = client.ReasonDeviceUnlinked
const _ = client.ReasonDevicesMismatch
const _ = client.ReasonInviteRequired
const _ = client.ReasonOutcomeUnknown
const _ = client.ReasonRegistrationClosed
const _ = client.ReasonTokenExpired
const _ = client.ReasonTooManyDevices
const _ = client.ReasonWrongPassword

var _ func(context.Context, client.Config, string) error = client.Register

const _ client.State = client.StateConnecting
const _ client.State = client.StateOnline
const _ client.State = client.StateStopped
const _ client.State = client.StateWaiting

var _ func(string, string) client.Draft = client.Text
var _ func(string) client.Conversation = client.With
var _ func(*testing.T, func(t *testing.T) storetest.Opener) = storetest.Run

var _ = client.Client{}
var _ func(*client.Client, context.Context) error = (*client.Client).Ack
var _ func(*client.Client, context.Context, string) error = (*client.Client).Block
var _ func(*client.Client, context.Context, string, string) error = (*client.Client).ChangePassword
var _ func(*client.Client) error = (*client.Client).Close
var _ func(*client.Client, context.Context, string) error = (*client.Client).DeleteAccount
var _ func(*client.Client, context.Context) ([]client.DeviceInfo, error) = (*client.Client).Devices
var _ func(*client.Client, context.Context) (client.Event, error) = (*client.Client).Next
var _ func(*client.Client, context.Context, string) (client.Profile, error) = (*client.Client).Profile
var _ func(*client.Client, context.Context, client.Draft) (string, error) = (*client.Client).Queue
var _ func(*client.Client, context.Context, client.Conversation, uint64) error = (*client.Client).Read
var _ func(*client.Client, context.Context, func(context.Context, client.Event) error) error = (*client.Client).Receive
var _ func(*client.Client, context.Context, client.Draft) (client.Sent, error) = (*client.Client).Send
var _ func(*client.Client, context.Context, client.Conversation, []byte) error = (*client.Client).Signal
var _ func(*client.Client) client.Status = (*client.Client).Status
var _ func(*client.Client, context.Context, client.Conversation, bool) error = (*client.Client).Typing
var _ func(*client.Client, context.Context, string) error = (*client.Client).Unblock
var _ func(*client.Client, context.Context, uint32) error = (*client.Client).Unlink
var _ func(*client.Client) []client.Draft = (*client.Client).Unsent
var _ func(*client.Client, context.Context, client.ProfileChange) (client.Profile, error) = (*client.Client).UpdateProfile
var _ func(*client.Client) = (*client.Client).Wake
var _ func(*client.Client, context.Context, ...string) error = (*client.Client).Watch

var _ = client.Code(*new(string))
var _ func(client.Code) string = client.Code.Error

var _ = client.Config{}
var _ *string = &new(client.Config).URL
var _ *string = &new(client.Config).User
var _ *string = &new(client.Config).Password
var _ *string = &new(client.Config).DeviceName
var _ *string = &new(client.Config).Invite
var _ *func(context.Context) (string, error) = &new(client.Config).TokenSource
var _ *client.Store = &new(client.Config).Store
var _ *client.Encoding = &new(client.Config).Encoding
var _ **http.Client = &new(client.Config).HTTPClient
var _ **slog.Logger = &new(client.Config).Logger
var _ *string = &new(client.Config).ClientName
var _ *time.Duration = &new(client.Config).Heartbeat
var _ *int = &new(client.Config).QueueLimit
var _ *time.Duration = &new(client.Config).AckDelay
var _ *time.Duration = &new(client.Config).Backoff
var _ *time.Duration = &new(client.Config).MaxBackoff

var _ = client.Conversation{}
var _ *string = &new(client.Conversation).User
var _ *string = &new(client.Conversation).Group
var _ func(client.Conversation) string = client.Conversation.String

var _ = client.Delayed{}
var _ *string = &new(client.Delayed).ID
var _ *client.Conversation = &new(client.Delayed).To
var _ *error = &new(client.Delayed).Err
var _ *time.Time = &new(client.Delayed).RetryAt
var _ client.Event = new(client.Delayed)

var _ = client.Device{}
var _ *string = &new(client.Device).User
var _ *uint32 = &new(client.Device).Device
var _ func(client.Device) string = client.Device.String

var _ = client.DeviceInfo{}
var _ *uint32 = &new(client.DeviceInfo).Device
var _ *string = &new(client.DeviceInfo).Name
var _ *time.Time = &new(client.DeviceInfo).LinkedAt
var _ *bool = &new(client.DeviceInfo).Current

var _ = client.DevicePayload{}
var _ *client.Device = &new(client.DevicePayload).Device
var _ *[]byte = &new(client.DevicePayload).Payload
var _ func(client.DevicePayload) string = client.DevicePayload.String

var _ = client.DevicesChanged{}
var _ *uint64 = &new(client.DevicesChanged).Seq
var _ *[]client.DeviceInfo = &new(client.DevicesChanged).Linked
var _ *[]uint32 = &new(client.DevicesChanged).Unlinked
var _ client.Event = new(client.DevicesChanged)

var _ = client.Draft{}
var _ *string = &new(client.Draft).ID
var _ *client.Conversation = &new(client.Draft).To
var _ *client.Kind = &new(client.Draft).Kind
var _ *[]byte = &new(client.Draft).Payload
var _ *[]client.DevicePayload = &new(client.Draft).Payloads
var _ *string = &new(client.Draft).ReplyTo
var _ *time.Duration = &new(client.Draft).TTL
var _ *client.Push = &new(client.Draft).Push

var _ = client.Drained{}
var _ *uint64 = &new(client.Drained).Seq
var _ client.Event = new(client.Drained)

var _ = client.Encoding(*new(uint8))

var _ = client.Error{}
var _ *client.Code = &new(client.Error).Code
var _ *string = &new(client.Error).Reason
var _ *string = &new(client.Error).Message
var _ *bool = &new(client.Error).Retryable
var _ *time.Duration = &new(client.Error).RetryAfter
var _ *[]client.Device = &new(client.Error).Missing
var _ *[]client.Device = &new(client.Error).Extra
var _ func(*client.Error) string = (*client.Error).Error
var _ func(*client.Error) error = (*client.Error).Unwrap

var _ client.Event

var _ = client.FileStore{}
var _ func(*client.FileStore, context.Context, []client.Record) error = (*client.FileStore).Apply
var _ func(*client.FileStore) error = (*client.FileStore).Close
var _ func(*client.FileStore, context.Context) ([]client.Record, error) = (*client.FileStore).Load
var _ func(*client.FileStore, context.Context) error = (*client.FileStore).Sync

var _ = client.Kind(*new(uint8))

var _ = client.Limits{}
var _ *int = &new(client.Limits).Payload
var _ *int = &new(client.Limits).DevicePayloads
var _ *int = &new(client.Limits).Signal
var _ *int = &new(client.Limits).InFlightPerConversation
var _ *int = &new(client.Limits).InFlight
var _ *int = &new(client.Limits).Watched

var _ = client.MemoryStore{}
var _ func(*client.MemoryStore, context.Context, []client.Record) error = (*client.MemoryStore).Apply
var _ func(*client.MemoryStore) error = (*client.MemoryStore).Close
var _ func(*client.MemoryStore, context.Context) ([]client.Record, error) = (*client.MemoryStore).Load
var _ func(*client.MemoryStore, context.Context) error = (*client.MemoryStore).Sync

var _ = client.Message{}
var _ *uint64 = &new(client.Message).Seq
var _ *string = &new(client.Message).ID
var _ *client.Device = &new(client.Message).From
var _ *client.Conversation = &new(client.Message).Conversation
var _ *uint64 = &new(client.Message).Order
var _ *client.Time = &new(client.Message).Time
var _ *client.Kind = &new(client.Message).Kind
var _ *string = &new(client.Message).ReplyTo
var _ *[]byte = &new(client.Message).Payload
var _ client.Event = new(client.Message)

var _ = client.OrderRange{}
var _ *uint64 = &new(client.OrderRange).First
var _ *uint64 = &new(client.OrderRange).Last

var _ = client.Presence{}
var _ *string = &new(client.Presence).User
var _ *bool = &new(client.Presence).Online
var _ *time.Time = &new(client.Presence).LastSeen
var _ client.Event = new(client.Presence)

var _ = client.Privacy(*new(string))

var _ = client.Profile{}
var _ *string = &new(client.Profile).User
var _ *string = &new(client.Profile).Name
var _ *string = &new(client.Profile).Picture
var _ *string = &new(client.Profile).About
var _ *bool = &new(client.Profile).Online
var _ *time.Time = &new(client.Profile).LastSeen
var _ *client.Privacy = &new(client.Profile).LastSeenFor

var _ = client.ProfileChange{}
var _ **string = &new(client.ProfileChange).Name
var _ **string = &new(client.ProfileChange).Picture
var _ **string = &new(client.ProfileChange).About
var _ **client.Privacy = &new(client.ProfileChange).LastSeenFor

var _ = client.Push(*new(uint8))

var _ = client.Receipt{}
var _ *uint64 = &new(client.Receipt).Seq
var _ *client.Conversation = &new(client.Receipt).Conversation
var _ *string = &new(client.Receipt).By
var _ *uint64 = &new(client.Receipt).DeliveredUpTo
var _ *uint64 = &new(client.Receipt).ReadUpTo
var _ *[]client.OrderRange = &new(client.Receipt).Undelivered
var _ client.Event = new(client.Receipt)

var _ = client.Record{}
var _ *string = &new(client.Record).Key
var _ *[]byte = &new(client.Record).Value

var _ = client.Refused{}
var _ *string = &new(client.Refused).What
var _ *error = &new(client.Refused).Err
var _ client.Event = new(client.Refused)

var _ = client.Sent{}
var _ *string = &new(client.Sent).ID
var _ *client.Conversation = &new(client.Sent).To
var _ *uint64 = &new(client.Sent).Order
var _ *client.Time = &new(client.Sent).Time
var _ *bool = &new(client.Sent).Duplicate

var _ = client.Settled{}
var _ *string = &new(client.Settled).ID
var _ *client.Conversation = &new(client.Settled).To
var _ *client.Sent = &new(client.Settled).Sent
var _ *error = &new(client.Settled).Err
var _ client.Event = new(client.Settled)

var _ = client.Signal{}
var _ *client.Device = &new(client.Signal).From
var _ *[]byte = &new(client.Signal).Bytes
var _ client.Event = new(client.Signal)

var _ = client.State(*new(uint8))
var _ func(client.State) string = client.State.String

var _ = client.StateChanged{}
var _ *client.Status = &new(client.StateChanged).Status
var _ client.Event = new(client.StateChanged)

var _ = client.Status{}
var _ *client.State = &new(client.Status).State
var _ *error = &new(client.Status).Err
var _ *time.Time = &new(client.Status).RetryAt
var _ *client.Device = &new(client.Status).Self
var _ *string = &new(client.Status).Node
var _ *int = &new(client.Status).Unsent
var _ *client.Limits = &new(client.Status).Limits

var _ client.Store = interface {
	Apply(context.Context, []client.Record) error
	Close() error
	Load(context.Context) ([]client.Record, error)
	Sync(context.Context) error
}(nil)
var _ func(client.Store, context.Context, []client.Record) error = client.Store.Apply
var _ func(client.Store) error = client.Store.Close
var _ func(client.Store, context.Context) ([]client.Record, error) = client.Store.Load
var _ func(client.Store, context.Context) error = client.Store.Sync

var _ = client.Time(*new(uint64))
var _ func(client.Time) time.Time = client.Time.Wall

var _ = client.Typing{}
var _ *client.Device = &new(client.Typing).From
var _ *client.Conversation = &new(client.Typing).Conversation
var _ *bool = &new(client.Typing).On
var _ client.Event = new(client.Typing)

var _ = storetest.Opener(*new(func() (client.Store, error)))
