package observe

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

func traceOf(t *testing.T, user string) (*Tracer, *Trace) {
	tracer := &Tracer{}
	trace, err := tracer.Start(user)
	if err != nil {
		t.Fatal(err)
	}
	return tracer, trace
}

// A flood must cost a bounded amount of memory, and the operator must learn what is missing.
func TestTraceCountsWhatItDrops(t *testing.T) {
	tracer, trace := traceOf(t, "bob")
	for range limits.TraceEvents + 7 {
		tracer.Note(Event{What: Accepted, From: "ann", To: "bob"}, Event{What: Accepted, From: "ann", To: "cat"})
	}
	events := trace.Take()
	if last := events[len(events)-1]; len(events) != limits.TraceEvents+1 || last.What != Dropped || last.Lines != 7 {
		t.Errorf("%d events, ending with %+v", len(events), last)
	}
}

// A client may put content into any field, and a hook may quote it.
func TestRefusalShowsNoFreeText(t *testing.T) {
	tracer, trace := traceOf(t, "bob")
	send := &clientpb.Send{Id: "secret", To: &clientpb.Conversation{Peer: &clientpb.Conversation_User{User: "a secret"}}}
	tracer.RefusedFrame("bob", 1, send, fault.New(fault.InvalidArgument, "", "secret"))
	tracer.RefusedFrame("bob", 1, nil, fault.New(fault.PermissionDenied, fault.ReasonSendRefused, "secret"))
	if events := trace.Take(); len(events) != 2 || strings.Contains(fmt.Sprint(events), "secret") {
		t.Errorf("got %+v", events)
	}
}

// A push job has only a seq, but the operator searches for an id.
func TestPushGetsTheIDOfItsEntry(t *testing.T) {
	tracer, trace := traceOf(t, "bob")
	tracer.Note(Event{What: Stored, ID: "his", User: "bob", Seq: 4}, Event{What: Stored, ID: "hers", From: "bob", User: "ann", Seq: 4})
	tracer.Note(Event{What: Pushed, User: "bob", Seq: 4})
	if push := trace.Take()[2]; push.ID != "his" {
		t.Errorf("got %+v", push)
	}
}

// With more actors than it keeps, a measurement says so, and its sums stay complete.
func TestMeasurementIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		time.AfterFunc(time.Millisecond, func() {
			for i := range limits.TopActors + 1 {
				m.Add(Place{Actor: strconv.Itoa(i), Shard: 1}, "", Work{Steps: 1})
			}
			m.Add(Place{Actor: "7", Shard: 1}, "", Work{LoopTime: time.Second})
		})
		top, err := m.Measure(t.Context(), time.Second)
		if err != nil || !top.Partial || len(top.Actors) != limits.TopRows {
			t.Fatalf("%d actors, partial %v, error %v", len(top.Actors), top.Partial, err)
		}
		if top.Actors[0].Actor != "7" || top.Shards[0].Steps != limits.TopActors+1 {
			t.Errorf("the busiest are %+v and %+v", top.Actors[0], top.Shards[0])
		}
	})
}
