package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// These stories of the simulation are about the order of one device's messages.

// pauseAnswer makes the answer to the device's next lookup wait until resume is called. arrived is closed once the server has given it.
func (d *simDevice) pauseAnswer() (arrived <-chan struct{}, resume func()) {
	given, resumed := make(chan struct{}), make(chan struct{})
	wait := sync.OnceFunc(func() {
		close(given)
		<-resumed
	})
	resume = sync.OnceFunc(func() { close(resumed) })
	d.s.t.Cleanup(resume)
	d.s.locked(func() { d.lookedUp = wait })
	return given, resume
}

// withhold keeps the answer to a message from its device until resume is called, and with it all later frames.
func (d *simDevice) withhold(m *simMessage) (resume func()) {
	m.withheld = make(chan struct{})
	resume = sync.OnceFunc(func() { close(m.withheld) })
	d.s.t.Cleanup(resume)
	return resume
}

// writeMany writes messages for a user, and returns a function that queues them.
func (s *simulation) writeMany(d *simDevice, u *simUser, n int) (list []*simMessage, queue func()) {
	var drafts []client.Draft
	for range n {
		m, draft := s.write(d, u, nil)
		list, drafts = append(list, m), append(drafts, draft)
	}
	return list, func() {
		for i, m := range list {
			s.enqueue(m, drafts[i])
		}
	}
}

func (s *simulation) awaitResults(d *simDevice) {
	s.poll(func() []string { return unless(len(d.Unsent()) == 0, "%s has messages without a result", d) })
}

// sendRefusedAgain does what an app does once its recipient is back.
func (s *simulation) sendRefusedAgain(list []*simMessage) {
	for _, m := range list {
		s.must(fmt.Sprint("send ", m, " again"), func(ctx context.Context) error {
			_, err := m.from.Send(ctx, client.Draft{ID: m.id, To: m.conversation(), Payload: []byte(m.text)})
			return err
		})
	}
}

// loggedOut returns Anna's device, which knows that Dan has logged out. Dan has a recovery key.
func (s *simulation) loggedOut() (anna *simDevice, dan *simUser) {
	anna, phone := s.devices[0], s.devices[3]
	s.say(anna, phone.user, nil)
	s.makeKey(phone)
	phone.rest()
	s.unlink(phone, phone)
	s.say(anna, phone.user, nil)
	anna.rest()
	return anna, phone.user
}

// Dan logs in while the answer that he has no device is on its way. That answer refuses only Anna's first message.
func TestPeopleKeepTheOrderForSomeoneWhoLogsIn(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, dan := s.loggedOut()
	arrived, resume := anna.pauseAnswer()
	list, queue := s.writeMany(anna, dan, 3)
	queue()
	<-arrived
	s.recover(s.link(dan))
	resume()

	s.awaitResults(anna)
	s.sendRefusedAgain(list)
	s.judge()
}

// Anna's program writes a message before it has taken the refusal of the one before. Dan is back by then.
func TestPeopleKeepTheOrderBehindARefusalThatIsNotTaken(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, dan := s.loggedOut()
	anna.stop()
	first := s.queue(anna, dan, nil)
	s.awaitResults(anna)
	s.recover(s.link(dan))

	m, draft := s.write(anna, dan, nil)
	draft.After = first.id
	_, err := anna.Send(t.Context(), draft)
	if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Reason != client.ReasonNoReadableDevice {
		t.Fatalf("%s has passed %s: %v", m, first, err)
	}
	s.send(s.write(anna, dan, nil)) // a program that gives both up is not stuck
	s.locked(func() {
		if last := s.messages[len(s.messages)-1]; last.order == 0 {
			t.Errorf("%s was refused", last)
		}
	})
}

// All 30 messages leave before the answer to the second comes, which makes two round trips. A device
// that waits for approval adds lookups.
func TestPeopleSendThirtyMessagesInFourRoundTrips(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, dan := s.devices[0], s.devices[3].user
	for _, situation := range []string{"a first contact", "an unapproved device"} {
		anna.rest()
		list, queue := s.writeMany(anna, dan, 30)
		resume, before := anna.withhold(list[1]), 0
		s.locked(func() { before = anna.keyRequests })
		_, queued := anna.pauseAnswer() // as on a slow network, the first lookup outlasts the writing
		queue()
		queued()
		s.await(func() []string { return unless(list[29].order != 0, "%s: %s waits for an answer", situation, list[29]) })
		s.locked(func() {
			if trips := 2 + anna.keyRequests - before; trips > 4 {
				t.Errorf("%s: %d round trips", situation, trips)
			}
		})
		resume()
		s.awaitResults(anna)
		s.link(dan)
		s.say(anna, dan, nil)
	}
	s.judge()
}

// Dan's devices change after the first of Anna's messages, so the server refuses all that follow it.
func TestPeopleKeepTheOrderWhenDevicesChangeInABurst(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 0)
	anna, phone := s.devices[0], s.devices[3]
	dan := phone.user
	s.letIn(s.link(anna.user))
	s.makeKey(phone)
	burst := func(change func()) []*simMessage {
		list, queue := s.writeMany(anna, dan, 50)
		resume := anna.withhold(list[0])
		queue()
		s.await(func() []string { return unless(list[0].copyOn(phone).read != 0, "%s has not read %s", phone, list[0]) })
		change()
		resume()
		s.awaitResults(anna)
		return list
	}

	var laptop *simDevice
	list := burst(func() {
		laptop = s.link(dan)
		s.recover(laptop)
	})
	s.judge()
	s.locked(func() {
		for _, m := range list[1:] {
			if c := m.copyOn(laptop); c.read == 0 || c.placeholder != 0 {
				t.Errorf("%s was not readable at once: %s", m, s.fate(m))
			}
		}
	})

	list = burst(func() {
		s.unlink(laptop, laptop)
		phone.rest()
		s.unlink(phone, phone)
	})
	s.recover(s.link(dan))
	s.sendRefusedAgain(list[1:])
	s.judge()
}

// answered counts a request for keys, and may delay the answer to a lookup.
func (d *simDevice) answered(r *http.Request) {
	var wait func()
	d.s.locked(func() {
		if slices.Contains([]string{"/v1/identities", "/v1/prekeys/claim"}, r.URL.Path) {
			d.keyRequests++
		}
		if r.URL.Path == "/v1/identities" {
			wait = d.lookedUp
		}
	})
	if wait != nil {
		wait()
	}
}
