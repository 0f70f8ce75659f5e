package conns

import (
	"cmp"

	"github.com/rookery-im/rookery/internal/limits"
)

// applyDeprecated keeps Config.Fruitless and Config.Newcomers working. DefaultConfig fills
// in both the old and the new field, so the old one applies if it is not the default.
func (c *Config) applyDeprecated() {
	if c.Fruitless = cmp.Or(c.Fruitless, limits.FailedAttempts); c.Fruitless != limits.FailedAttempts {
		c.FailedAttempts = c.Fruitless
	}
	if c.Newcomers = cmp.Or(c.Newcomers, limits.AcceptRate); c.Newcomers != limits.AcceptRate {
		c.AcceptRate = c.Newcomers
	}
}
