package conns

import "github.com/rookery-im/rookery/internal/limits"

// Frames that end no message, fragments and pings, reach no session and count in no rate,
// and a million of them fit into a few megabytes. Nothing forbids them, so nothing is refused:
// but who brings more than limits.Crumbs in one read stands in line to be read again, and the
// line moves by one in a tick. So all who do that together have a small part of the loop. Who
// brings fewer each time is bounded by the turns of a round alone.

// crumblers is that line; a connection stands in it once.
type crumblers struct {
	line  []ID
	moved tick
}

// crumbled takes in how many such frames one read has brought.
func (c *Conns) crumbled(id ID, r *record, crumbs int) {
	if crumbs <= limits.Crumbs || r.state != open || c.mustNotRead(r) {
		return
	}
	c.pause(id, r, pausedByCrumbs)
	r.flags |= ownDelay
	c.crumblers.line = append(c.crumblers.line, id)
}

// nextCrumbler has the first of the line read again, where it is time for that.
func (c *Conns) nextCrumbler() {
	q := &c.crumblers
	for ; len(q.line) > 0 && q.moved != c.now; q.line = q.line[1:] {
		if r := c.findOpen(q.line[0]); r != nil {
			c.unpause(q.line[0], r, pausedByCrumbs)
			q.moved = c.now
		}
	}
}
