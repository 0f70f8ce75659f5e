package rest

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// timeText matches RFC 3339 and what date libraries print instead: a space for the T or before the
// offset, no seconds, an offset without its colon or minutes, and a zone's name after the offset.
var timeText = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)[T ](\d?\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?(?:(Z|UTC|GMT)|([+-]\d\d):?(\d\d)?)(?:\[[^\]]+\]| [A-Z]{3,5})?$`)

// Time reads a field with a point in time. One without a zone is ambiguous, and is refused.
func Time(field, text string) (time.Time, *nodepb.Fault) {
	if m := timeText.FindStringSubmatch(strings.ToUpper(strings.TrimSpace(text))); m != nil {
		date, minute, second, offset := m[1], m[2], cmp.Or(m[3], ":00"), cmp.Or(m[5], "+00")+":"+cmp.Or(m[6], "00")
		if at, err := time.Parse(time.RFC3339, date+"T"+minute+second+offset); err == nil {
			if at.UTC().Year() > 9999 {
				return time.Time{}, Invalid(field, "must be a time before the year 10000 in UTC")
			}
			return at, nil
		}
	}
	return time.Time{}, Invalid(field, `must be a time with a zone, such as "2031-05-04T08:00:00Z"`)
}
