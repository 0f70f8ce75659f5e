package history

import "slices"

// These events need [Checker.AllowRestores].
type (
	// BackingUp is recorded before a backup begins.
	BackingUp struct{}
	// Restored is recorded between the end of a cluster and its start from the last backup.
	Restored struct{}
	// Excepted is recorded before a Receipt that lists orders as undelivered.
	Excepted struct {
		Device Device
		Orders []Range
	}
)

// Range is a run of orders.
type Range struct {
	First uint64 `json:"first,string"`
	Last  uint64 `json:"last,string"`
}

func (e Excepted) device() Device { return e.Device }
func (BackingUp) device() Device  { return Device{} }
func (Restored) device() Device   { return Device{} }

// A restore changes the bits of a seq above eraShift.
const eraShift = 22

// acceptance is one order of a message. A message that a restore has lost may get another.
type acceptance struct {
	*message
	order uint64
}

// restores holds what outlasts a restore.
type restores struct {
	count  int
	at     int          // the event of the last restore
	kept   []acceptance // confirmed, and not lost since
	saved  int          // how many of kept the backup must hold
	isKept map[acceptance]bool
	seqs   map[acceptance]map[Device]uint64 // of its last delivery to each device
	open   map[direction][]acceptance       // by sender; no receipt has called them delivered
	top    map[Device]map[direction]uint64  // highest order delivered
	told   map[direction]uint64             // highest order that a receipt has covered, by sender
	except map[Device][]Range               // for its next receipt
}

// AllowRestores is for histories with restores, in which all users stay members of every group.
// From the first restore on, the checks of this file replace the others.
func (j *Checker) AllowRestores() {
	j.restores = &restores{
		isKept: map[acceptance]bool{}, seqs: map[acceptance]map[Device]uint64{}, open: map[direction][]acceptance{},
		top: map[Device]map[direction]uint64{}, told: map[direction]uint64{}, except: map[Device][]Range{},
	}
	for _, d := range j.devices {
		j.restores.top[d] = map[direction]uint64{}
	}
}

// checkAcrossRestores reports whether it has replaced the other checks of an event.
func (j *Checker) checkAcrossRestores(e Event) bool {
	r := j.restores
	switch e := e.(type) {
	case BackingUp:
		r.saved = len(r.kept)
	case Restored:
		for _, a := range r.kept[r.saved:] {
			delete(r.isKept, a)
		}
		r.count, r.at, r.kept = r.count+1, j.at, r.kept[:r.saved]
	case Resuming:
		j.begin(e.Device, e.Conn, e.After) // a restore forgets durable acks
	case Connecting, Sending:
		return false
	case Sent:
		// An earlier connection may still bring the answers of the lost cluster.
		if a := r.accept(j.message(e.ID), e.Order); j.states[e.Device].began >= r.at {
			r.kept, r.isKept[a] = append(r.kept, a), true
		}
	case Delivered:
		j.deliveredAcrossRestores(e)
	case Excepted:
		r.except[e.Device] = e.Orders
	case Receipt:
		j.receiptAcrossRestores(e)
		delete(r.except, e.Device)
	}
	return r.count > 0
}

func (r *restores) accept(m *message, order uint64) acceptance {
	a, dir := acceptance{m, order}, direction{m.by.User, m.to}
	if r.seqs[a] == nil {
		r.seqs[a], r.open[dir] = map[Device]uint64{}, append(r.open[dir], a)
	}
	return a
}

func (j *Checker) deliveredAcrossRestores(e Delivered) {
	r, m := j.restores, j.message(e.ID)
	if r.count > 0 {
		j.advance(e.Device, e.Conn, e.Seq, "deliver")
		j.consistent(m, e)
	}
	a, dir := r.accept(m, e.Order), m.direction()
	switch seq, again := r.seqs[a][e.Device]; {
	case again && seq != e.Seq && seq>>eraShift == e.Seq>>eraShift && e.Device.User == m.to:
		j.fault("%s got the direct message %s with seq %d and %d", e.Device, m.id, seq, e.Seq)
	case again: // a restore gives what waits a new seq
		r.seqs[a][e.Device] = e.Seq
	case e.Order <= r.top[e.Device][dir]:
		j.fault("%s got order %d from %s to %s after order %d", e.Device, e.Order, dir.from, dir.to, r.top[e.Device][dir])
	default:
		r.seqs[a][e.Device], r.top[e.Device][dir] = e.Seq, e.Order
	}
}

func (j *Checker) receiptAcrossRestores(e Receipt) {
	r, dir := j.restores, direction{e.Device.User, e.Peer}
	if e.By != e.Peer {
		return
	}
	r.told[dir] = max(r.told[dir], e.Delivered)
	r.open[dir] = slices.DeleteFunc(r.open[dir], func(a acceptance) bool {
		undelivered := slices.ContainsFunc(r.except[e.Device], func(u Range) bool { return u.First <= a.order && a.order <= u.Last })
		if undelivered && r.isKept[a] {
			j.fault("%s: a receipt lists %s as undelivered, though no restore has lost it", e.Device, a.id)
		}
		if undelivered || a.order > e.Delivered {
			return false
		}
		for _, d := range j.recipients(a) {
			if !slices.ContainsFunc(j.devices, func(x Device) bool { return x.User == d.User && r.seqs[a][x] != 0 }) {
				j.fault("%s: false receipt: %s, order %d to %s, never reached %s", e.Device, a.id, a.order, a.to, d.User)
				break
			}
		}
		return true
	})
}

// recipients leaves out the sender's other devices: a backup may lack a copy that was on its way.
func (j *Checker) recipients(a acceptance) []Device {
	return slices.DeleteFunc(slices.Clone(j.devices), func(d Device) bool { return d.User == a.by.User || d.User != a.to && !IsGroup(a.to) })
}

// completeAcrossRestores checks the system at rest.
func (j *Checker) completeAcrossRestores() {
	r := j.restores
	for i, a := range r.kept {
		for _, d := range j.recipients(a) {
			if !j.counts.Passes(SurvivesRestores, r.seqs[a][d] != 0) {
				j.fault("lost: %s from %s to %s, order %d, survived the restores but never reached %s", a.id, a.by, a.to, a.order, d)
			}
		}
		// A backup may also lack a receipt that was on its way.
		if i >= r.saved && r.told[direction{a.by.User, a.to}] < a.order {
			j.fault("%s got no receipt for order %d to %s", a.by.User, a.order, a.to)
		}
	}
}
