package metarpc

import (
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/feature"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Serve handles a request to the meta group from any node, this one included. If this
// node does not lead the group, the response names the leader that it knows. Done is
// called once, perhaps before Serve returns, or never if the loop ends.
func Serve(m *control.Control, leader, from string, ask *controlpb.Request, done func(*controlpb.Response)) {
	if m == nil || !m.Leads() {
		done(&controlpb.Response{Outcome: controlpb.Outcome_ELSEWHERE, Leader: leader})
		return
	}
	if _, known := m.View().Node(from); known || ask.GetAdmit() != nil {
		perform(m, from, ask, done)
		return
	}
	// This node may have been deposed without knowing it, and the next leader may have
	// admitted the sender. So a refusal must rest on a confirmed read, not on the view.
	m.CheckMember(from, func(err error) {
		if err != nil {
			done(Response(err))
			return
		}
		perform(m, from, ask, done)
	})
}

// perform runs a request from a member, or a request for admission.
func perform(m *control.Control, from string, ask *controlpb.Request, done func(*controlpb.Response)) {
	simple := func(err error) { done(Response(err)) }
	record := func(value []byte, err error) {
		a := Response(err)
		if err == nil {
			a.Record = value
		}
		done(a)
	}
	switch b := ask.GetBody().(type) {
	case *controlpb.Request_Admit:
		admit(m, from, b.Admit, done)
	case *controlpb.Request_Ready:
		m.MarkReady(from, simple)
	case *controlpb.Request_Leave, *controlpb.Request_Remove:
		remove(m, ask, simple)
	case *controlpb.Request_Stopping:
		m.Expire(control.Member{Node: from, Incarnation: b.Stopping}, simple)
	case *controlpb.Request_CancelLeave:
		m.CancelLeave(number(b.CancelLeave), simple)
	case *controlpb.Request_RemoveAbsent:
		m.RemoveAbsent(b.RemoveAbsent, func(removed control.Member, err error) {
			a := Response(err)
			a.Removed = removed.Proto()
			done(a)
		})
	case *controlpb.Request_Invite:
		m.CreateInvite(time.Duration(b.Invite.GetLife())*time.Millisecond, b.Invite.GetFirst(), func(code string, expires time.Time, err error) {
			a := Response(err)
			a.Invite, a.Expires = code, uint64(expires.UnixMilli())
			done(a)
		})
	case *controlpb.Request_Redeem:
		m.Redeem(b.Redeem.GetCode(), b.Redeem.GetUser(), simple)
	case *controlpb.Request_Check:
		m.CheckInvite(b.Check.GetCode(), b.Check.GetUser(), simple)
	case *controlpb.Request_Rotate:
		m.RotateKey(simple)
	case *controlpb.Request_RetireKey:
		m.RetireKey(b.RetireKey, simple)
	case *controlpb.Request_AddApiKey:
		m.AddAPIKey(b.AddApiKey, simple)
	case *controlpb.Request_RevokeApiKey:
		m.RevokeAPIKey(b.RevokeApiKey, simple)
	case *controlpb.Request_ListApiKeys:
		m.APIKeys(func(keys []*controlpb.APIKey, err error) {
			a := Response(err)
			a.ApiKeys = keys
			done(a)
		})
	case *controlpb.Request_CheckReturning:
		m.CheckReturning(b.CheckReturning, simple)
	case *controlpb.Request_CheckKey:
		m.CheckPublicKey(b.CheckKey.GetNode(), b.CheckKey.GetPublicKey(), simple)
	case *controlpb.Request_GetRecord:
		m.Record(b.GetRecord, record)
	case *controlpb.Request_PutRecord:
		m.PutRecord(b.PutRecord, record)
	case *controlpb.Request_PutSettings:
		m.PutSettings(b.PutSettings, simple)
	case *controlpb.Request_RaiseLevel:
		m.RaiseLevel(feature.Level(b.RaiseLevel.GetLevel()), b.RaiseLevel.GetNodes(), b.RaiseLevel.GetDryRun(), simple)
	default:
		done(&controlpb.Response{Outcome: controlpb.Outcome_REFUSED, Reason: "the leader of the meta group does not support this request; it may run an older version"})
	}
}

// ServeView responds with the view v, which may be nil. A sender that is not a member
// gets it without the signing keys.
func ServeView(v *control.View, from string, done func(*controlpb.Response)) {
	if v == nil {
		done(&controlpb.Response{Outcome: controlpb.Outcome_UNAVAILABLE})
		return
	}
	done(&controlpb.Response{Outcome: controlpb.Outcome_DONE, View: v.ProtoFor(from)})
}

// number converts a member's number. It returns 0, which no member has, if n is out of
// range.
func number(n uint32) uint16 {
	if n > 1<<16-1 {
		return 0
	}
	return uint16(n)
}

func remove(m *control.Control, ask *controlpb.Request, done func(error)) {
	switch force := ask.GetRemove() != 0; {
	case ask.GetMember() != "":
		m.RemoveByID(ask.GetMember(), force, done)
	case force:
		m.Remove(number(ask.GetRemove()), done)
	default:
		m.Leave(number(ask.GetLeave()), done)
	}
}

func admit(m *control.Control, from string, p *controlpb.Member, done func(*controlpb.Response)) {
	candidate := control.Candidate(p)
	if candidate.Node != from {
		done(&controlpb.Response{Outcome: controlpb.Outcome_REFUSED, Reason: "node " + from + " claims to be " + candidate.Node})
		return
	}
	m.Admit(candidate, func(_ control.Member, err error) {
		a := Response(err)
		if err == nil {
			a.View = m.View().ProtoFor(from)
		}
		done(a)
	})
}
