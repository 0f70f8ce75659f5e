package core

import "time"

// env is what every part uses: the configuration, and the time, randomness and effects of this step.
type env struct {
	cfg  Config
	now  time.Time
	roll float64 // random in [0,1), new at each step
	out  []Effect

	dirty    bool // something was written and not synced
	unsynced int  // results of sends that were written and not synced
}

func (en *env) begin(now time.Time, roll float64) { en.now, en.roll, en.out = now, roll, nil }

func (en *env) do(e Effect) { en.out = append(en.out, e) }

// write emits a Write. With sync and no records, it syncs earlier writes if there
// are any.
func (en *env) write(sync bool, records ...Record) {
	if sync && len(records) == 0 && !en.dirty {
		return
	}
	en.dirty = !sync
	if sync {
		en.unsynced = 0
	}
	en.do(Write{Records: records, Sync: sync})
}
