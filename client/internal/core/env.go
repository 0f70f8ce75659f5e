package core

import (
	"bytes"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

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

// message is a send, a delivery or a post.
type message interface {
	GetKind() clientpb.Kind
	GetPayload() []byte
}

func (en *env) purgeIfDeletion(m message) {
	if MayDelete(m.GetKind(), m.GetPayload()) {
		en.do(Write{Purge: true})
	}
}

// MayDelete reports whether a message may be a deletion. A wrong yes only costs a Purge.
func MayDelete(kind clientpb.Kind, payload []byte) bool {
	return kind == clientpb.Kind_CONTROL && bytes.Contains(payload, []byte(`"delete"`))
}
