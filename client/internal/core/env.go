package core

import "time"

func (m *Machine) begin(now time.Time, roll float64) { m.now, m.roll, m.out = now, roll, nil }

func (m *Machine) do(e Effect) { m.out = append(m.out, e) }

// write emits a Write. With sync and no records, it syncs earlier writes if there
// are any.
func (m *Machine) write(sync bool, records ...Record) {
	if sync && len(records) == 0 && !m.dirty {
		return
	}
	m.dirty = !sync
	if sync {
		m.outbox.unsynced = 0
	}
	m.do(Write{Records: records, Sync: sync})
}
