package e2ee

import "time"

// A quarantined user or group can refuse requests for hours. So the machine repeats those itself, this
// often, and goes on with whatever does not need the answer.
const quarantineRecheck = 5 * time.Second

func (f *failure) quarantined() bool { return f != nil && f.Reason == ReasonQuarantined }

// postponed is a request that a quarantined user or group has refused.
type postponed struct {
	since  time.Time
	repeat func()
}

func (en *env) postpone(repeat func()) {
	en.postponed = append(en.postponed, postponed{en.now(), repeat})
}

// repeatPostponed repeats the requests that are due, and returns when the next one is.
func (en *env) repeatPostponed() (wake time.Time) {
	for len(en.postponed) > 0 {
		next := en.postponed[0]
		if en.within(next.since, quarantineRecheck) {
			return next.since.Add(quarantineRecheck)
		}
		en.postponed = en.postponed[1:]
		next.repeat()
	}
	return time.Time{}
}

// refuseIfQuarantined turns a wait that may last for hours into the refusal that a plain send would get.
func (s Sealed) refuseIfQuarantined() Sealed {
	if !s.Wait || !s.quarantined {
		return s
	}
	const message = "the conversation or one of its members is quarantined after a fault of the server; try again later"
	return Sealed{Refusal: &Refusal{Code: "unavailable", Reason: ReasonQuarantined, Message: message}}
}

// awaitsQuarantined reports whether an entry's sender, or the group that it concerns, is quarantined.
func (ib *inbox) awaitsQuarantined(e *entry) bool {
	group := e.In.Conversation.Group
	if e.Decrypted != nil {
		d := e.Decrypted.load()
		group = d.header.To.Group
		if m := d.formerDeletion(); m != nil {
			group = m.Group
		}
	}
	return ib.directory.lookup(e.In.From.User).quarantined || group != "" && ib.groups.state(group).quarantined
}
