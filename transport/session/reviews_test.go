package session

import (
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/review"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// hookScene also plays the before-send hook.
type hookScene struct {
	*scene
	asked map[byte]func(review.Verdict)
}

func newHookScene(t *testing.T) hookScene {
	s := hookScene{newScene(t, nil), map[byte]func(review.Verdict){}}
	s.g.ExpectHook()
	s.g.UseHook(s, func(func()) bool { return false }) // the loop's queue is always full
	s.attach()
	t.Cleanup(func() {
		if s.g.Closed(7); s.g.reviews.bytes != 0 || len(s.g.reviews.lines) != 0 {
			t.Errorf("%d bytes in %d lines are left", s.g.reviews.bytes, len(s.g.reviews.lines))
		}
	})
	return s
}

func (s hookScene) Timeout() time.Duration { return time.Second }

func (s hookScene) Ask(_ string, _ uint32, m *nodepb.Send, done func(review.Verdict)) {
	s.asked[m.GetId()[15]] = done
}

func (s hookScene) answer(v review.Verdict, ids ...byte) {
	for _, id := range ids {
		s.asked[id](v)
	}
	s.g.Sweep()
	s.g.Flush()
}

func (s hookScene) refuseProbe(id byte) {
	s.reply(&nodepb.Refused{Tag: s.tagOf(id), Fault: fault.New(fault.FailedPrecondition, fault.ReasonDevicesMismatch, "")})
}

func refusal() review.Verdict {
	return review.Verdict{Refusal: fault.New(fault.PermissionDenied, fault.ReasonSendRefused, "no")}
}

// Verdicts come in any order, and a refusal holds up nothing.
func TestReviewKeepsTheOrder(t *testing.T) {
	s := newHookScene(t)
	s.write(sendLine(1), sendLine(2), sendLine(3), strings.Replace(sendLine(4), "bob", "eve", 1))
	s.answer(review.Verdict{}, 4, 3)
	s.answer(refusal(), 2)
	s.expect("eve: send 4 after 0 …")
	s.answer(review.Verdict{}, 1)
	s.refuseProbe(2)
	s.expect("bob: send 1 after 0 …", "bob: send 2 after 1 …", "bob: send 3 after 2 …", errorLine(2, "permission_denied"))
}

// A send without a verdict will be repeated, so none may overtake it, unless it was a duplicate.
func TestFailedReviewHoldsUpLaterSends(t *testing.T) {
	s := newHookScene(t)
	s.write(sendLine(1), sendLine(2), sendLine(3), sendLine(4))
	s.answer(review.Verdict{}, 3)
	s.answer(review.Verdict{Refusal: fault.Unchecked()}, 1, 2)
	s.expect("bob: send 1 after 0 …")
	s.reply(&nodepb.Sent{Tag: 1, Order: 1, Duplicate: true})
	s.expect("bob: send 2 after 1 …", `< {"ref":1,"sent"…`)
	s.refuseProbe(2)
	s.expect(errorLine(2, "unavailable"), errorLine(3, "failed_precondition"), errorLine(4, "failed_precondition"))
	s.write(sendLine(2), sendLine(3))
	s.answer(review.Verdict{}, 4, 3, 2)
	s.expect("bob: send 5 after 1 id 2 …", "bob: send 6 after 5 id 3 …")
}

// Neither a change of leader nor the end of the session lets a waiting send through.
func TestRetriesSkipSendsInReview(t *testing.T) {
	s := newHookScene(t)
	s.write(sendLine(1), sendLine(2), sendLine(3))
	s.answer(review.Verdict{}, 1)
	s.g.Unknown(7)
	s.answer(review.Verdict{}, 2)
	s.retryAfter(limits.RetryEvery)
	s.expect("bob: send 1 after 0 …", "bob: send 1 after 0 …", "bob: send 2 after 1 …")
	s.g.Closed(7)
	s.answer(review.Verdict{}, 3)
	s.expect("alice: detach")
}

// The hook does not see drafts, so recipients must not either.
func TestHookTurnsDraftsIntoTyping(t *testing.T) {
	s := newHookScene(t)
	s.write(`{"typing":{"conversation":{"user":"bob"},"id":"` + uuidOf(1) + `","draft":"spam"}}`)
	if m := s.told[0].(*nodepb.Typing); m.GetDraft() != "" || !m.GetOn() {
		t.Error(m)
	}
}

// A session that wakes must seal its rewrites so that the device's next session can open them,
// also if the hook is turned on while it sleeps.
func TestHibernationKeepsTheSecret(t *testing.T) {
	s := newScene(t, nil)
	s.g.ExpectHook()
	s.attach()
	s.g.table.find(7).secret = review.Secret{1}
	if !s.hibernate() || s.g.table.find(7).secret != (review.Secret{1}) || len(s.g.table.hibernated.secrets) != 0 {
		t.Error("the secret did not move to the record and back")
	}
}
