// Package service has the rules for the service's settings: those that say who may register, what is
// kept and whom to call. A node states the ones that it was started with. It inherits others when it
// joins, as copies that no other node changes. The limits that delete are the exception (limits.go).
// The package does no I/O.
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
	"time"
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

	safety func(value string) float64 // ranks the values of members that disagree; "" stands for the default
	isFile bool
}

// Settings has the service's settings. Their fields are in node.Config.ServiceField.
var Settings = func() map[string]Setting {
	all := map[string]Setting{}
	add := func(s Setting, names ...string) {
		for _, name := range names {
			all[name] = s
		}
	}

	add(Setting{UsedBy: Data, Deletes: true, safety: size},
		"time-to-live", "mailbox-entries", "mailbox-size", "history-quota", "webhook-queue-size", "backup-every", "backup-keep")
	add(Setting{UsedBy: Data, safety: size}, "replace-after", "remove-gateways-after")
	add(Setting{UsedBy: Data, safety: smaller}, "history", "erase-within", "group-deliveries", "media-quota", "push-delay")
	add(Setting{UsedBy: Data, safety: narrower}, "webhook-events", "webhook-users")
	add(Setting{UsedBy: Data, safety: given, isFile: true}, "push-apns-key-file", "push-fcm-credentials-file", backupKey)
	add(Setting{UsedBy: Data, safety: given},
		"webhook-url", "push-contact", "push-apns-url", "push-fcm-url", "push-apns-key-id", "push-apns-team-id", "push-apns-topic",
		"backup-to", "backup-s3-endpoint", "backup-s3-region", "backup-s3-style")

	add(Setting{UsedBy: Data | Gateway, safety: smaller},
		"group-members", "media-size", "media-document-size", "push-allow-networks", "invite-life")
	add(Setting{UsedBy: Data | Gateway, safety: given}, "media-store", "media-s3-endpoint", "media-s3-region", "media-s3-style")

	add(Setting{UsedBy: Gateway, safety: rising(`"webhook"`, `"invite"`, `"closed"`)}, "registration")
	add(Setting{UsedBy: Gateway, safety: rising(`"allow"`, "", `"refuse"`)}, "before-send-on-failure")
	add(Setting{UsedBy: Gateway, safety: fewerOrigins}, "cors-origin")
	add(Setting{UsedBy: Gateway, safety: size}, "users-cannot", "before-send-timeout")
	add(Setting{UsedBy: Gateway, safety: smallerUnlessZero}, "strangers-per-day", "strangers-per-day-new")
	add(Setting{UsedBy: Gateway, safety: smaller},
		"directory", "web-app", "token-life", "issuer-keys-max-age", "turn-credential-life", "vault-size",
		"rate-login", "rate-sends", "rate-frames", "rate-hello", "rate-typing", "rate-watch", "rate-signals", "rate-requests", "rate-server")
	add(Setting{UsedBy: Gateway, safety: given, isFile: true}, "web-app-icon", "issuer-keys", "issuer-client-secret-file")
	add(Setting{UsedBy: Gateway, safety: given},
		"registration-webhook", "before-send-url", "media-public-url", "web-app-name", "ice-servers",
		"issuer", "issuer-audience", "issuer-user-claim", "issuer-user-id", "issuer-device-claim",
		"issuer-client-id", "issuer-login-parameters")
	return all
}()

// Safer reports whether value a of a setting is safer than b. Of a limit that deletes, that is the higher.
func Safer(name, a, b string) bool {
	s, known := Settings[name]
	return known && a != b && s.safety(a) > s.safety(b)
}

// Defaults has the defaults that rank differently from an absent value, with a rate as its number per second.
// It lacks web-app, so that an internal gateway does not take the web app from new nodes.
var Defaults = map[string]int64{
	"replace-after": int64(10 * time.Minute), "remove-gateways-after": int64(10 * time.Minute), "erase-within": int64(time.Hour),
	"token-life": int64(24 * time.Hour), "invite-life": int64(7 * 24 * time.Hour), "turn-credential-life": int64(time.Hour),
	"issuer-keys-max-age": int64(24 * time.Hour), "push-delay": int64(5 * time.Second), "before-send-timeout": int64(1500 * time.Millisecond),
	"group-members": 1024, "group-deliveries": 100_000,
	"media-size": 16 << 20, "media-document-size": 100 << 20, "media-quota": 1 << 30, "vault-size": 10 << 30,
	"rate-login": 5, "rate-sends": 128, "rate-frames": 2048, "rate-hello": 10, "rate-typing": 8, "rate-watch": 8,
	"rate-signals": 64, "rate-requests": 64, "rate-server": 5000,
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
