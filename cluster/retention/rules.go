package retention

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/clock"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Forever is the history that keeps messages until they are removed.
const Forever time.Duration = math.MaxInt64

// The names of the settings that this package keeps.
const HistorySetting, QuotaSetting = "history", "history-quota"

var (
	errNothingNew = errors.New("the cluster has this already")
	// ErrUnconfirmed means that a change would delete history, and the operator has not confirmed that.
	ErrUnconfirmed = errors.New("confirm with --yes, or with ?yes=true in the admin API")
)

// HistoryOf returns the value in force on a node that has its own.
func HistoryOf(s *controlpb.Settings, own time.Duration) time.Duration {
	if s.GetValues()[HistorySetting] != "" {
		own = 0
	}
	return max(time.Duration(s.GetHistory()), own)
}

// QuotaOf is HistoryOf for history-quota, of which 0 is no limit.
func QuotaOf(s *controlpb.Settings, own int64) int64 {
	if s.GetValues()[QuotaSetting] != "" {
		return s.GetHistoryQuota()
	}
	return max(s.GetHistoryQuota(), cmp.Or(own, math.MaxInt64))
}

// offerQuota raises the quota to a node's own while history is on, and reports whether it has.
func offerQuota(s *controlpb.Settings, own int64) bool {
	was := s.GetHistoryQuota()
	if s.GetHistory() > 0 {
		s.HistoryQuota = QuotaOf(s, own)
	}
	return s.GetHistoryQuota() != was
}

func putHistory(s *controlpb.Settings, keep time.Duration, now uint64) {
	if keep == 0 {
		s.HistoryStarting = 0
	} else if s.GetHistory() == 0 {
		s.HistoryStarting = s.GetVersion()
	}
	if s.History = int64(keep); keep > 0 {
		s.HistoryFloor = min(s.GetHistoryFloor(), now) // a floor from a clock that was ahead would delete new messages
	}
}

// offerHistory lengthens history to a node's own value. If an operator has turned history off, it
// extends the deletion to the messages that the node kept until it learnt of that.
func offerHistory(s *controlpb.Settings, own time.Duration, stopped bool, now uint64) (changed bool) {
	switch keep := HistoryOf(s, own); {
	case int64(keep) > s.GetHistory():
		putHistory(s, keep, now)
	case stopped && keep == 0 && s.GetHistoryFloor() > 0 && s.GetHistoryFloor() < now:
		s.HistoryFloor = now
	default:
		return false
	}
	return true
}

// judge reports whether a majority of the witnesses agrees with a node's settings and clock, and
// if not, whether the clock is a reason.
func judge(witnesses []agent.Witness, version, now uint64) (agreed, ahead bool) {
	votes := 0
	for _, w := range witnesses {
		switch {
		case w.Clock == 0: // it has not answered
		case now > w.Clock+millis(clock.Tolerance):
			ahead = true
		case w.SettingsVersion <= version: // it knows of no newer settings than the node
			votes++
		}
	}
	agreed = 2*votes > len(witnesses)
	return agreed, ahead && !agreed
}

// unconfirmed says what a shorter history would delete.
func unconfirmed(was, keep time.Duration, now time.Time) error {
	what := "all history of every user and group"
	if keep > 0 {
		what += " from before " + now.Add(-keep).UTC().Format(time.RFC3339)
	}
	if keep == was {
		return fmt.Errorf("catching up with the clock permanently deletes %s; %w", what, ErrUnconfirmed)
	}
	return fmt.Errorf("changing history from %s to %s permanently deletes %s; %w",
		Text(was), Text(keep), what, ErrUnconfirmed)
}

// Text writes a history as an operator would.
func Text(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d == 0:
		return "off"
	case d == Forever:
		return "forever"
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	}
	return d.String()
}

func millis(d time.Duration) uint64 { return uint64(d.Milliseconds()) }

// decode reads a value as the cluster stores it.
func decode(value string, into any) error {
	if json.Unmarshal([]byte(value), into) != nil {
		return errors.New("this version cannot read the value")
	}
	return nil
}
