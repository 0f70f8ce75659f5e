package settings

import (
	"strings"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/rules"
)

func ruleRows() []Setting {
	return []Setting{{
		Name: "users-cannot", Scope: Service, Doc: "What only the server API may do (see docs/reference/moderation.md)",
		kind: list(func(c *Config) *[]string { return &c.Rules.Cannot }, word("a list of "+strings.Join(rules.Names(), ", "), rules.Names()...)), isStrict: true,
		usedBy: gateways, safer: service.Larger,
	}, {
		Name: "strangers-per-day", Scope: Service, Doc: "Strangers that an account may write to, call or add to groups on one day. 0 is no limit",
		kind:   scalar(func(c *Config) *int { return &c.Rules.Strangers }, within(number[int](), 0, limits.StrangersMax)),
		usedBy: gateways, safer: service.SmallerUnlessZero,
	}, {
		Name: "strangers-per-day-new", Scope: Service, Doc: "The same limit in an account's first 24 hours. 0 is a quarter of strangers-per-day",
		kind:   scalar(func(c *Config) *int { return &c.Rules.NewStrangers }, within(number[int](), 0, limits.StrangersMax)),
		usedBy: gateways, safer: service.SmallerUnlessZero,
	}}
}
