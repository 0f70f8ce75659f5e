// Package service has the rules for the service's settings: those that say who may register, what is
// kept and whom to call. A node states the ones that it was started with, and inherits the others from
// its cluster. The package does no I/O.
package service

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
)

// Values are settings as JSON, by name.
type Values map[string]string

// File is the value of a setting that names a file. Only the need for it is the service's.
const File = "true"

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
	// Deletes marks a limit beyond which data is deleted. The highest stated one holds on every node.
	Deletes bool

	safety func(value string) float64 // ranks the values of members that disagree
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
	add(Setting{UsedBy: Data, safety: size}, "history", "replace-after", "remove-gateways-after")
	add(Setting{UsedBy: Data, safety: smaller},
		"erase-within", "group-deliveries", "media-quota", "push-delay", "webhook-events", "webhook-users")
	add(Setting{UsedBy: Data, safety: given},
		"webhook-url", "push-contact", "push-apns-key-file", "push-apns-url", "push-fcm-credentials-file", "push-fcm-url",
		"push-apns-key-id", "push-apns-team-id", "push-apns-topic",
		"backup-to", "backup-key-file", "backup-s3-endpoint", "backup-s3-region", "backup-s3-style")

	add(Setting{UsedBy: Data | Gateway, safety: smaller},
		"group-members", "media-size", "media-document-size", "push-allow-networks", "invite-life")
	add(Setting{UsedBy: Data | Gateway, safety: given}, "media-store", "media-s3-endpoint", "media-s3-region", "media-s3-style")

	add(Setting{UsedBy: Gateway, safety: rising(`"open"`, `"webhook"`, `"invite"`, `"closed"`)}, "registration")
	add(Setting{UsedBy: Gateway, safety: rising(`"allow"`, `"refuse"`)}, "before-send-on-failure")
	add(Setting{UsedBy: Gateway, safety: fewerOrigins}, "cors-origin")
	add(Setting{UsedBy: Gateway, safety: size}, "users-cannot", "before-send-timeout")
	add(Setting{UsedBy: Gateway, safety: smallerUnlessZero}, "strangers-per-day", "strangers-per-day-new")
	add(Setting{UsedBy: Gateway, safety: smaller},
		"directory", "web-app", "token-life", "issuer-keys-max-age", "turn-credential-life", "vault-size",
		"rate-login", "rate-sends", "rate-frames", "rate-hello", "rate-typing", "rate-watch", "rate-signals", "rate-requests", "rate-server")
	add(Setting{UsedBy: Gateway, safety: given},
		"registration-webhook", "before-send-url", "media-public-url", "web-app-name", "web-app-icon", "ice-servers",
		"issuer", "issuer-audience", "issuer-keys", "issuer-user-claim", "issuer-user-id", "issuer-device-claim",
		"issuer-client-id", "issuer-client-secret-file", "issuer-login-parameters")
	return all
}()

// Safer reports whether value a of a setting is safer than b. Of a limit that deletes, that is the higher.
func Safer(name, a, b string) bool {
	s, known := Settings[name]
	return known && a != b && s.safety(a) > s.safety(b)
}

// IsZero reports whether a value is absent, empty, false or 0.
func IsZero(value string) bool { return size(value) == 0 }

// size is a number itself, the length of a list or a string, a rate per second, or 1 for true.
func size(value string) float64 {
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

func rising(values ...string) func(string) float64 {
	return func(value string) float64 { return float64(slices.Index(values, value)) }
}
