package api

import (
	"cmp"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func (a *accountsAPI) profileRoutes() routes {
	return routes{
		"GET /v1/users/{id}":   authenticated(profile),
		"PATCH /v1/users/{id}": authenticatedChange(a.patchProfile),
	}
}

// profileView is a profile as its reader may see it.
type profileView struct {
	User     string       `json:"user"`
	Name     string       `json:"name,omitempty"`
	Picture  string       `json:"picture,omitempty"`
	About    string       `json:"about,omitempty"`
	Online   bool         `json:"online,omitempty"`
	LastSeen *time.Time   `json:"lastSeen,omitempty"`
	Privacy  *privacyView `json:"privacy,omitempty"` // one's own only
}

type privacyView struct {
	LastSeen string `json:"lastSeen"`
}

// profile: GET /v1/users/{id}.
func profile(c *call) (reply, *nodepb.Fault) {
	user, f := c.pathUser("id")
	if f != nil {
		return reply{}, f
	}
	// Any linked device may read a profile, so check the caller's device first.
	if _, f := c.linked(); f != nil {
		return reply{}, f
	}
	return showProfile(c, reads, user, &nodepb.Ask{
		User: user, Asker: c.caller.user, Device: c.caller.device, Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}},
	})
}

func showProfile(c *call, e effect, user string, q *nodepb.Ask) (reply, *nodepb.Fault) {
	v, f := askFor(c, e, q, (*nodepb.Answer).GetProfile)
	if f != nil {
		return reply{}, f
	}
	p := v.GetProfile()
	out := profileView{User: user, Name: p.GetName(), Picture: p.GetPicture(), About: p.GetAbout(), Online: v.GetOnline()}
	if v.GetLastSeen() != 0 && !v.GetOnline() {
		seen := fromMillis(v.GetLastSeen())
		out.LastSeen = &seen
	}
	if user == c.caller.user {
		out.Privacy = &privacyView{LastSeen: p.GetLastSeen().String()}
	}
	return object(http.StatusOK, out)
}

// patchProfile: PATCH /v1/users/{id}; what is left out stays.
func (a *accountsAPI) patchProfile(c *call) (reply, *nodepb.Fault) {
	if f := c.requireSelf(); f != nil {
		return reply{}, f
	}
	var patch nodepb.PatchProfile
	var seen *string
	if f := c.read(fields{"name": &patch.Name, "picture": &patch.Picture, "about": &patch.About, "privacy": fields{"lastSeen": &seen}}); f != nil {
		return reply{}, f
	}
	if f := cmp.Or(
		atMost("name", patch.GetName(), limits.Name),
		atMost("picture", patch.GetPicture(), limits.Picture),
		atMost("about", patch.GetAbout(), limits.About),
	); f != nil {
		return reply{}, f
	}
	var f *nodepb.Fault
	if patch.LastSeen, f = enum[storepb.Profile_Privacy]("privacy.lastSeen", seen); f != nil {
		return reply{}, f
	}
	if f := a.HoldPicture(c, "picture", patch.GetPicture(), c.caller.user); f != nil {
		return reply{}, f
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_PatchProfile{PatchProfile: &patch}
	return showProfile(c, writes, c.caller.user, q)
}
