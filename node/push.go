package node

import (
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/internal/job"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/push"
)

func (n *Node) openPush() error {
	cfg, err := n.cfg.Push.senders()
	if err != nil {
		return err
	}
	cfg.Registry, cfg.VAPIDKey = n.registry, func() *ecdsa.PrivateKey { return n.agent.View().VAPIDKey() }
	cfg.VAPIDPublicKey = func() []byte { return n.agent.View().VAPIDPublicKey() }
	n.push = push.New(cfg)
	n.jobs.Handle(job.Push, n.sendPush)
	return nil
}

// sendPush makes one attempt at a push job. It first asks the user's actor, because the device
// may have acked, changed its target or been unlinked since the job was queued.
func (n *Node) sendPush(ctx context.Context, j job.Job) job.Result {
	p := &storepb.PushJob{}
	if err := p.UnmarshalVT(j.GetBody()); err != nil {
		return job.Result{Outcome: job.Drop, Err: wrap("decode the job", err)}
	}
	answer, err := n.askAboutPush(ctx, &nodepb.Ask{User: p.GetUser(), Body: &nodepb.Ask_GetPush{GetPush: &nodepb.GetPush{Job: p}}})
	if err != nil {
		return job.Result{Outcome: job.Retry, Err: wrap("look up the target", err)}
	}
	target := answer.GetPush().GetTarget()
	if target == nil {
		return job.Result{}
	}
	r := n.push.Send(ctx, target, push.Notification{
		User: p.GetUser(), Device: p.GetDevice(), Conversation: p.GetConversation(), Call: p.GetCall(), Urgent: p.GetUrgent(),
		Badge: answer.GetPush().GetBadge(), Expires: time.UnixMilli(int64(p.GetExpires())),
	})
	if r.Err != nil {
		r.Err = fmt.Errorf("notify device %d of %s at %s: %w", p.GetDevice(), p.GetUser(), target.GetDestination(), r.Err)
	}
	switch r.Outcome {
	case push.Retry:
		return job.Result{Outcome: job.Retry, After: r.RetryAfter, Err: r.Err}
	case push.Refused, push.Forbidden:
		return job.Result{Outcome: job.Drop, Err: r.Err}
	case push.Gone:
		drop := &nodepb.DropPushTarget{Device: p.GetDevice(), Target: target}
		if _, err := n.askAboutPush(ctx, &nodepb.Ask{User: p.GetUser(), Body: &nodepb.Ask_DropPushTarget{DropPushTarget: drop}}); err != nil {
			return job.Result{Outcome: job.Retry, Err: wrap("drop a dead target", err)}
		}
		n.cfg.Log.Debug("dropped a dead push target", "err", r.Err)
	}
	return job.Result{}
}

// askAboutPush treats a fault as an error. These requests fail only while the shard is unavailable.
func (n *Node) askAboutPush(ctx context.Context, q *nodepb.Ask) (*nodepb.Answer, error) {
	answer, err := n.requests.Ask(ctx, q)
	if f := answer.GetFault(); err == nil && f != nil {
		err = errors.New(f.GetMessage())
	}
	return answer, err
}
