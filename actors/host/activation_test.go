package host

import (
	"errors"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/user"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The store fails in the middle of a step: the shard reports it once, and stores and answers nothing.
func TestFailedReadInAStepStopsTheShard(t *testing.T) {
	w := newWorld(t)
	w.load = user.Kind(user.DefaultSettings()).Load
	w.lead(1)
	w.tell("bob", &nodepb.Ask{Request: 1, Body: &nodepb.Ask_Register{Register: &nodepb.Register{}}})
	w.settle()
	w.trace.Reset()

	w.shards[1].store.broken = errors.New("input/output error")
	w.tell("bob", &nodepb.Send{Origin: &nodepb.Origin{Conn: 7, User: "alice", Device: 1}, Id: make([]byte, 16)})
	w.after(time.Second)
	w.expect(`FAIL host: shard 1: read the rows of "bob": input/output error`)
}
