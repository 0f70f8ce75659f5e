package host

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// newOutage has a receiver of all messages that takes no event.
func newOutage(t *testing.T) (w jobWorld, alice, bob *phone) {
	w = newWebhookWorld(t, []string{"message.accepted"})
	w.level = feature.Newest
	phones := w.team("alice", "bob")
	return w, phones[0], phones[1]
}

// storedJobs returns the rows of all queues, after checking that the counters agree with them.
func (w jobWorld) storedJobs() (jobs []*storepb.Job) {
	w.t.Helper()
	counted := 0
	for _, r := range w.each() {
		err := r.rowsOf("").Scan(byte(mailbox.Job), nil, nil, func(_, value []byte) error {
			jobs = append(jobs, &storepb.Job{})
			return jobs[len(jobs)-1].UnmarshalVT(value)
		})
		if err != nil {
			w.t.Fatal(err)
		}
		for _, q := range r.jobs {
			counted += int(q.jobs)
		}
	}
	if counted != len(jobs) {
		w.t.Errorf("%d jobs are counted, and %d stored", counted, len(jobs))
	}
	return jobs
}

// expectWaiting lets time pass, and compares the payloads of the stored events, in any order.
func (w jobWorld) expectWaiting(after time.Duration, want ...string) {
	w.t.Helper()
	w.rest()
	w.jump(after)
	w.after(5 * time.Second)
	var got []string
	for _, j := range w.storedJobs() {
		var e storepb.WebhookEvent
		if err := e.UnmarshalVT(j.GetBody()); err != nil || j.GetExpires() <= w.now {
			w.t.Fatalf("the job %v is no event that may be sent: %v", j, err)
		}
		got = append(got, string(e.GetMessage().GetPayload()))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		w.t.Fatalf("%q wait, want %q", got, want)
	}
}

func control(payload string, target *nodepb.Ask) func(*nodepb.Send) {
	return func(m *nodepb.Send) {
		asControl(m)
		m.Payload, m.ReplyTo = []byte(payload), target.GetSend().GetId()
	}
}

func TestAnEventWaitsAsLongAsItsMessage(t *testing.T) {
	const timer = `{"timer":{"seconds":3600}}`
	w, alice, bob := newOutage(t)
	for _, to := range []string{"bob", team} {
		w.must(w.ask(to, alice.message("lasts", 0)))
	}
	for range limits.WebhookWindow + limits.JobsPerTick { // most are beyond the window
		w.must(w.ask(team, alice.message("has a ttl", time.Hour)))
		w.after(10 * time.Millisecond)
	}
	for _, to := range []string{"alice", team} {
		bob.sendTo(to, control(timer, nil))
		bob.sendTo(to)
	}
	w.expectWaiting(60*time.Hour, "lasts", "lasts", timer, timer)
	if want := limits.WebhookWindow + limits.JobsPerTick + 2; w.runner.expired != want {
		t.Errorf("%d drops were counted, want %d", w.runner.expired, want)
	}
	w.expectWaiting(limits.TimeToLive)
}

func TestEventsWaitADayWhileWebhooksAreOff(t *testing.T) {
	w, alice, _ := newOutage(t)
	alice.sendTo("bob")
	for _, r := range w.each() {
		r.SetWebhooks(nil, 0)
	}
	w.expectWaiting(23*time.Hour, "hi")
	w.expectWaiting(time.Hour)
}

func TestADeletedMessageLeavesItsEvents(t *testing.T) {
	const deletion = `{"delete":{}}`
	for _, to := range []string{"bob", team} {
		w, alice, bob := newOutage(t)
		secret, other := alice.message("secret", 0), alice.message("other", 0)
		w.must(w.ask(to, secret))
		w.rest()
		first := w.runner.open[0]
		w.runner.aside = map[job.Ref]*storepb.Job{first.Ref: first.Job}
		w.runner.finish()
		w.rest()

		alice.sendTo(to, control(`{"edit":{"text":"secret"}}`, secret))
		bob.fetch() // which makes space in the mailbox
		w.rest()
		w.must(w.ask(to, other))
		alice.sendTo(to, control(deletion, secret))
		bob.sendTo(to, control(deletion, other)) // only the author can
		w.rest()
		w.crash(shardOf(to))
		w.expectWaiting(pruneEvery, "other", deletion, deletion)
	}
}

func TestADeletedAccountsMessagesLeaveTheirEvents(t *testing.T) {
	w, alice, bob := newOutage(t)
	w.must(w.ask("bob", alice.message("for bob", 0)))
	w.must(w.ask("alice", bob.message("for alice", 0)))
	w.must(bob.request(&nodepb.Ask{Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}}))
	w.expectWaiting(pruneEvery, "for alice")
}

// Release 0.8 would never delete such a row.
func TestNoErasureIsStoredBelowItsLevel(t *testing.T) {
	w, alice, _ := newOutage(t)
	w.level = feature.Oldest
	m := alice.message("hi", 0)
	w.must(w.ask("bob", m))
	alice.sendTo("bob", control(`{"delete":{}}`, m))
	w.rest()
	if jobs := w.storedJobs(); len(jobs) != 2 {
		t.Errorf("stored: %v", jobs)
	}
}

// A deleted group's messages still wait for its absent members, so they wait for a bot too. A channel's posts end with it.
func TestOnlyADeletedChannelsMessagesLeaveTheirEvents(t *testing.T) {
	w, alice, _ := newOutage(t)
	w.must(alice.send("a message"))
	w.deleteTeam("alice")
	w.expectWaiting(pruneEvery, "a message")

	w = newWebhookWorld(t, []string{"message.accepted"})
	w.level = feature.Newest
	w.must(w.channel("alice", "bob")[0].send("a post"))
	w.expectWaiting(pruneEvery, "a post")
	w.deleteTeam("alice")
	w.expectWaiting(pruneEvery)
}
