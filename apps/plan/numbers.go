package plan

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/plaintext"
)

const maxQuantity = 1e18

// A comma separates thousands only, so that "1,5" is refused and not read as 15.
var quantity = regexp.MustCompile(`^((?:\d{1,3}(?:,\d{3})+|\d+)(?:\.\d+)?(?:e[+-]?\d+)?)\s*([a-z%/]*)$`)

// units maps each suffix, in lower case, to its factor.
type units map[string]float64

var (
	counts = units{"": 1, "k": 1e3, "thousand": 1e3, "m": 1e6, "million": 1e6, "b": 1e9, "bn": 1e9, "g": 1e9, "billion": 1e9, "t": 1e12, "trillion": 1e12}
	sizes  = units{
		"": 1, "b": 1, "bytes": 1, "k": 1e3, "kb": 1e3, "m": 1e6, "mb": 1e6, "g": 1e9, "gb": 1e9, "t": 1e12, "tb": 1e12,
		"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
	}
	bits   = units{"": 1, "m": 1e6, "mb": 1e6, "mbit": 1e6, "mbps": 1e6, "g": 1e9, "gb": 1e9, "gbit": 1e9, "gbps": 1e9}
	shares = units{"": 1, "%": 0.01}
	days   = units{"": 1, "d": 1, "day": 1, "days": 1, "w": 7, "week": 7, "weeks": 7, "y": 365, "year": 365, "years": 365}
)

// parse reads a positive number with one of the suffixes.
func (u units) parse(text, example string) (float64, error) {
	m := quantity.FindStringSubmatch(strings.ToLower(strings.TrimSpace(strings.ReplaceAll(text, "_", ""))))
	if m != nil {
		n, err := strconv.ParseFloat(strings.ReplaceAll(m[1], ",", ""), 64)
		if n *= u[strings.TrimSuffix(m[2], "/s")]; err == nil && n > 0 && n <= maxQuantity {
			return n, nil
		}
	}
	return 0, fmt.Errorf("must be a positive number up to 1e18, such as %s", example)
}

var noShare = regexp.MustCompile(`^\s*0+(\.0+)?\s*%?\s*$`)

// parseShare also takes 0.
func parseShare(text string) (float64, error) {
	if noShare.MatchString(text) {
		return 0, nil
	}
	return shares.parse(text, "5%")
}

// parseRetention takes days, or a duration as the server's settings have it.
func parseRetention(text string) (time.Duration, error) {
	const most = 100 * 365
	if n, err := days.parse(text, ""); err == nil && n <= most {
		return time.Duration(n * float64(day)), nil
	}
	if d, ok := plaintext.Duration(text); ok && d > 0 && d <= most*day {
		return d, nil
	}
	return 0, errors.New("must be a duration of up to 100 years, such as 30d or 720h")
}

func parseHistory(text string) (time.Duration, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "off":
		return 0, nil
	case "forever":
		return 0, errors.New("unlimited history has no fixed size: pass the period to plan for, such as 5y")
	}
	return parseRetention(text)
}

// period writes a time in its largest unit up to days.
func period(d time.Duration) string {
	n, unit := d.Minutes(), "minute"
	switch {
	case d == 0:
		return "off"
	case d >= day:
		n, unit = d.Hours()/24, "day"
	case d >= time.Hour:
		n, unit = d.Hours(), "hour"
	}
	if n != 1 {
		unit += "s"
	}
	return fmt.Sprintf("%.5g %s", n, unit)
}

// short writes three significant digits, with a decimal prefix before the unit.
func short(n float64, unit string) string {
	prefixes := []string{"", "k", "M", "G", "T", "P", "E"}
	if unit == "cores" || unit == "sessions" || unit == "messages" || unit == "users" {
		prefixes = []string{"", "thousand ", "million ", "billion ", "trillion "}
	}
	if n == 1 && unit == "cores" {
		return "1 core"
	}
	i := 0
	for ; n >= 999.5 && i < len(prefixes)-1; i++ {
		n /= 1000
	}
	return fmt.Sprintf("%.3g %s%s", n, prefixes[i], unit)
}
