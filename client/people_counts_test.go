package client_test

import "github.com/rookery-im/rookery/internal/testing/tally"

// The checks of TestPeople. A run is judged four times, and a case counts each time that the judge meets it.
const (
	checkJudged      = "1: an accepted message is judged"
	checkShown       = "1: a delivered message is shown, at least as a placeholder"
	checkShownOnce   = "1: a message is shown once and unchanged"
	checkOwed        = "1: a device that was approved all along reads the message"
	checkLastWords   = "1: every device reads the last words"
	checkRepaired    = "1: a placeholder is repaired"
	checkSendAgain   = "1: SendAgain repairs a placeholder"
	checkWarned      = "1: the sender is warned of an unreadable message"
	checkWarningEnds = "1: a repair ends the warning"
	checkBot         = "1: the sender is warned of a member without keys"
	checkNoPlaintext = "2: a message leaves encrypted"
	checkKeyOnce     = "3: a message key is new"
	checkUnlinked    = "3: an unlinked device lacks the sender key"
	checkNonMember   = "3: a non-member lacks the sender key"
	checkOrder       = "4: a message follows its device's earlier ones"
)

// The excuses that several checks have.
const (
	copyForgotten     = "a restore or a loss took the reader's copy"
	readerInterrupted = "the reader was lost or restored before it came to rest"
	resetMissed       = "the sender missed a reset"
	senderLostIt      = "the sending device is gone, or a restore took the message"
)

// peopleFloors are far below the usual counts, so that no batch misses them by chance. Every schedule
// reaches the first group of checks, most reach the second, and under half reach the third.
var peopleFloors = []tally.Floor{
	{Check: checkJudged, Runs: 100, Seeds: 4},
	{Check: checkShown, Runs: 40, Seeds: 4},
	{Check: checkShownOnce, Runs: 40, Seeds: 4},
	{Check: checkOwed, Runs: 20, Seeds: 4},
	{Check: checkLastWords, Runs: 8, Seeds: 4},
	{Check: checkBot, Runs: 2, Seeds: 4},
	{Check: checkNoPlaintext, Runs: 80, Seeds: 4},
	{Check: checkKeyOnce, Runs: 150, Seeds: 4},
	{Check: checkNonMember, Runs: 100, Seeds: 4},
	{Check: checkOrder, Runs: 20, Seeds: 4},

	{Check: checkUnlinked, Runs: 200, Seeds: 20},
	{Check: checkWarned, Runs: 10, Seeds: 20},
	{Check: checkWarningEnds, Runs: 10, Seeds: 20},

	{Check: checkRepaired, Runs: 5, Seeds: 50},
	{Check: checkSendAgain, Runs: 5, Seeds: 50},
}
