package sim

import (
	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/testing/tally"
)

// fanOutEnds is the check of awaitFanout.
const fanOutEnds = "fan-out ends without further traffic"

// floors are those of TestSeeds. Each is at most a quarter of the usual count, so that no batch misses it by chance.
var floors = []tally.Floor{
	{Check: history.AcceptedOnce, Runs: 5, Seeds: enough},
	{Check: history.FirstIsNoDuplicate, Runs: 1000, Seeds: enough},
	{Check: history.Consistent, Runs: 4000, Seeds: enough},
	{Check: history.SeqRises, Runs: 6000, Seeds: enough},
	{Check: history.SendersOrder, Runs: 1000, Seeds: enough},
	{Check: history.NoGap, Runs: 1000, Seeds: enough},
	{Check: history.Redelivered, Runs: 300, Seeds: enough},
	{Check: history.NothingLost, Runs: 1500, Seeds: enough},
	{Check: history.TimeRises, Runs: 1500, Seeds: enough},
	{Check: history.TimeAfterDelivered, Runs: 1500, Seeds: enough},
	{Check: history.ReceiptNotEarly, Runs: 1500, Seeds: enough},
	{Check: history.LastReceipt, Runs: 100, Seeds: enough},
	{Check: history.GroupNothingLost, Runs: 3000, Seeds: enough},
	{Check: history.GroupMembersOnly, Runs: 2000, Seeds: enough},
	{Check: history.GroupAnswers, Runs: 150, Seeds: enough},
	{Check: history.GroupReceipt, Runs: 1000, Seeds: enough},
	{Check: fanOutEnds, Runs: 7, Seeds: enough},
}

// floorsOfLeaps are those of TestClocksLeap, in which clocks are over an hour apart most of the time.
// Ten seeds usually give 2,400 and 1,600 runs.
var floorsOfLeaps = []tally.Floor{
	{Check: history.TimeRises, Runs: 900, Seeds: 10},
	{Check: history.TimeAfterDelivered, Runs: 400, Seeds: 10},
}

// floorsOfIslands are those of TestIslands.
var floorsOfIslands = []tally.Floor{
	{Check: deposedInTime, Runs: 80_000, Seeds: enough},
	{Check: refusedInTime, Runs: 200, Seeds: enough},
	{Check: partedInTime, Runs: 30_000, Seeds: enough},
	{Check: partedWith1013, Runs: 40, Seeds: enough},
}

// floorOfAnswers is that of TestShutOut.
var floorOfAnswers = tally.Floor{Check: answeredInTime, Runs: 400_000, Seeds: enough}

// floorOfHistory is that of TestHistory. Eight seeds usually give 4,000 runs.
var floorOfHistory = tally.Floor{Check: history.KeptInOrder, Runs: 400, Seeds: 8}
