package host

import (
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// report enqueues one webhook event for each message number from first to last. The number is the message's id.
func (w jobWorld) report(first, last int) {
	for i := first; i <= last; i++ {
		e := &storepb.WebhookEvent{User: "bob", Message: &storepb.Message{From: "alice", Id: fmt.Append(nil, i)}}
		if w.tell("alice", enqueueInput{actor.Webhook(hook.MessageAccepted, "", e)}); i%100 == 0 {
			w.rest()
		}
	}
	w.rest()
}

// dropEvent removes a message whose event is queued, and returns how many rows the removal read.
func (w jobWorld) dropEvent(message int) int {
	w.t.Helper()
	store, waiting := w.shards[1].store, w.stored(1, "", mailbox.Job)
	before := store.rowsRead
	drop := &nodepb.DropEvents{Queue: uint32(job.Webhooks), To: "bob", Id: fmt.Append(nil, message)}
	w.tell(ident.DirectoryPrefix, &nodepb.Ask{Body: &nodepb.Ask_DropEvents{DropEvents: drop}})
	read := store.rowsRead - before

	if w.rest(); w.stored(1, "", mailbox.Job) != waiting-1 {
		w.t.Errorf("the removal of message %d has left %d of %d events", message, w.stored(1, "", mailbox.Job), waiting)
	}
	return read
}

// While a receiver is down, a moderator's removal must not read the whole queue.
func TestRemovalReadsOneWindowOfEvents(t *testing.T) {
	const events = 5 * limits.WebhookWindow
	w := newJobWorld(t, limits.WebhookQueue)
	w.report(1, events)
	w.crash(1)
	w.rest()
	for _, message := range []int{1, limits.WebhookWindow, limits.WebhookWindow + 1, events} {
		if read := w.dropEvent(message); read > limits.WebhookWindow+10 {
			t.Errorf("the removal of message %d has read %d rows", message, read)
		}
	}

	for w.stored(1, "", mailbox.Job) > 0 && len(w.runner.finish()) > 0 {
		w.rest()
	}
	if jobs, index := w.stored(1, "", mailbox.Job), w.stored(1, "", mailbox.JobIndex); jobs+index > 0 {
		t.Errorf("%d jobs and %d index rows are left", jobs, index)
	}
}

// An event has no index row if it was queued before the upgrade, or while the queue was short. A removal must still
// find the event.
func TestRemovalFindsEventsWithoutAnIndexRow(t *testing.T) {
	const old = 2 * limits.WebhookWindow
	w := newJobWorld(t, limits.WebhookQueue)
	w.level = feature.Level13
	w.report(1, old)
	if n := w.stored(1, "", mailbox.JobIndex); n != 0 {
		t.Fatalf("%d index rows at level 13", n)
	}
	w.level = feature.Newest
	w.report(old+1, old+10)
	w.dropEvent(old)
	w.dropEvent(old + 1)

	for range 2 {
		w.runner.finish()
		w.rest()
	}
	w.report(old+11, old+11)
	w.dropEvent(old + 10)
	w.dropEvent(old + 11)
}

// These bytes are a fixture of level 14: the queue's only job, number 7, is the indexed event of the message "1".
func TestStoredEventIndexOpens(t *testing.T) {
	w := newJobWorld(t, limits.WebhookQueue)
	own := w.shards[1].rowsOf("").Base
	for key, value := range map[string]string{
		"q\x00":                                 "\x08\x06\x10\x07\x18\x01\x20\x80\x02\x28\x01",
		"j\x00\x00\x00\x00\x00\x00\x00\x00\x07": "\x0a\x0a\x12\x03bob\x1a\x03\x0a\x011\x52\x011",
		"I\x00\x011\x00\x00\x00\x00\x00\x00\x00\x07": "",
	} {
		w.shards[1].store.Put([]byte(string(own)+key), []byte(value))
	}
	w.crash(1)
	w.rest()
	if w.dropEvent(1); w.stored(1, "", mailbox.JobIndex) != 0 {
		t.Error("the index row is left")
	}
}
