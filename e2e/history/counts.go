package history

import "github.com/rookery-im/rookery/internal/testing/tally"

// The checks that are counted. The comment of the package says what each covers.
const (
	AcceptedOnce       = "a repeated send is a duplicate"
	FirstIsNoDuplicate = "a first attempt is no duplicate"
	Consistent         = "a delivery matches its send"
	SeqRises           = "seq rises on a connection"
	SendersOrder       = "order follows the sending device's"
	NoGap              = "a device gets each order"
	Redelivered        = "a drained connection had all that waited"
	NothingLost        = "at rest a message has reached a device"
	TimeRises          = "time rises with order"
	TimeAfterDelivered = "time is later than what the sender had"
	ReceiptNotEarly    = "a receipt is not early"
	LastReceipt        = "at rest the last receipt has come"
	GroupNothingLost   = "a group's entry has reached a member"
	GroupMembersOnly   = "a group's entry has not reached a non-member"
	GroupAnswers       = "an answer about a member matches the log"
	GroupReceipt       = "a group's receipt is not early"
	KeptInOrder        = "a kept message is in order"
	PrekeyOnce         = "a prekey is handed out once"
	SurvivesRestores   = "a saved message survives the restores"
)

// Counts returns how often each check has run or was excused. A check at rest counts only when all of it passes.
func (j *Checker) Counts() tally.Counts { return j.counts }
