package session

import (
	"maps"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// attachWindow bounds the Attach requests that have no response yet, by connection.
//
// Without it, a storm of hellos queues up at the leaders until every response comes too late, and
// each timeout adds a Detach and another hello. A request keeps its place when its session closes,
// because the leader still has to process it.
type attachWindow map[uint64]openAttach

type openAttach struct {
	user  string
	since int64 // see env.clock
}

func (w attachWindow) full() bool { return len(w) >= limits.AttachWindow }

// leaderChanged frees the places of requests that went to a former leader.
func (w attachWindow) leaderChanged(affected func(user string) bool) {
	maps.DeleteFunc(w, func(_ uint64, a openAttach) bool { return affected(a.user) })
}

// expire frees the places of requests that may be lost.
func (w attachWindow) expire(now int64, after time.Duration) {
	maps.DeleteFunc(w, func(_ uint64, a openAttach) bool { return now-a.since >= after.Microseconds() })
}

// tell sends an Attach, which takes a place unless it is refused.
func (w attachWindow) tell(e *env, s *session, attach *nodepb.Attach) error {
	w[s.conn] = openAttach{s.user, e.clock()} // first, because the response may come at once
	err := e.users.Tell(s.user, attach)
	if err != nil {
		delete(w, s.conn)
	}
	return err
}

// watchWindow does the same for Watch requests, each of which may load an actor. It has the time
// at which each was sent. Only the queued watches wait for space.
type watchWindow map[openWatch]int64

type openWatch struct {
	conn uint64
	user string
}

func (w watchWindow) full() bool { return len(w) >= limits.AttachWindow }

func (w watchWindow) leaderChanged(affected func(user string) bool) {
	maps.DeleteFunc(w, func(open openWatch, _ int64) bool { return affected(open.user) })
}

func (w watchWindow) expire(now int64) {
	maps.DeleteFunc(w, func(_ openWatch, since int64) bool { return now-since >= retryUnanswered.Microseconds() })
}

func (w watchWindow) tell(e *env, user string, watch *nodepb.Watch) error {
	open := openWatch{watch.GetOrigin().GetConn(), user}
	if !w.full() {
		w[open] = e.clock()
	}
	err := e.users.Tell(user, watch)
	if err != nil {
		delete(w, open)
	}
	return err
}
