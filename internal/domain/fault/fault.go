// Package fault is the append-only list of error codes that clients see, with
// what each means for a retry and for HTTP.
package fault

import (
	"fmt"
	"net/http"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Code is an error code as clients see it.
type Code string

// The codes. Append only: clients are written against them. Their comments go into docs/reference/errors.md.
const (
	// InvalidArgument: The request is invalid. Fix the field that the error message identifies.
	InvalidArgument Code = "invalid_argument"
	// Unauthenticated: The credentials are missing or not valid. Get a new token.
	Unauthenticated Code = "unauthenticated"
	// PermissionDenied: The caller is not allowed to do this. Do not retry.
	//
	// The reasons `start_chats`, `create_groups`, `edit_profile`, `look_up` and `encrypt` mean that the operator has disabled that action for users
	// (docs/reference/moderation.md). In your app, hide the actions that `welcome.cannot` lists.
	PermissionDenied Code = "permission_denied"
	// NotFound: The user, device, message, media file or upload does not exist, or is not visible to the caller.
	NotFound Code = "not_found"
	// AlreadyExists: The name is taken. Choose another name.
	AlreadyExists Code = "already_exists"
	// FailedPrecondition: The request conflicts with the current state. After an upgrade, the server also returns this code for calls and options
	// that the new version adds, until the operator finalizes the upgrade (docs/upgrading.md).
	FailedPrecondition Code = "failed_precondition"
	// PayloadTooLarge: The message, body or file is too large. Do not retry.
	PayloadTooLarge Code = "payload_too_large"
	// MailboxFull: A mailbox is full, so the message cannot be queued. Retry after `retryAfterMs`, keeping the messages in order.
	MailboxFull Code = "mailbox_full"
	// RateLimited: The caller has exceeded a limit. Retry after `retryAfterMs`.
	RateLimited Code = "rate_limited"
	// Unavailable: The server is temporarily unable to handle the request. Retry with backoff.
	Unavailable Code = "unavailable"
	// Internal: The request failed because of a bug in the server, and was not accepted. Report the bug.
	Internal Code = "internal"
)

// Status returns the code's HTTP status, or 500 for an unknown code.
func (c Code) Status() int {
	switch c {
	case InvalidArgument:
		return http.StatusBadRequest
	case Unauthenticated:
		return http.StatusUnauthorized
	case PermissionDenied:
		return http.StatusForbidden
	case NotFound:
		return http.StatusNotFound
	case AlreadyExists, FailedPrecondition:
		return http.StatusConflict
	case PayloadTooLarge:
		return http.StatusRequestEntityTooLarge
	case MailboxFull:
		return http.StatusInsufficientStorage
	case RateLimited:
		return http.StatusTooManyRequests
	case Unavailable:
		return http.StatusServiceUnavailable
	default:
		return http.StatusInternalServerError
	}
}

// Retryable reports whether the same request may succeed later.
func (c Code) Retryable() bool {
	return c == MailboxFull || c == RateLimited || c == Unavailable
}

// TargetRemoved is the error for an edit of a message that was removed for everyone.
func TargetRemoved() *nodepb.Fault {
	return New(FailedPrecondition, "", "replyTo: the message has been removed, so it cannot be edited")
}

// MessageRemoved is the error for a late resend of a message that was removed for everyone.
func MessageRemoved() *nodepb.Fault {
	return New(FailedPrecondition, "", "id: this message was sent before and has been removed")
}

// FormerOwnersMessage is the error for an edit or a deletion of what a former owner of the name wrote.
func FormerOwnersMessage() *nodepb.Fault {
	return New(FailedPrecondition, "", "replyTo: the message is older than your account, so you cannot edit or delete it")
}

// Unlinked is the error for a request of a device that is not linked.
func Unlinked() *nodepb.Fault {
	return New(Unauthenticated, ReasonDeviceUnlinked, "the device is not linked")
}

// OutboxFull is the error for a request that needs to relay a step while its shard cannot.
func OutboxFull() *nodepb.Fault {
	return New(Unavailable, "", "the shard is behind with its deliveries; try again")
}

// GroupIsLate is the error for a request that has removed a device, while a group may not know that.
func GroupIsLate() *nodepb.Fault {
	return New(Unavailable, ReasonOutcomeUnknown,
		"the device is unlinked, but a group has not confirmed that, and may still accept messages that the device could decrypt; try again")
}

// CopiesFull is the error for a sender whose other devices have too many copies waiting.
func CopiesFull() *nodepb.Fault {
	return New(MailboxFull, ReasonOwnCopies, "to: too many copies of your messages are queued for one of your devices that is offline; connect or unlink that device")
}

// Unchecked is the error for a message that has no verdict of the before-send hook.
func Unchecked() *nodepb.Fault {
	return New(Unavailable, ReasonUnchecked, "the server cannot check messages now; try again")
}

// VaultChanged is the error for a write that does not name the vault's current version.
func VaultChanged() *nodepb.Fault {
	return New(FailedPrecondition, ReasonVaultChanged, "version: is not the vault's current version; read the vault, and write it again")
}

// MembersChanged refuses a send that names another epoch. In a session the refusal is retryable,
// which makes the gateway hold back later sends until this id is sent again. A REST request has
// no later sends, and repeating it unchanged cannot succeed.
func MembersChanged(inSession bool) *nodepb.Fault {
	f := New(FailedPrecondition, ReasonMembersChanged,
		"epoch: the group's members or their devices have changed; get the group, then send this id again with its epoch")
	f.Retryable = inSession
	return f
}

// mailboxFullRetryMs only keeps clients from retrying in a loop. The server cannot know when a mailbox will have room.
const mailboxFullRetryMs = 5000

// New makes a fault; the message is for people and names the field at fault.
func New(code Code, reason, format string, args ...any) *nodepb.Fault {
	f := &nodepb.Fault{
		Code:      string(code),
		Reason:    reason,
		Message:   fmt.Sprintf(format, args...),
		Retryable: code.Retryable() || reason == ReasonOutOfOrder,
	}
	if code == MailboxFull {
		f.RetryAfterMs = mailboxFullRetryMs
	}
	return f
}
