package fault

import (
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// BannedPrefix begins the text of Banned, which is also the reason in a close frame.
const BannedPrefix = "the account is banned"

// Banned is the error for any call of a banned account. until is the ban's end in Unix
// milliseconds, or 0. Apps read it from the text, which is all that a close frame has.
func Banned(until uint64) *nodepb.Fault {
	if until == 0 {
		return New(Unauthenticated, ReasonBanned, BannedPrefix+"; ask the operator of this server")
	}
	end := time.UnixMilli(int64(until)).UTC()
	return New(Unauthenticated, ReasonBanned, BannedPrefix+" until %s", end.Format(time.RFC3339))
}

// DeletedText is the text of AccountDeleted, and the reason in a close frame. Apps compare it.
const DeletedText = "the account is deleted"

// AccountDeleted is Unlinked for a device of a deleted account. The reason is the same, because clients
// erase their chats for it.
func AccountDeleted() *nodepb.Fault { return New(Unauthenticated, ReasonDeviceUnlinked, DeletedText) }

// NameTaken is the error for registering an id that has an account.
func NameTaken() *nodepb.Fault { return New(AlreadyExists, "", "user: the name is taken") }

// SpellingTaken is the error for registering an id that differs from another only in case.
func SpellingTaken() *nodepb.Fault {
	return New(AlreadyExists, "", "user: the name is taken, by a name that differs only in case")
}
