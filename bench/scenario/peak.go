package scenario

import (
	"context"
	"flag"
	"slices"
	"time"

	"github.com/rookery-im/rookery/bench/report"
)

// accountsMax keeps the tokens of all accounts within a few GB.
const accountsMax = 5_000_000

// Peak is Phones at the ratio of WhatsApp's peak in 2014, which had 1,500 logins for 4,700 deliveries
// on each server, against a node with nothing lifted.
type Peak struct{ phones Phones }

// Name of the scenario.
func (*Peak) Name() string { return "peak" }

// Doc of the scenario.
func (*Peak) Doc() string {
	return "peak-hour load of a chat app: messages and reconnecting phones, with TLS and the node's default timers and rate limits"
}

// Flags of the scenario. A phase is as long as the default time between two checkpoints.
func (p *Peak) Flags(fs *flag.FlagSet) {
	p.phones = Phones{Offline: 0.25, Rate: 300, During: time.Minute, Chats: mixedChats, Resident: true, deliveriesPerVisit: 3}
	p.phones.flags(fs)
	fs.Lookup("connects").Usage += " (default: a third of --rate)"
	fs.IntVar(&p.phones.accounts, "accounts", 200_000, "total number of accounts. The accounts that are not counted in --users or --offline have no chats, and only connect and disconnect")
}

// Settings lift nothing. The node only needs leave to reach the bench's push service.
func (p *Peak) Settings() Settings {
	s := p.phones.Settings()
	s.ServeFlags, s.TLS = slices.DeleteFunc(s.ServeFlags, func(flag string) bool { return flag == liftAcceptRate }), true
	return s
}

// NeedsLimits keeps the node's rate of sends.
func (*Peak) NeedsLimits() bool { return true }

// Validate reports every invalid parameter.
func (p *Peak) Validate() error { return p.phones.Validate() }

// Divide reduces the users and rates to the part's share.
func (p *Peak) Divide(part report.Part) { p.phones.Divide(part) }

// Run measures once.
func (p *Peak) Run(ctx context.Context, env *Env) (*report.Result, error) {
	return p.phones.run(ctx, env, p.Name())
}
