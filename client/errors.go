package client

import (
	"errors"
	"strings"
	"time"
)

// Code is the kind of an error that the server sent. Every code is itself an error,
// so errors.Is(err, client.ErrMailboxFull) works.
type Code string

// The server's codes, as docs/reference/errors.md explains them. The list may grow.
const (
	ErrInvalidArgument    Code = "invalid_argument"
	ErrUnauthenticated    Code = "unauthenticated" // also when a client stops because it cannot get a token
	ErrPermissionDenied   Code = "permission_denied"
	ErrNotFound           Code = "not_found"
	ErrAlreadyExists      Code = "already_exists"
	ErrFailedPrecondition Code = "failed_precondition"
	ErrPayloadTooLarge    Code = "payload_too_large"
	ErrMailboxFull        Code = "mailbox_full"
	ErrRateLimited        Code = "rate_limited"
	ErrUnavailable        Code = "unavailable"
	ErrInternal           Code = "internal"
)

// Error is the code in words.
func (c Code) Error() string { return strings.ReplaceAll(string(c), "_", " ") }

// Reasons that narrow a code, in Error.Reason. The list may grow.
const (
	ReasonDevicesMismatch    = "devices_mismatch"
	ReasonRefused            = "refused"   // by the before-send hook, whose text is the Message
	ReasonUnchecked          = "unchecked" // that hook has failed; the client tries again
	ReasonTooManyDevices     = "too_many_devices"
	ReasonTokenExpired       = "token_expired"
	ReasonDeviceUnlinked     = "device_unlinked"
	ReasonDeviceLost         = "device_lost"  // with ErrUnlinked: after a restore, a long absence or ReplaceOldest
	ReasonOtherServer        = "other_server" // the URL is wrong, or the server lacks its data; the store keeps its device
	ReasonBanned             = "banned"
	ReasonWrongPassword      = "wrong_password"
	ReasonOutsideIssuer      = "outside_issuer"
	ReasonRegistrationClosed = "registration_closed"
	ReasonInviteRequired     = "invite_required"
	ReasonTooManyMembers     = "too_many_members"
	ReasonTooManyGroups      = "too_many_groups"
	ReasonGroupClosed        = "group_closed"
	ReasonOutcomeUnknown     = "outcome_unknown"
	ReasonQuarantined        = "quarantined" // one user or group is out of service; its messages wait
)

// The reasons of ErrFailedPrecondition that concern the store.
const (
	// ReasonUnsent: Logout would lose a message, or Close has lost one for want of a store.
	ReasonUnsent = "unsent"
	// ReasonHasDevice: a TokenSource names another device, and the store has the keys of one that is still linked.
	ReasonHasDevice = "has_device"
)

// Error is an error that the server sent. Use errors.As to get it.
type Error struct {
	Code Code
	// Reason narrows the code for programs; may be empty.
	Reason string
	// Message is for people, and names the field at fault.
	Message string
	// Retryable reports whether the same request may succeed later. RetryAfter is
	// the minimum wait, if known.
	Retryable  bool
	RetryAfter time.Duration
	// Missing and Extra devices, with ReasonDevicesMismatch.
	Missing, Extra []Device
	// SafetyNumber is the number at the time of a ReasonNoReadableDevice, for Draft.SafetyNumber.
	// It is empty if this device had never seen the recipient's key.
	SafetyNumber string
}

// Error returns code, reason and message.
func (e *Error) Error() string {
	s := "server: " + e.Code.Error()
	if e.Reason != "" {
		s += " (" + e.Reason + ")"
	}
	if e.Message != "" {
		s += ": " + e.Message
	}
	return s
}

// Unwrap returns the code, for errors.Is.
func (e *Error) Unwrap() error { return e.Code }

// Errors that originate in the client.
var (
	// ErrClosed: Close was called.
	ErrClosed = errors.New("the client is closed")
	// ErrDisplaced: a newer connection of this device replaced this one (4102).
	ErrDisplaced = errors.New("this device connected elsewhere")
	// ErrUnlinked: the device was unlinked (4103). Opening the same store again with
	// a password links a new device. If the account is the same, that device sends the unsent messages.
	// After ReasonDeviceLost, each Open asks the server whether the chats must be erased by now.
	ErrUnlinked = errors.New("this device was unlinked")
	// ErrProtocol: the server rejected a frame as malformed (4100, or an unknown
	// 41xx), or its response cannot be decoded.
	ErrProtocol = errors.New("protocol error between client and server")
	// ErrQueueFull: Config.QueueLimit messages have no result yet, or too many
	// results have not been fetched with Next.
	ErrQueueFull = errors.New("the queue of unsent messages is full")
	// ErrStillQueued: Send has stopped waiting, and the message will still be sent.
	ErrStillQueued = errors.New("stays queued")
	// ErrOffline: typing and signals are not stored, so they need a connection.
	ErrOffline = errors.New("not connected")
	// ErrReceiving: one Next or Receive at a time.
	ErrReceiving = errors.New("another Next or Receive is running")
	// ErrStore: the store failed. The client stops, because it cannot record its
	// progress.
	ErrStore = errors.New("the store failed")
	// ErrStoreLocked: another process, or another client in this process, has the
	// file open.
	ErrStoreLocked = errors.New("the store is in use")
	// ErrStoreDamaged: the file is damaged other than by a torn last write.
	ErrStoreDamaged = errors.New("the store is damaged")
	// ErrOtherUser: the store belongs to another user than Config.User, or than the token's.
	ErrOtherUser = errors.New("the store belongs to another user")
)
