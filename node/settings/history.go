package settings

import (
	"fmt"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/node"
)

// retention is the form of the setting history. It refuses 0, which could mean off or forever.
func retention() form[time.Duration] {
	return form[time.Duration]{"off, forever or a duration, at least 1s", func(s string) (time.Duration, error) {
		switch strings.ToLower(s) {
		case "off", "false": // tools that write YAML turn off into false
			return 0, nil
		case "forever":
			return node.HistoryForever, nil
		}
		d, err := parseDuration(s)
		if err != nil || d < time.Second {
			return 0, fmt.Errorf("%s is not off, forever or a duration of at least 1s, such as 90d", show(s))
		}
		return d, nil
	}, func(d time.Duration) string {
		switch d {
		case 0:
			return "off"
		case node.HistoryForever:
			return "forever"
		}
		return formatDuration(d)
	}}
}

// historyQuota is the form of the setting history-quota.
func historyQuota() form[int64] {
	bytes := least(size[int64](), 64<<10)
	return form[int64]{"unlimited or " + bytes.values, func(s string) (int64, error) {
		if strings.EqualFold(s, "unlimited") {
			return limits.NoHistoryQuota, nil
		}
		return bytes.parse(s)
	}, func(n int64) string {
		if n == 0 || n == limits.NoHistoryQuota {
			return "unlimited"
		}
		return bytes.format(n)
	}}
}
