// Package profile keeps a user's name, picture, about text and privacy settings, and what a backend adds.
package profile

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/plug"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// User is what a profile needs of its user.
type User interface {
	plug.User
	// ShowsPresenceTo reports whether another user may see when this one is online.
	ShowsPresenceTo(user string) bool
	// Ignores reports whether this user has blocked the given user.
	Ignores(user string) bool
	Presence() (online bool, lastSeen uint64)
	// TellGroupsStatus tells the user's groups whether it is a bot, among other things.
	TellGroupsStatus()
}

// Feature is one user's profile. It is stored in the account row.
type Feature struct{ user User }

// New returns the profile of a user.
func New(user User) Feature { return Feature{user} }

// Spec returns what the feature adds to the user's actor.
func Spec() plug.Spec[Feature] {
	return plug.Spec[Feature]{Handlers: []plug.Handler[Feature]{
		{Body: (*nodepb.Ask_GetProfile)(nil), From: plug.AnyUser, Run: Feature.get},
		{Body: (*nodepb.Ask_PatchProfile)(nil), From: plug.OwnDeviceOrServer, Run: Feature.patch},
		{Body: (*nodepb.Ask_UsesMedia)(nil), From: plug.Anyone, Run: Feature.usesMedia},
	}}
}

func (f Feature) usesMedia(ask *nodepb.Ask) {
	if !f.user.Exists() || f.user.Account().GetProfile().GetPicture() != ask.GetUsesMedia().GetId() {
		f.user.Fail(ask, fault.New(fault.NotFound, "", "id: is not the user's picture"))
		return
	}
	f.user.Done(ask)
}

func (f Feature) patch(ask *nodepb.Ask) {
	m := ask.GetPatchProfile()
	if f.user.Account().Profile == nil {
		f.user.Account().Profile = &storepb.Profile{}
	}
	p := f.user.Account().GetProfile()
	if m.Name != nil {
		p.Name = m.GetName()
	}
	if m.Picture != nil {
		p.Picture = m.GetPicture()
	}
	if m.About != nil {
		p.About = m.GetAbout()
	}
	if m.Groups != nil {
		p.Groups = m.GetGroups()
	}
	if m.ReadReceipts != nil && m.GetReadReceipts() != p.GetReadReceipts() {
		p.ReadReceipts = m.GetReadReceipts()
		if p.GetReadReceipts() == storepb.Profile_EVERYONE && f.user.Context().Level >= feature.ReceiptsPeriods {
			p.ReceiptsPeriod++
		}
	}
	if m.Data != nil {
		p.Data = m.GetData()
	}
	if m.Bot != nil && m.GetBot() != p.GetBot() {
		p.Bot = m.GetBot()
		f.user.TellGroupsStatus()
	}
	if m.LastSeen != nil && m.GetLastSeen() != p.GetLastSeen() {
		p.LastSeen = m.GetLastSeen()
		f.user.Effect(actor.Rewatch{})
	}
	f.user.SaveAccount()
	f.get(ask)
}

// get answers with the part of the profile that the asker may see.
func (f Feature) get(ask *nodepb.Ask) {
	if !f.user.Exists() {
		f.user.Fail(ask, fault.New(fault.NotFound, "", "user: there is no such user"))
		return
	}
	own := ask.GetAsker() == f.user.ID()
	p := f.user.Account().GetProfile()
	v := &nodepb.ProfileView{Profile: PublicPart(p)}
	if own {
		v.Profile.LastSeen, v.Profile.Groups, v.Profile.ReadReceipts = p.GetLastSeen(), p.GetGroups(), p.GetReadReceipts()
	}
	if f.user.Ignores(ask.GetAsker()) {
		v.Profile.Picture, v.Profile.About = "", "" // a blocked user sees the profile as if these fields were unset
	}
	if f.user.ShowsPresenceTo(ask.GetAsker()) {
		v.Online, v.LastSeen = f.user.Presence()
	}
	f.user.Answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Profile{Profile: v}})
}

// PublicPart copies what every user may see of a profile.
func PublicPart(p *storepb.Profile) *storepb.Profile {
	return &storepb.Profile{
		Name: p.GetName(), Picture: p.GetPicture(), About: p.GetAbout(), Data: p.GetData(), Bot: p.GetBot(),
	}
}
