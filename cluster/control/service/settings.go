// Package service has the rules for the service's settings: those that say who may register, what is
// kept and whom to call. A node states the ones that it was started with. It inherits others when it
// joins, as copies that no other node changes. The limits that delete are the exception (limits.go).
// The package does no I/O. It is the part of node/settings that the meta group needs, and table.gen.go has its columns of the table.
//
// A value can be stored in these places. A node uses the first of the upper three that has one, or else the default.
//
//	Place               Stored in            Written by                            Ended by
//	Cluster.Set         the settings' row    ctl setting set                       ctl setting unset
//	Node.Stated         the member's row     the node's start                      its next start
//	Node.Record         the member's row     its join, or a limit that it holds    its own statement, or ctl setting unset --yes
//
//	Node.Limits         the member's row     the node's start, defaults included   its next start
//	Cluster.Remembered  the settings' row    a restore, the last gateway's stop    the next such node's join, or ctl setting unset --yes
//	history, its quota  the settings' row    package retention                     ctl setting set
//
// Only the leader of the meta group applies these rules to the rows, and the log carries the result. So
// replicas agree even if their releases have different rules.
package service

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Values are settings as JSON, by name.
type Values map[string]string

// File is the value of a setting that names a file. Only the need for it is the service's.
const File = "true"

const backupKey = "backup-key-file"

// Roles is a set of a node's roles.
type Roles uint8

// The roles.
const (
	Data Roles = 1 << iota
	Gateway
)

// Setting is the rule for one setting.
type Setting struct {
	// UsedBy are the roles whose nodes should agree on it.
	UsedBy Roles
	// Deletes marks a limit beyond which data is deleted. The highest one holds on every node.
	Deletes bool

	safety Safety
	isFile bool
}

// Safety says which value is safer if members disagree.
type Safety string

// The safer value is the one that is:
const (
	Larger            Safety = "larger"
	Smaller           Safety = "smaller"
	SmallerUnlessZero Safety = "smaller unless zero"
	Given             Safety = "given"
	Narrower          Safety = "narrower"
	FewerOrigins      Safety = "fewer origins"
	MoreClosed        Safety = "more closed"
	Refusing          Safety = "refusing"
)

// ranks has the rank of a value, in which "" stands for the default.
var ranks = map[Safety]func(value string) float64{
	Larger: size, Smaller: smaller, SmallerUnlessZero: smallerUnlessZero, Given: given, Narrower: narrower, FewerOrigins: fewerOrigins,
	MoreClosed: rising(`"webhook"`, `"invite"`, `"closed"`), Refusing: rising(`"allow"`, "", `"refuse"`),
}

// Safer reports whether value a of a setting is safer than b. Of a limit that deletes, that is the higher.
func Safer(name, a, b string) bool {
	s, known := Settings[name]
	return known && a != b && ranks[s.safety](a) > ranks[s.safety](b)
}

func saferThanDefault(name, value string) bool { return Safer(name, value, orDefault(name, "")) }

// orDefault replaces an empty value with one that ranks as the default does.
func orDefault(name, value string) string {
	if !isEmpty(value) {
		return value
	}
	if n, listed := Defaults[name]; listed {
		return number(n)
	}
	return ""
}

// IsZero reports whether a value is absent, empty, false or 0.
func IsZero(value string) bool { return size(value) == 0 }

// isEmpty reports whether a value is absent, or an empty string or list. No node inherits such a value.
func isEmpty(value string) bool {
	return value == "" || value == `""` || value == "null" || value == "[]"
}

// size is a number itself, the length of a list or a string, a rate per second, or 1 for true.
func size(value string) float64 {
	if number, err := strconv.ParseInt(cmp.Or(value, "0"), 10, 64); err == nil { // each view compares every node's limits
		return float64(number)
	}

	var decoded any
	_ = json.Unmarshal([]byte(value), &decoded) // anything else has no size
	switch v := decoded.(type) {
	case float64:
		return v
	case string:
		return float64(len(v))
	case []any:
		return float64(len(v))
	case map[string]any:
		perSecond, _ := v["PerSecond"].(float64)
		return perSecond
	case bool:
		if v {
			return 1
		}
	}
	return 0
}

func smaller(value string) float64 { return -size(value) }

// narrower is for the filters of a webhook. A node without the webhook has no say in them.
func narrower(value string) float64 {
	if value == "" {
		return math.Inf(-1)
	}
	return smaller(value)
}

func fewerOrigins(value string) float64 {
	if strings.Contains(value, `"*"`) {
		return math.Inf(-1)
	}
	return smaller(value)
}

func given(value string) float64 { return min(1, size(value)) }

// smallerUnlessZero is for a limit that 0 turns off.
func smallerUnlessZero(value string) float64 {
	if IsZero(value) {
		return 0
	}
	return 1 / size(value)
}

// rising ranks any other value lowest.
func rising(values ...string) func(string) float64 {
	return func(value string) float64 { return float64(slices.Index(values, value)) }
}
