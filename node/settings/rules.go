package settings

import (
	"strings"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/rules"
)

func ruleRows() []Setting {
	return []Setting{{
		Name: "users-cannot", Scope: Service, Doc: "Actions that users are not allowed to perform. These actions remain available through the server API (see docs/reference/moderation.md)",
		kind: list(func(c *Config) *[]string { return &c.Rules.Cannot }, word("a list of "+strings.Join(rules.Names(), ", "), rules.Names()...)), isStrict: true,
		usedBy: gateways, safer: service.Larger,
	}, {
		Name: "strangers-per-day", Scope: Service, Doc: "Maximum number of strangers that an account may message, call or add to groups per day. A stranger is a user with whom the account has had no contact (see docs/reference/moderation.md). 0 means no limit",
		kind:   scalar(func(c *Config) *int { return &c.Rules.Strangers }, within(number[int](), 0, limits.StrangersMax)),
		usedBy: gateways, safer: service.SmallerUnlessZero,
	}, {
		Name: "strangers-per-day-new", Scope: Service, Doc: "Limit that replaces strangers-per-day during an account's first 24 hours. 0 means a quarter of strangers-per-day",
		kind:   scalar(func(c *Config) *int { return &c.Rules.NewStrangers }, within(number[int](), 0, limits.StrangersMax)),
		usedBy: gateways, safer: service.SmallerUnlessZero,
	}}
}
