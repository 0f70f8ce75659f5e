package retention

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// No flag may shorten history, or overrule an operator.
func TestOfferHistory(t *testing.T) {
	const now = 100
	for name, c := range map[string]struct {
		stored, own, want time.Duration
		set, stopped      bool
		floor, wantFloor  uint64
	}{
		"turns it on":              {own: 5, want: 5},
		"lengthens it":             {stored: 5, own: Forever, want: Forever, floor: 9, wantFloor: 9},
		"a smaller flag":           {stored: 5, own: 2, want: 5},
		"no flag":                  {stored: 5, want: 5},
		"an operator's value":      {stored: 5, set: true, own: 9, want: 5},
		"an operator's off":        {set: true, own: 9, floor: 9, wantFloor: 9},
		"learns late of an off":    {set: true, stopped: true, floor: 9, wantFloor: now},
		"it is on again by then":   {stored: 5, want: 5, set: true, stopped: true, floor: 9, wantFloor: 9},
		"nobody confirmed the off": {set: true, stopped: true},
		"a floor by a clock ahead": {own: 5, want: 5, floor: 2 * now, wantFloor: now},
	} {
		s := &controlpb.Settings{History: int64(c.stored), HistoryFloor: c.floor}
		if c.set {
			s.Values = map[string]string{HistorySetting: "any"}
		}
		changed := offerHistory(s, c.own, c.stopped, now)
		if s.GetHistory() != int64(c.want) || s.GetHistoryFloor() != c.wantFloor || changed != (c.want != c.stored || c.floor != c.wantFloor) {
			t.Errorf("%s: %v, changed %v", name, s, changed)
		}
	}
}

// A node deletes by age only if a majority shares its settings and its time.
func TestJudge(t *testing.T) {
	const now = 1_000_000
	same, newer, earlier := agent.Witness{SettingsVersion: 3, Clock: now - 900}, agent.Witness{SettingsVersion: 4, Clock: now}, agent.Witness{SettingsVersion: 3, Clock: 1}
	for name, c := range map[string]struct {
		witnesses     []agent.Witness
		agreed, ahead bool
	}{
		"alone":                  {[]agent.Witness{same}, true, false},
		"one is down":            {[]agent.Witness{same, same, {}}, true, false},
		"another clock is wrong": {[]agent.Witness{same, same, earlier}, true, false},
		"cut off":                {[]agent.Witness{same, {}, {}}, false, false},
		"stale settings":         {[]agent.Witness{same, newer, newer}, false, false},
		"its clock is ahead":     {[]agent.Witness{same, earlier}, false, true},
	} {
		if agreed, ahead := judge(c.witnesses, 3, now); agreed != c.agreed || ahead != c.ahead {
			t.Errorf("%s: agreed %v, ahead %v", name, agreed, ahead)
		}
	}
}
