package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// profileFeature is a user's name, picture, about text and privacy setting.
func profileFeature() userFeature {
	return userFeature{handlers: []handler{
		{
			body: (*nodepb.Ask_GetProfile)(nil), public: true, run: (*stepper).profile,
		},
		{body: (*nodepb.Ask_PatchProfile)(nil), run: (*stepper).patchProfile},
		{body: (*nodepb.Ask_UsesMedia)(nil), public: true, run: (*stepper).usesMedia},
	}}
}

func (t *stepper) usesMedia(ask *nodepb.Ask) {
	if !t.exists() || t.account.GetProfile().GetPicture() != ask.GetUsesMedia().GetId() {
		t.fail(ask, fault.New(fault.NotFound, "", "id: is not the user's picture"))
		return
	}
	t.done(ask)
}

func (t *stepper) patchProfile(ask *nodepb.Ask) {
	m := ask.GetPatchProfile()
	if t.account.Profile == nil {
		t.account.Profile = &storepb.Profile{}
	}
	p := t.account.GetProfile()
	if m.Name != nil {
		p.Name = m.GetName()
	}
	if m.Picture != nil {
		p.Picture = m.GetPicture()
	}
	if m.About != nil {
		p.About = m.GetAbout()
	}
	if m.LastSeen != nil && m.GetLastSeen() != p.GetLastSeen() {
		p.LastSeen = m.GetLastSeen()
		t.effect(actor.Rewatch{})
	}
	t.putAccount()
	t.profile(ask)
}

// profile answers with the part of the profile that the asker may see.
func (t *stepper) profile(ask *nodepb.Ask) {
	if !t.exists() {
		t.fail(ask, fault.New(fault.NotFound, "", "user: there is no such user"))
		return
	}
	own := ask.GetAsker() == t.id
	p := t.account.GetProfile()
	v := &nodepb.ProfileView{Profile: &storepb.Profile{Name: p.GetName(), Picture: p.GetPicture(), About: p.GetAbout()}}
	if own {
		v.Profile.LastSeen = p.GetLastSeen()
	}
	if t.presenceVisibleTo(ask.GetAsker()) {
		v.Online, v.LastSeen = t.online(), t.lastSeen()
	}
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Profile{Profile: v}})
}
