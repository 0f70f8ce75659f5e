package overload

import "time"

// allowance is how many sends of one sender are accepted in a second before the rest are Frequent.
const allowance = 4

// Send describes a send.
type Send struct {
	From, To  string
	ToGroup   bool
	ByBackend bool // the send comes from the server API
}

// senders remembers the accepted sends of this second and the last, which bounds its size.
type senders struct {
	this, last second
	began      time.Time
}

type second struct {
	by      map[string]sender
	streams int // senders in by that stream
}

type sender struct {
	to      string // of its latest send
	sends   int32
	streams bool // it sent to one user twice in a row
}

func (t *senders) advance(now time.Time) {
	if now.Sub(t.began) >= time.Second {
		t.last, t.this, t.began = t.this, second{by: make(map[string]sender, len(t.this.by))}, now
	}
}

func (t *senders) classOf(m Send) Class {
	switch {
	case t.this.by[m.From].sends >= allowance:
		return Frequent
	case m.ToGroup:
		return Group
	}
	return Direct
}

func (t *senders) add(m Send) {
	s, known := t.this.by[m.From]
	if !known {
		s.to = t.last.by[m.From].to
	}
	if !s.streams && !m.ToGroup && s.to == m.To {
		s.streams = true
		t.this.streams++
	}
	s.to = m.To
	s.sends++
	t.this.by[m.From] = s
}

// mostlyStream reports whether most senders keep sending to one user. Those are programs, which
// usually wait for their answers, and so keep a queue that neither shrinks nor grows.
func (t *senders) mostlyStream() bool {
	most := func(s second) bool { return s.streams > max(1, len(s.by)/2) } // one alone may be a flood
	return most(t.this) || most(t.last)
}
