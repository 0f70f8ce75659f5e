package api

import (
	"encoding/base64"
	"encoding/binary"
	"net/http"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const statusesPath = "/v1/statuses"

func statusRoutes() routes {
	gate := fromLevel(feature.Media, "a status post")
	return routes{
		"POST " + statusesPath:         authenticatedChange(gate(postStatus)),
		"GET " + statusesPath:          authenticated(gate(listStatuses)),
		"DELETE /v1/statuses/{id}":     authenticated(gate(deleteStatus)),
		"POST /v1/statuses/{id}/views": authenticated(gate(viewStatus)),
		"GET /v1/statuses/{id}/views":  authenticated(gate(listViews)),
	}
}

// statusID names a post by its author and its time, so that any node finds it. It is no
// secret: the author's actor checks every request.
type statusID struct {
	user string
	time uint64
}

func (id statusID) String() string {
	return "s_" + base64.RawURLEncoding.EncodeToString(append(binary.BigEndian.AppendUint64(nil, id.time), id.user...))
}

func parseStatusID(field, text string) (statusID, *nodepb.Fault) {
	if data, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(text, "s_")); err == nil && len(data) > 8 {
		if id := (statusID{string(data[8:]), binary.BigEndian.Uint64(data)}); ident.CheckUser(id.user) == nil && id.String() == text {
			return id, nil
		}
	}
	return statusID{}, invalid(field, "must be the id of a status post")
}

// postStatus: POST /v1/statuses.
func postStatus(c *call) (reply, *nodepb.Fault) {
	post, only, f := readStatus(c)
	if f != nil {
		return reply{}, f
	}
	if post.Row.Only, f = owners(c, only); f != nil {
		return reply{}, f
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_PostStatus{PostStatus: post}
	answer, f := c.ask(writes, q)
	if f != nil {
		return reply{}, f
	}
	posts := answer.GetStatuses().GetPosts()
	if len(posts) != 1 {
		return reply{}, c.unexpected(writes)
	}
	at := posts[0].GetTime()
	return object(http.StatusCreated, map[string]any{"id": statusID{c.caller.user, at}.String(), "expiresAt": statusExpiry(at)})
}

// readStatus reads and validates a new post.
func readStatus(c *call) (post *nodepb.PostStatus, only []string, f *nodepb.Fault) {
	post = &nodepb.PostStatus{Row: &storepb.StatusRow{Kind: uint32(clientpb.Kind_TEXT)}}
	var name *string
	var except []string
	if f := c.read(fields{"kind": &name, "payload": &post.Payload, "only": &only, "except": &except}); f != nil {
		return nil, nil, f
	}
	kind, f := enum[clientpb.Kind]("kind", name)
	switch size := len(post.GetPayload()); {
	case f != nil:
	case size == 0:
		f = invalid("payload", "must be given")
	case size > limits.Payload:
		f = fault.New(fault.PayloadTooLarge, "", "payload: has %d bytes, and may have at most %d", size, limits.Payload)
	case only != nil && len(only) == 0: // treating it as absent would show the post to all contacts
		f = invalid("only", "must name a user, or be left out")
	case only != nil && len(except) > 0:
		f = invalid("except", "must not be given with only")
	}
	if f != nil {
		return nil, nil, f
	}
	if kind != nil && *kind != clientpb.Kind_KIND_UNSPECIFIED {
		post.Row.Kind = uint32(*kind)
	}
	post.Row.Size = uint32(len(post.GetPayload()))
	if only, f = distinctUsers("only", only, limits.StatusAudience); f == nil {
		post.Row.Except, f = distinctUsers("except", except, limits.StatusAudience)
	}
	return post, only, f
}

// viewStatus: POST /v1/statuses/{id}/views.
func viewStatus(c *call) (reply, *nodepb.Fault) {
	id, f := parseStatusID("id", c.r.PathValue("id"))
	if f == nil {
		_, f = c.linked()
	}
	if f != nil {
		return reply{}, f
	}
	return c.confirm(&nodepb.Ask{User: id.user, Asker: c.caller.user, Body: &nodepb.Ask_ViewStatus{ViewStatus: &nodepb.ViewStatus{Time: id.time}}})
}

// authorRequest is a request about the post in the path, which must be the caller's.
func authorRequest(c *call, remove bool) (*nodepb.Ask, *nodepb.Fault) {
	id, f := parseStatusID("id", c.r.PathValue("id"))
	if f == nil && id.user != c.caller.user {
		f = fault.New(fault.PermissionDenied, "", "id: is another user's status post")
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_ManageStatus{ManageStatus: &nodepb.ManageStatus{Time: id.time, Delete: remove}}
	return q, f
}

// deleteStatus: DELETE /v1/statuses/{id}.
func deleteStatus(c *call) (reply, *nodepb.Fault) {
	q, f := authorRequest(c, true)
	if f != nil {
		return reply{}, f
	}
	return c.confirm(q)
}

// listViews: GET /v1/statuses/{id}/views.
func listViews(c *call) (reply, *nodepb.Fault) {
	q, f := authorRequest(c, false)
	if f != nil {
		return reply{}, f
	}
	after, limit, f := userPageQuery(c)
	if f != nil {
		return reply{}, f
	}
	all, f := askFor(c, reads, q, (*nodepb.Answer).GetContacts)
	if f != nil {
		return reply{}, f
	}
	rest := slices.DeleteFunc(slices.Clone(all.GetContacts()), func(v *storepb.Contact) bool { return v.GetUser() <= after })
	n := min(len(rest), int(limit))
	return userPage(c, "users", after, &nodepb.ContactList{Contacts: rest[:n], End: n == len(rest)})
}
