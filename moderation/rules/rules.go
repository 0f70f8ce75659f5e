// Package rules applies the operator's rules for users, and the daily limit on strangers.
//
// It runs at the gateway and off the loop, because a decision can need the actors of both users
// and of their groups. Without rules nothing is asked.
//
// [Checker.Check] takes two steps: policy.go says whether a rule can apply at all, and relation.go
// decides by what the two users' actors know of each other.
package rules

import (
	"bytes"
	"cmp"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Rule is something that the operator can take away from users.
type Rule string

// The values of the setting users-cannot.
const (
	StartChats   Rule = "start-chats"
	CreateGroups Rule = "create-groups"
	EditProfile  Rule = "edit-profile"
	LookUp       Rule = "look-up"
	Encrypt      Rule = "encrypt"
)

// Names lists all rules.
func Names() []string {
	return []string{string(StartChats), string(CreateGroups), string(EditProfile), string(LookUp), string(Encrypt)}
}

var explanations = map[Rule]string{
	StartChats:   "start chats",
	CreateGroups: "create groups or channels",
	EditProfile:  "edit their profiles",
	LookUp:       "look people up",
	Encrypt:      "use end-to-end encryption",
}

// Config has the settings. The zero value allows everything.
type Config struct {
	Cannot []string
	// Strangers is how many strangers an account may write to on one day, or 0 for no limit.
	// NewStrangers is that of a new account, or 0 for a quarter of Strangers.
	Strangers, NewStrangers int
}

func (c Config) limited() bool { return c.Strangers > 0 || c.NewStrangers > 0 }

func (c Config) newLimit() int { return cmp.Or(c.NewStrangers, (c.Strangers+3)/4) }

// IsEnvelope reports whether an SDK has encrypted a payload. No UTF-8 text has this prefix.
func IsEnvelope(payload []byte) bool { return bytes.HasPrefix(payload, []byte("\xE2\xEE")) }

func isEncrypted(m *nodepb.Send) bool {
	return m.GetKind() == uint32(clientpb.Kind_ENCRYPTED) || len(m.GetPayloads()) > 0 || IsEnvelope(m.GetPayload())
}
