// Code generated from the Go API of release db1db47. DO NOT EDIT.

package compat

import (
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

var _ *protoreflect.FileDescriptor = &clientpb.File_rookery_client_v1_client_proto

const _ clientpb.Kind = clientpb.Kind_AUDIO
const _ clientpb.Kind = clientpb.Kind_CONTACT
const _ clientpb.Kind = clientpb.Kind_CONTROL
const _ clientpb.Kind = clientpb.Kind_DOCUMENT
const _ clientpb.Kind = clientpb.Kind_ENCRYPTED
const _ clientpb.Kind = clientpb.Kind_IMAGE
const _ clientpb.Kind = clientpb.Kind_KIND_UNSPECIFIED
const _ clientpb.Kind = clientpb.Kind_LOCATION
const _ clientpb.Kind = clientpb.Kind_STATUS
const _ clientpb.Kind = clientpb.Kind_TEXT
const _ clientpb.Kind = clientpb.Kind_VIDEO

var _ *map[int32]string = &clientpb.Kind_name
var _ *map[string]int32 = &clientpb.Kind_value

const _ clientpb.Send_Push = clientpb.Send_NONE
const _ clientpb.Send_Push = clientpb.Send_NORMAL
const _ clientpb.Send_Push = clientpb.Send_PUSH_UNSPECIFIED

var _ *map[int32]string = &clientpb.Send_Push_name
var _ *map[string]int32 = &clientpb.Send_Push_value

const _ clientpb.Send_Push = clientpb.Send_URGENT

var _ = clientpb.Ack{}
var _ *uint64 = &new(clientpb.Ack).Seq
var _ func(*clientpb.Ack) ([]byte, []int) = (*clientpb.Ack).Descriptor
var _ func(*clientpb.Ack) uint64 = (*clientpb.Ack).GetSeq
var _ func(*clientpb.Ack) = (*clientpb.Ack).ProtoMessage
var _ func(*clientpb.Ack) protoreflect.Message = (*clientpb.Ack).ProtoReflect
var _ func(*clientpb.Ack) = (*clientpb.Ack).Reset
var _ func(*clientpb.Ack) string = (*clientpb.Ack).String

var _ = clientpb.ClientFrame{}
var _ *uint32 = &new(clientpb.ClientFrame).Ref
var _ = new(clientpb.ClientFrame).Body
var _ func(*clientpb.ClientFrame) ([]byte, []int) = (*clientpb.ClientFrame).Descriptor
var _ func(*clientpb.ClientFrame) *clientpb.Ack = (*clientpb.ClientFrame).GetAck
var _ func(*clientpb.ClientFrame) *clientpb.Hello = (*clientpb.ClientFrame).GetHello
var _ func(*clientpb.ClientFrame) *clientpb.Ping = (*clientpb.ClientFrame).GetPing
var _ func(*clientpb.ClientFrame) *clientpb.Read = (*clientpb.ClientFrame).GetRead
var _ func(*clientpb.ClientFrame) uint32 = (*clientpb.ClientFrame).GetRef
var _ func(*clientpb.ClientFrame) *clientpb.Send = (*clientpb.ClientFrame).GetSend
var _ func(*clientpb.ClientFrame) *clientpb.SignalTo = (*clientpb.ClientFrame).GetSignalTo
var _ func(*clientpb.ClientFrame) *clientpb.Typing = (*clientpb.ClientFrame).GetTyping
var _ func(*clientpb.ClientFrame) *clientpb.Watch = (*clientpb.ClientFrame).GetWatch
var _ func(*clientpb.ClientFrame) = (*clientpb.ClientFrame).ProtoMessage
var _ func(*clientpb.ClientFrame) protoreflect.Message = (*clientpb.ClientFrame).ProtoReflect
var _ func(*clientpb.ClientFrame) = (*clientpb.ClientFrame).Reset
var _ func(*clientpb.ClientFrame) string = (*clientpb.ClientFrame).String

var _ = clientpb.ClientFrame_Ack{}
var _ **clientpb.Ack = &new(clientpb.ClientFrame_Ack).Ack

var _ = clientpb.ClientFrame_Hello{}
var _ **clientpb.Hello = &new(clientpb.ClientFrame_Hello).Hello

var _ = clientpb.ClientFrame_Ping{}
var _ **clientpb.Ping = &new(clientpb.ClientFrame_Ping).Ping

var _ = clientpb.ClientFrame_Read{}
var _ **clientpb.Read = &new(clientpb.ClientFrame_Read).Read

var _ = clientpb.ClientFrame_Send{}
var _ **clientpb.Send = &new(clientpb.ClientFrame_Send).Send

var _ = clientpb.ClientFrame_SignalTo{}
var _ **clientpb.SignalTo = &new(clientpb.ClientFrame_SignalTo).SignalTo

var _ = clientpb.ClientFrame_Typing{}
var _ **clientpb.Typing = &new(clientpb.ClientFrame_Typing).Typing

var _ = clientpb.ClientFrame_Watch{}
var _ **clientpb.Watch = &new(clientpb.ClientFrame_Watch).Watch

var _ = clientpb.Conversation{}
var _ = new(clientpb.Conversation).Peer
var _ func(*clientpb.Conversation) ([]byte, []int) = (*clientpb.Conversation).Descriptor
var _ func(*clientpb.Conversation) string = (*clientpb.Conversation).GetGroup
var _ func(*clientpb.Conversation) string = (*clientpb.Conversation).GetUser
var _ func(*clientpb.Conversation) = (*clientpb.Conversation).ProtoMessage
var _ func(*clientpb.Conversation) protoreflect.Message = (*clientpb.Conversation).ProtoReflect
var _ func(*clientpb.Conversation) = (*clientpb.Conversation).Reset
var _ func(*clientpb.Conversation) string = (*clientpb.Conversation).String

var _ = clientpb.Conversation_Group{}
var _ *string = &new(clientpb.Conversation_Group).Group

var _ = clientpb.Conversation_User{}
var _ *string = &new(clientpb.Conversation_User).User

var _ = clientpb.Deliver{}
var _ *uint64 = &new(clientpb.Deliver).Seq
var _ *string = &new(clientpb.Deliver).Id
var _ **clientpb.Device = &new(clientpb.Deliver).From
var _ **clientpb.Conversation = &new(clientpb.Deliver).Conversation
var _ *uint64 = &new(clientpb.Deliver).Order
var _ *uint64 = &new(clientpb.Deliver).Time
var _ *clientpb.Kind = &new(clientpb.Deliver).Kind
var _ *string = &new(clientpb.Deliver).ReplyTo
var _ *[]byte = &new(clientpb.Deliver).Payload
var _ func(*clientpb.Deliver) ([]byte, []int) = (*clientpb.Deliver).Descriptor
var _ func(*clientpb.Deliver) *clientpb.Conversation = (*clientpb.Deliver).GetConversation
var _ func(*clientpb.Deliver) *clientpb.Device = (*clientpb.Deliver).GetFrom
var _ func(*clientpb.Deliver) string = (*clientpb.Deliver).GetId
var _ func(*clientpb.Deliver) clientpb.Kind = (*clientpb.Deliver).GetKind
var _ func(*clientpb.Deliver) uint64 = (*clientpb.Deliver).GetOrder
var _ func(*clientpb.Deliver) []byte = (*clientpb.Deliver).GetPayload
var _ func(*clientpb.Deliver) string = (*clientpb.Deliver).GetReplyTo
var _ func(*clientpb.Deliver) uint64 = (*clientpb.Deliver).GetSeq
var _ func(*clientpb.Deliver) uint64 = (*clientpb.Deliver).GetTime
var _ func(*clientpb.Deliver) = (*clientpb.Deliver).ProtoMessage
var _ func(*clientpb.Deliver) protoreflect.Message = (*clientpb.Deliver).ProtoReflect
var _ func(*clientpb.Deliver) = (*clientpb.Deliver).Reset
var _ func(*clientpb.Deliver) string = (*clientpb.Deliver).String

var _ = clientpb.Device{}
var _ *string = &new(clientpb.Device).User
var _ *uint32 = &new(clientpb.Device).Device
var _ func(*clientpb.Device) ([]byte, []int) = (*clientpb.Device).Descriptor
var _ func(*clientpb.Device) uint32 = (*clientpb.Device).GetDevice
var _ func(*clientpb.Device) string = (*clientpb.Device).GetUser
var _ func(*clientpb.Device) = (*clientpb.Device).ProtoMessage
var _ func(*clientpb.Device) protoreflect.Message = (*clientpb.Device).ProtoReflect
var _ func(*clientpb.Device) = (*clientpb.Device).Reset
var _ func(*clientpb.Device) string = (*clientpb.Device).String

var _ = clientpb.DeviceEvent{}
var _ *uint64 = &new(clientpb.DeviceEvent).Seq
var _ *[]*clientpb.DeviceInfo = &new(clientpb.DeviceEvent).Linked
var _ *[]uint32 = &new(clientpb.DeviceEvent).Unlinked
var _ func(*clientpb.DeviceEvent) ([]byte, []int) = (*clientpb.DeviceEvent).Descriptor
var _ func(*clientpb.DeviceEvent) []*clientpb.DeviceInfo = (*clientpb.DeviceEvent).GetLinked
var _ func(*clientpb.DeviceEvent) uint64 = (*clientpb.DeviceEvent).GetSeq
var _ func(*clientpb.DeviceEvent) []uint32 = (*clientpb.DeviceEvent).GetUnlinked
var _ func(*clientpb.DeviceEvent) = (*clientpb.DeviceEvent).ProtoMessage
var _ func(*clientpb.DeviceEvent) protoreflect.Message = (*clientpb.DeviceEvent).ProtoReflect
var _ func(*clientpb.DeviceEvent) = (*clientpb.DeviceEvent).Reset
var _ func(*clientpb.DeviceEvent) string = (*clientpb.DeviceEvent).String

var _ = clientpb.DeviceInfo{}
var _ *uint32 = &new(clientpb.DeviceInfo).Device
var _ *string = &new(clientpb.DeviceInfo).Name
var _ **timestamppb.Timestamp = &new(clientpb.DeviceInfo).LinkedAt
var _ func(*clientpb.DeviceInfo) ([]byte, []int) = (*clientpb.DeviceInfo).Descriptor
var _ func(*clientpb.DeviceInfo) uint32 = (*clientpb.DeviceInfo).GetDevice
var _ func(*clientpb.DeviceInfo) *timestamppb.Timestamp = (*clientpb.DeviceInfo).GetLinkedAt
var _ func(*clientpb.DeviceInfo) string = (*clientpb.DeviceInfo).GetName
var _ func(*clientpb.DeviceInfo) = (*clientpb.DeviceInfo).ProtoMessage
var _ func(*clientpb.DeviceInfo) protoreflect.Message = (*clientpb.DeviceInfo).ProtoReflect
var _ func(*clientpb.DeviceInfo) = (*clientpb.DeviceInfo).Reset
var _ func(*clientpb.DeviceInfo) string = (*clientpb.DeviceInfo).String

var _ = clientpb.DevicePayload{}
var _ *string = &new(clientpb.DevicePayload).User
var _ *uint32 = &new(clientpb.DevicePayload).Device
var _ *[]byte = &new(clientpb.DevicePayload).Payload
var _ func(*clientpb.DevicePayload) ([]byte, []int) = (*clientpb.DevicePayload).Descriptor
var _ func(*clientpb.DevicePayload) uint32 = (*clientpb.DevicePayload).GetDevice
var _ func(*clientpb.DevicePayload) []byte = (*clientpb.DevicePayload).GetPayload
var _ func(*clientpb.DevicePayload) string = (*clientpb.DevicePayload).GetUser
var _ func(*clientpb.DevicePayload) = (*clientpb.DevicePayload).ProtoMessage
var _ func(*clientpb.DevicePayload) protoreflect.Message = (*clientpb.DevicePayload).ProtoReflect
var _ func(*clientpb.DevicePayload) = (*clientpb.DevicePayload).Reset
var _ func(*clientpb.DevicePayload) string = (*clientpb.DevicePayload).String

var _ = clientpb.Drained{}
var _ *uint64 = &new(clientpb.Drained).Seq
var _ func(*clientpb.Drained) ([]byte, []int) = (*clientpb.Drained).Descriptor
var _ func(*clientpb.Drained) uint64 = (*clientpb.Drained).GetSeq
var _ func(*clientpb.Drained) = (*clientpb.Drained).ProtoMessage
var _ func(*clientpb.Drained) protoreflect.Message = (*clientpb.Drained).ProtoReflect
var _ func(*clientpb.Drained) = (*clientpb.Drained).Reset
var _ func(*clientpb.Drained) string = (*clientpb.Drained).String

var _ = clientpb.Error{}
var _ *string = &new(clientpb.Error).Id
var _ *string = &new(clientpb.Error).Code
var _ *string = &new(clientpb.Error).Reason
var _ *string = &new(clientpb.Error).Message
var _ **bool = &new(clientpb.Error).Retryable
var _ *uint32 = &new(clientpb.Error).RetryAfterMs
var _ *[]*clientpb.Device = &new(clientpb.Error).Missing
var _ *[]*clientpb.Device = &new(clientpb.Error).Extra
var _ func(*clientpb.Error) ([]byte, []int) = (*clientpb.Error).Descriptor
var _ func(*clientpb.Error) string = (*clientpb.Error).GetCode
var _ func(*clientpb.Error) []*clientpb.Device = (*clientpb.Error).GetExtra
var _ func(*clientpb.Error) string = (*clientpb.Error).GetId
var _ func(*clientpb.Error) string = (*clientpb.Error).GetMessage
var _ func(*clientpb.Error) []*clientpb.Device = (*clientpb.Error).GetMissing
var _ func(*clientpb.Error) string = (*clientpb.Error).GetReason
var _ func(*clientpb.Error) uint32 = (*clientpb.Error).GetRetryAfterMs
var _ func(*clientpb.Error) bool = (*clientpb.Error).GetRetryable
var _ func(*clientpb.Error) = (*clientpb.Error).ProtoMessage
var _ func(*clientpb.Error) protoreflect.Message = (*clientpb.Error).ProtoReflect
var _ func(*clientpb.Error) = (*clientpb.Error).Reset
var _ func(*clientpb.Error) string = (*clientpb.Error).String

var _ = clientpb.GoAway{}
var _ *string = &new(clientpb.GoAway).Reason
var _ *uint32 = &new(clientpb.GoAway).ReconnectAfterMs
var _ *[]string = &new(clientpb.GoAway).Alternates
var _ func(*clientpb.GoAway) ([]byte, []int) = (*clientpb.GoAway).Descriptor
var _ func(*clientpb.GoAway) []string = (*clientpb.GoAway).GetAlternates
var _ func(*clientpb.GoAway) string = (*clientpb.GoAway).GetReason
var _ func(*clientpb.GoAway) uint32 = (*clientpb.GoAway).GetReconnectAfterMs
var _ func(*clientpb.GoAway) = (*clientpb.GoAway).ProtoMessage
var _ func(*clientpb.GoAway) protoreflect.Message = (*clientpb.GoAway).ProtoReflect
var _ func(*clientpb.GoAway) = (*clientpb.GoAway).Reset
var _ func(*clientpb.GoAway) string = (*clientpb.GoAway).String

var _ = clientpb.Hello{}
var _ *string = &new(clientpb.Hello).Token
var _ *string = &new(clientpb.Hello).Client
var _ **durationpb.Duration = &new(clientpb.Hello).Heartbeat
var _ *uint64 = &new(clientpb.Hello).Acked
var _ func(*clientpb.Hello) ([]byte, []int) = (*clientpb.Hello).Descriptor
var _ func(*clientpb.Hello) uint64 = (*clientpb.Hello).GetAcked
var _ func(*clientpb.Hello) string = (*clientpb.Hello).GetClient
var _ func(*clientpb.Hello) *durationpb.Duration = (*clientpb.Hello).GetHeartbeat
var _ func(*clientpb.Hello) string = (*clientpb.Hello).GetToken
var _ func(*clientpb.Hello) = (*clientpb.Hello).ProtoMessage
var _ func(*clientpb.Hello) protoreflect.Message = (*clientpb.Hello).ProtoReflect
var _ func(*clientpb.Hello) = (*clientpb.Hello).Reset
var _ func(*clientpb.Hello) string = (*clientpb.Hello).String

var _ = clientpb.Kind(*new(int32))
var _ func(clientpb.Kind) protoreflect.EnumDescriptor = clientpb.Kind.Descriptor
var _ func(clientpb.Kind) *clientpb.Kind = clientpb.Kind.Enum
var _ func(clientpb.Kind) ([]byte, []int) = clientpb.Kind.EnumDescriptor
var _ func(clientpb.Kind) protoreflect.EnumNumber = clientpb.Kind.Number
var _ func(clientpb.Kind) string = clientpb.Kind.String
var _ func(clientpb.Kind) protoreflect.EnumType = clientpb.Kind.Type

var _ = clientpb.Limits{}
var _ *uint32 = &new(clientpb.Limits).Payload
var _ *uint32 = &new(clientpb.Limits).DevicePayloads
var _ *uint32 = &new(clientpb.Limits).Message
var _ *uint32 = &new(clientpb.Limits).InFlightPerConversation
var _ *uint32 = &new(clientpb.Limits).InFlight
var _ *uint32 = &new(clientpb.Limits).Watched
var _ *uint32 = &new(clientpb.Limits).Signal
var _ **clientpb.Rate = &new(clientpb.Limits).Sends
var _ **clientpb.Rate = &new(clientpb.Limits).Typing
var _ **clientpb.Rate = &new(clientpb.Limits).Watch
var _ **clientpb.Rate = &new(clientpb.Limits).Signals
var _ **clientpb.Rate = &new(clientpb.Limits).Frames
var _ func(*clientpb.Limits) ([]byte, []int) = (*clientpb.Limits).Descriptor
var _ func(*clientpb.Limits) uint32 = (*clientpb.Limits).GetDevicePayloads
var _ func(*clientpb.Limits) *clientpb.Rate = (*clientpb.Limits).GetFrames
var _ func(*clientpb.Limits) uint32 = (*clientpb.Limits).GetInFlight
var _ func(*clientpb.Limits) uint32 = (*clientpb.Limits).GetInFlightPerConversation
var _ func(*clientpb.Limits) uint32 = (*clientpb.Limits).GetMessage
var _ func(*clientpb.Limits) uint32 = (*clientpb.Limits).GetPayload
var _ func(*clientpb.Limits) *clientpb.Rate = (*clientpb.Limits).GetSends
var _ func(*clientpb.Limits) uint32 = (*clientpb.Limits).GetSignal
var _ func(*clientpb.Limits) *clientpb.Rate = (*clientpb.Limits).GetSignals
var _ func(*clientpb.Limits) *clientpb.Rate = (*clientpb.Limits).GetTyping
var _ func(*clientpb.Limits) *clientpb.Rate = (*clientpb.Limits).GetWatch
var _ func(*clientpb.Limits) uint32 = (*clientpb.Limits).GetWatched
var _ func(*clientpb.Limits) = (*clientpb.Limits).ProtoMessage
var _ func(*clientpb.Limits) protoreflect.Message = (*clientpb.Limits).ProtoReflect
var _ func(*clientpb.Limits) = (*clientpb.Limits).Reset
var _ func(*clientpb.Limits) string = (*clientpb.Limits).String

var _ = clientpb.Ping{}
var _ func(*clientpb.Ping) ([]byte, []int) = (*clientpb.Ping).Descriptor
var _ func(*clientpb.Ping) = (*clientpb.Ping).ProtoMessage
var _ func(*clientpb.Ping) protoreflect.Message = (*clientpb.Ping).ProtoReflect
var _ func(*clientpb.Ping) = (*clientpb.Ping).Reset
var _ func(*clientpb.Ping) string = (*clientpb.Ping).String

var _ = clientpb.Pong{}
var _ func(*clientpb.Pong) ([]byte, []int) = (*clientpb.Pong).Descriptor
var _ func(*clientpb.Pong) = (*clientpb.Pong).ProtoMessage
var _ func(*clientpb.Pong) protoreflect.Message = (*clientpb.Pong).ProtoReflect
var _ func(*clientpb.Pong) = (*clientpb.Pong).Reset
var _ func(*clientpb.Pong) string = (*clientpb.Pong).String

var _ = clientpb.Presence{}
var _ *string = &new(clientpb.Presence).User
var _ *bool = &new(clientpb.Presence).Online
var _ **timestamppb.Timestamp = &new(clientpb.Presence).LastSeen
var _ func(*clientpb.Presence) ([]byte, []int) = (*clientpb.Presence).Descriptor
var _ func(*clientpb.Presence) *timestamppb.Timestamp = (*clientpb.Presence).GetLastSeen
var _ func(*clientpb.Presence) bool = (*clientpb.Presence).GetOnline
var _ func(*clientpb.Presence) string = (*clientpb.Presence).GetUser
var _ func(*clientpb.Presence) = (*clientpb.Presence).ProtoMessage
var _ func(*clientpb.Presence) protoreflect.Message = (*clientpb.Presence).ProtoReflect
var _ func(*clientpb.Presence) = (*clientpb.Presence).Reset
var _ func(*clientpb.Presence) string = (*clientpb.Presence).String

var _ = clientpb.Range{}
var _ *uint64 = &new(clientpb.Range).First
var _ *uint64 = &new(clientpb.Range).Last
var _ func(*clientpb.Range) ([]byte, []int) = (*clientpb.Range).Descriptor
var _ func(*clientpb.Range) uint64 = (*clientpb.Range).GetFirst
var _ func(*clientpb.Range) uint64 = (*clientpb.Range).GetLast
var _ func(*clientpb.Range) = (*clientpb.Range).ProtoMessage
var _ func(*clientpb.Range) protoreflect.Message = (*clientpb.Range).ProtoReflect
var _ func(*clientpb.Range) = (*clientpb.Range).Reset
var _ func(*clientpb.Range) string = (*clientpb.Range).String

var _ = clientpb.Rate{}
var _ *float64 = &new(clientpb.Rate).PerSecond
var _ *uint32 = &new(clientpb.Rate).Burst
var _ func(*clientpb.Rate) ([]byte, []int) = (*clientpb.Rate).Descriptor
var _ func(*clientpb.Rate) uint32 = (*clientpb.Rate).GetBurst
var _ func(*clientpb.Rate) float64 = (*clientpb.Rate).GetPerSecond
var _ func(*clientpb.Rate) = (*clientpb.Rate).ProtoMessage
var _ func(*clientpb.Rate) protoreflect.Message = (*clientpb.Rate).ProtoReflect
var _ func(*clientpb.Rate) = (*clientpb.Rate).Reset
var _ func(*clientpb.Rate) string = (*clientpb.Rate).String

var _ = clientpb.Read{}
var _ **clientpb.Conversation = &new(clientpb.Read).Conversation
var _ *uint64 = &new(clientpb.Read).Order
var _ func(*clientpb.Read) ([]byte, []int) = (*clientpb.Read).Descriptor
var _ func(*clientpb.Read) *clientpb.Conversation = (*clientpb.Read).GetConversation
var _ func(*clientpb.Read) uint64 = (*clientpb.Read).GetOrder
var _ func(*clientpb.Read) = (*clientpb.Read).ProtoMessage
var _ func(*clientpb.Read) protoreflect.Message = (*clientpb.Read).ProtoReflect
var _ func(*clientpb.Read) = (*clientpb.Read).Reset
var _ func(*clientpb.Read) string = (*clientpb.Read).String

var _ = clientpb.Receipt{}
var _ *uint64 = &new(clientpb.Receipt).Seq
var _ **clientpb.Conversation = &new(clientpb.Receipt).Conversation
var _ *string = &new(clientpb.Receipt).By
var _ *uint64 = &new(clientpb.Receipt).DeliveredUpTo
var _ *uint64 = &new(clientpb.Receipt).ReadUpTo
var _ *[]*clientpb.Range = &new(clientpb.Receipt).Undelivered
var _ func(*clientpb.Receipt) ([]byte, []int) = (*clientpb.Receipt).Descriptor
var _ func(*clientpb.Receipt) string = (*clientpb.Receipt).GetBy
var _ func(*clientpb.Receipt) *clientpb.Conversation = (*clientpb.Receipt).GetConversation
var _ func(*clientpb.Receipt) uint64 = (*clientpb.Receipt).GetDeliveredUpTo
var _ func(*clientpb.Receipt) uint64 = (*clientpb.Receipt).GetReadUpTo
var _ func(*clientpb.Receipt) uint64 = (*clientpb.Receipt).GetSeq
var _ func(*clientpb.Receipt) []*clientpb.Range = (*clientpb.Receipt).GetUndelivered
var _ func(*clientpb.Receipt) = (*clientpb.Receipt).ProtoMessage
var _ func(*clientpb.Receipt) protoreflect.Message = (*clientpb.Receipt).ProtoReflect
var _ func(*clientpb.Receipt) = (*clientpb.Receipt).Reset
var _ func(*clientpb.Receipt) string = (*clientpb.Receipt).String

var _ = clientpb.Send{}
var _ *string = &new(clientpb.Send).Id
var _ **clientpb.Conversation = &new(clientpb.Send).To
var _ *clientpb.Kind = &new(clientpb.Send).Kind
var _ *[]byte = &new(clientpb.Send).Payload
var _ *[]*clientpb.DevicePayload = &new(clientpb.Send).Payloads
var _ *string = &new(clientpb.Send).ReplyTo
var _ **durationpb.Duration = &new(clientpb.Send).Ttl
var _ *clientpb.Send_Push = &new(clientpb.Send).Push
var _ func(*clientpb.Send) ([]byte, []int) = (*clientpb.Send).Descriptor
var _ func(*clientpb.Send) string = (*clientpb.Send).GetId
var _ func(*clientpb.Send) clientpb.Kind = (*clientpb.Send).GetKind
var _ func(*clientpb.Send) []byte = (*clientpb.Send).GetPayload
var _ func(*clientpb.Send) []*clientpb.DevicePayload = (*clientpb.Send).GetPayloads
var _ func(*clientpb.Send) clientpb.Send_Push = (*clientpb.Send).GetPush
var _ func(*clientpb.Send) string = (*clientpb.Send).GetReplyTo
var _ func(*clientpb.Send) *clientpb.Conversation = (*clientpb.Send).GetTo
var _ func(*clientpb.Send) *durationpb.Duration = (*clientpb.Send).GetTtl
var _ func(*clientpb.Send) = (*clientpb.Send).ProtoMessage
var _ func(*clientpb.Send) protoreflect.Message = (*clientpb.Send).ProtoReflect
var _ func(*clientpb.Send) = (*clientpb.Send).Reset
var _ func(*clientpb.Send) string = (*clientpb.Send).String

var _ = clientpb.Send_Push(*new(int32))
var _ func(clientpb.Send_Push) protoreflect.EnumDescriptor = clientpb.Send_Push.Descriptor
var _ func(clientpb.Send_Push) *clientpb.Send_Push = clientpb.Send_Push.Enum
var _ func(clientpb.Send_Push) ([]byte, []int) = clientpb.Send_Push.EnumDescriptor
var _ func(clientpb.Send_Push) protoreflect.EnumNumber = clientpb.Send_Push.Number
var _ func(clientpb.Send_Push) string = clientpb.Send_Push.String
var _ func(clientpb.Send_Push) protoreflect.EnumType = clientpb.Send_Push.Type

var _ = clientpb.Sent{}
var _ *string = &new(clientpb.Sent).Id
var _ **clientpb.Conversation = &new(clientpb.Sent).Conversation
var _ *uint64 = &new(clientpb.Sent).Order
var _ *uint64 = &new(clientpb.Sent).Time
var _ *bool = &new(clientpb.Sent).Duplicate
var _ func(*clientpb.Sent) ([]byte, []int) = (*clientpb.Sent).Descriptor
var _ func(*clientpb.Sent) *clientpb.Conversation = (*clientpb.Sent).GetConversation
var _ func(*clientpb.Sent) bool = (*clientpb.Sent).GetDuplicate
var _ func(*clientpb.Sent) string = (*clientpb.Sent).GetId
var _ func(*clientpb.Sent) uint64 = (*clientpb.Sent).GetOrder
var _ func(*clientpb.Sent) uint64 = (*clientpb.Sent).GetTime
var _ func(*clientpb.Sent) = (*clientpb.Sent).ProtoMessage
var _ func(*clientpb.Sent) protoreflect.Message = (*clientpb.Sent).ProtoReflect
var _ func(*clientpb.Sent) = (*clientpb.Sent).Reset
var _ func(*clientpb.Sent) string = (*clientpb.Sent).String

var _ = clientpb.ServerFrame{}
var _ *uint32 = &new(clientpb.ServerFrame).Ref
var _ = new(clientpb.ServerFrame).Body
var _ func(*clientpb.ServerFrame) ([]byte, []int) = (*clientpb.ServerFrame).Descriptor
var _ func(*clientpb.ServerFrame) *clientpb.Deliver = (*clientpb.ServerFrame).GetDeliver
var _ func(*clientpb.ServerFrame) *clientpb.DeviceEvent = (*clientpb.ServerFrame).GetDeviceEvent
var _ func(*clientpb.ServerFrame) *clientpb.Drained = (*clientpb.ServerFrame).GetDrained
var _ func(*clientpb.ServerFrame) *clientpb.Error = (*clientpb.ServerFrame).GetError
var _ func(*clientpb.ServerFrame) *clientpb.GoAway = (*clientpb.ServerFrame).GetGoAway
var _ func(*clientpb.ServerFrame) *clientpb.Pong = (*clientpb.ServerFrame).GetPong
var _ func(*clientpb.ServerFrame) *clientpb.Presence = (*clientpb.ServerFrame).GetPresence
var _ func(*clientpb.ServerFrame) *clientpb.Receipt = (*clientpb.ServerFrame).GetReceipt
var _ func(*clientpb.ServerFrame) uint32 = (*clientpb.ServerFrame).GetRef
var _ func(*clientpb.ServerFrame) *clientpb.Sent = (*clientpb.ServerFrame).GetSent
var _ func(*clientpb.ServerFrame) *clientpb.Signal = (*clientpb.ServerFrame).GetSignal
var _ func(*clientpb.ServerFrame) *clientpb.TypingNotice = (*clientpb.ServerFrame).GetTyping
var _ func(*clientpb.ServerFrame) *clientpb.Welcome = (*clientpb.ServerFrame).GetWelcome
var _ func(*clientpb.ServerFrame) = (*clientpb.ServerFrame).ProtoMessage
var _ func(*clientpb.ServerFrame) protoreflect.Message = (*clientpb.ServerFrame).ProtoReflect
var _ func(*clientpb.ServerFrame) = (*clientpb.ServerFrame).Reset
var _ func(*clientpb.ServerFrame) string = (*clientpb.ServerFrame).String

var _ = clientpb.ServerFrame_Deliver{}
var _ **clientpb.Deliver = &new(clientpb.ServerFrame_Deliver).Deliver

var _ = clientpb.ServerFrame_DeviceEvent{}
var _ **clientpb.DeviceEvent = &new(clientpb.ServerFrame_DeviceEvent).DeviceEvent

var _ = clientpb.ServerFrame_Drained{}
var _ **clientpb.Drained = &new(clientpb.ServerFrame_Drained).Drained

var _ = clientpb.ServerFrame_Error{}
var _ **clientpb.Error = &new(clientpb.ServerFrame_Error).Error

var _ = clientpb.ServerFrame_GoAway{}
var _ **clientpb.GoAway = &new(clientpb.ServerFrame_GoAway).GoAway

var _ = clientpb.ServerFrame_Pong{}
var _ **clientpb.Pong = &new(clientpb.ServerFrame_Pong).Pong

var _ = clientpb.ServerFrame_Presence{}
var _ **clientpb.Presence = &new(clientpb.ServerFrame_Presence).Presence

var _ = clientpb.ServerFrame_Receipt{}
var _ **clientpb.Receipt = &new(clientpb.ServerFrame_Receipt).Receipt

var _ = clientpb.ServerFrame_Sent{}
var _ **clientpb.Sent = &new(clientpb.ServerFrame_Sent).Sent

var _ = clientpb.ServerFrame_Signal{}
var _ **clientpb.Signal = &new(clientpb.ServerFrame_Signal).Signal

var _ = clientpb.ServerFrame_Typing{}
var _ **clientpb.TypingNotice = &new(clientpb.ServerFrame_Typing).Typing

var _ = clientpb.ServerFrame_Welcome{}
var _ **clientpb.Welcome = &new(clientpb.ServerFrame_Welcome).Welcome

var _ = clientpb.Signal{}
var _ **clientpb.Device = &new(clientpb.Signal).From
var _ *[]byte = &new(clientpb.Signal).Bytes
var _ func(*clientpb.Signal) ([]byte, []int) = (*clientpb.Signal).Descriptor
var _ func(*clientpb.Signal) []byte = (*clientpb.Signal).GetBytes
var _ func(*clientpb.Signal) *clientpb.Device = (*clientpb.Signal).GetFrom
var _ func(*clientpb.Signal) = (*clientpb.Signal).ProtoMessage
var _ func(*clientpb.Signal) protoreflect.Message = (*clientpb.Signal).ProtoReflect
var _ func(*clientpb.Signal) = (*clientpb.Signal).Reset
var _ func(*clientpb.Signal) string = (*clientpb.Signal).String

var _ = clientpb.SignalTo{}
var _ **clientpb.Conversation = &new(clientpb.SignalTo).To
var _ *[]byte = &new(clientpb.SignalTo).Bytes
var _ func(*clientpb.SignalTo) ([]byte, []int) = (*clientpb.SignalTo).Descriptor
var _ func(*clientpb.SignalTo) []byte = (*clientpb.SignalTo).GetBytes
var _ func(*clientpb.SignalTo) *clientpb.Conversation = (*clientpb.SignalTo).GetTo
var _ func(*clientpb.SignalTo) = (*clientpb.SignalTo).ProtoMessage
var _ func(*clientpb.SignalTo) protoreflect.Message = (*clientpb.SignalTo).ProtoReflect
var _ func(*clientpb.SignalTo) = (*clientpb.SignalTo).Reset
var _ func(*clientpb.SignalTo) string = (*clientpb.SignalTo).String

var _ = clientpb.Typing{}
var _ **clientpb.Conversation = &new(clientpb.Typing).Conversation
var _ *bool = &new(clientpb.Typing).On
var _ func(*clientpb.Typing) ([]byte, []int) = (*clientpb.Typing).Descriptor
var _ func(*clientpb.Typing) *clientpb.Conversation = (*clientpb.Typing).GetConversation
var _ func(*clientpb.Typing) bool = (*clientpb.Typing).GetOn
var _ func(*clientpb.Typing) = (*clientpb.Typing).ProtoMessage
var _ func(*clientpb.Typing) protoreflect.Message = (*clientpb.Typing).ProtoReflect
var _ func(*clientpb.Typing) = (*clientpb.Typing).Reset
var _ func(*clientpb.Typing) string = (*clientpb.Typing).String

var _ = clientpb.TypingNotice{}
var _ **clientpb.Device = &new(clientpb.TypingNotice).From
var _ **clientpb.Conversation = &new(clientpb.TypingNotice).Conversation
var _ *bool = &new(clientpb.TypingNotice).On
var _ func(*clientpb.TypingNotice) ([]byte, []int) = (*clientpb.TypingNotice).Descriptor
var _ func(*clientpb.TypingNotice) *clientpb.Conversation = (*clientpb.TypingNotice).GetConversation
var _ func(*clientpb.TypingNotice) *clientpb.Device = (*clientpb.TypingNotice).GetFrom
var _ func(*clientpb.TypingNotice) bool = (*clientpb.TypingNotice).GetOn
var _ func(*clientpb.TypingNotice) = (*clientpb.TypingNotice).ProtoMessage
var _ func(*clientpb.TypingNotice) protoreflect.Message = (*clientpb.TypingNotice).ProtoReflect
var _ func(*clientpb.TypingNotice) = (*clientpb.TypingNotice).Reset
var _ func(*clientpb.TypingNotice) string = (*clientpb.TypingNotice).String

var _ = clientpb.Watch{}
var _ *[]string = &new(clientpb.Watch).Users
var _ func(*clientpb.Watch) ([]byte, []int) = (*clientpb.Watch).Descriptor
var _ func(*clientpb.Watch) []string = (*clientpb.Watch).GetUsers
var _ func(*clientpb.Watch) = (*clientpb.Watch).ProtoMessage
var _ func(*clientpb.Watch) protoreflect.Message = (*clientpb.Watch).ProtoReflect
var _ func(*clientpb.Watch) = (*clientpb.Watch).Reset
var _ func(*clientpb.Watch) string = (*clientpb.Watch).String

var _ = clientpb.Welcome{}
var _ *string = &new(clientpb.Welcome).User
var _ *uint32 = &new(clientpb.Welcome).Device
var _ *string = &new(clientpb.Welcome).Session
var _ **durationpb.Duration = &new(clientpb.Welcome).Heartbeat
var _ **clientpb.Limits = &new(clientpb.Welcome).Limits
var _ *uint64 = &new(clientpb.Welcome).Time
var _ *string = &new(clientpb.Welcome).Node
var _ func(*clientpb.Welcome) ([]byte, []int) = (*clientpb.Welcome).Descriptor
var _ func(*clientpb.Welcome) uint32 = (*clientpb.Welcome).GetDevice
var _ func(*clientpb.Welcome) *durationpb.Duration = (*clientpb.Welcome).GetHeartbeat
var _ func(*clientpb.Welcome) *clientpb.Limits = (*clientpb.Welcome).GetLimits
var _ func(*clientpb.Welcome) string = (*clientpb.Welcome).GetNode
var _ func(*clientpb.Welcome) string = (*clientpb.Welcome).GetSession
var _ func(*clientpb.Welcome) uint64 = (*clientpb.Welcome).GetTime
var _ func(*clientpb.Welcome) string = (*clientpb.Welcome).GetUser
var _ func(*clientpb.Welcome) = (*clientpb.Welcome).ProtoMessage
var _ func(*clientpb.Welcome) protoreflect.Message = (*clientpb.Welcome).ProtoReflect
var _ func(*clientpb.Welcome) = (*clientpb.Welcome).Reset
var _ func(*clientpb.Welcome) string = (*clientpb.Welcome).String
