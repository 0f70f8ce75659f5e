package api

import (
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const lookupPath = "/v1/contacts/lookup"

func contactRoutes() routes {
	gate := fromLevel(feature.Media, "the contact list")
	return routes{
		"GET /v1/contacts":           authenticated(gate(listContacts)),
		"PUT /v1/contacts/{user}":    authenticated(gate(setContact(true))), // not a rare change: clients import address books
		"DELETE /v1/contacts/{user}": authenticated(gate(setContact(false))),
		"POST " + lookupPath:         authenticated(fromLevel(feature.Media, "the lookup of users")(lookup)),
	}
}

// setContact answers alike whether or not the user exists.
func setContact(listed bool) handler {
	return func(c *call) (reply, *nodepb.Fault) {
		user, f := c.pathUser("user")
		if f != nil {
			return reply{}, f
		}
		m := &nodepb.SetContact{User: user, Listed: listed}
		if listed {
			if m.Generation, f = c.Directory.Generation(c.context(), user); f != nil {
				return reply{}, f
			}
		}
		q := c.ownRequest()
		q.Body = &nodepb.Ask_SetContact{SetContact: m}
		return c.confirm(q)
	}
}

func ownContacts(c *call, list *nodepb.ListContacts) (*nodepb.ContactList, *nodepb.Fault) {
	q := c.ownRequest()
	q.Body = &nodepb.Ask_ListContacts{ListContacts: list}
	return askFor(c, reads, q, (*nodepb.Answer).GetContacts)
}

// listContacts: GET /v1/contacts.
func listContacts(c *call) (reply, *nodepb.Fault) {
	after, limit, f := userPageQuery(c)
	if f != nil {
		return reply{}, f
	}
	page, f := ownContacts(c, &nodepb.ListContacts{After: after, Limit: limit})
	if f != nil {
		return reply{}, f
	}
	return userPage(c, "contacts", after, page)
}

// userPage answers with a page of ids under a name.
func userPage(c *call, name, after string, page *nodepb.ContactList) (reply, *nodepb.Fault) {
	users, next, f := withoutDeleted(c, after, page.GetContacts())
	if f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, map[string]any{name: users, "next": next, "end": page.GetEnd()})
}

// owner is one owner of a user name.
type owner interface {
	GetUser() string
	GetGeneration() uint32
}

// withoutDeleted returns the ids in a page, and the cursor after it. It leaves out deleted
// accounts, because their ids would stand for the next owners.
func withoutDeleted[O owner](c *call, after string, page []O) (users []string, next string, f *nodepb.Fault) {
	if len(page) > 0 {
		after = page[len(page)-1].GetUser()
	}
	users = make([]string, len(page))
	f = c.forEach(len(page), func(i int) *nodepb.Fault {
		generation, f := c.Directory.Generation(c.context(), page[i].GetUser())
		if generation <= page[i].GetGeneration() {
			users[i] = page[i].GetUser()
		}
		return f
	})
	return withoutEmpty(users), after, f
}

func withoutEmpty(ids []string) []string {
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" })
}

// lookup: POST /v1/contacts/lookup. No id is looked at until the caller's actor has durably
// counted all of them. The device's rate limit comes first, so that its refusal costs no ids.
func lookup(c *call) (reply, *nodepb.Fault) {
	var given []string
	if f := c.read(fields{"users": &given}); f != nil {
		return reply{}, f
	}
	users, f := distinctUsers("users", given, limits.LookupIDs)
	if f != nil {
		return reply{}, f
	}
	if f := c.charge(len(users) / asksPerToken); f != nil {
		return reply{}, f
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_ChargeLookup{ChargeLookup: &nodepb.ChargeLookup{Ids: uint32(len(users))}}
	if _, f := c.confirm(q); f != nil {
		return reply{}, f
	}
	if f := c.inParallel(len(users), func(i int) *nodepb.Fault {
		answer, f := c.ask(reads, &nodepb.Ask{User: users[i], Body: &nodepb.Ask_GetName{GetName: &nodepb.GetName{}}})
		if !answer.GetNameInfo().GetExists() {
			users[i] = ""
		}
		return f
	}); f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, map[string]any{"users": withoutEmpty(users)})
}

// owners returns the present owners of names, or else the next ones.
func owners(c *call, users []string) ([]*storepb.Contact, *nodepb.Fault) {
	owners := make([]*storepb.Contact, len(users))
	return owners, c.forEach(len(users), func(i int) *nodepb.Fault {
		generation, f := c.Directory.Generation(c.context(), users[i])
		owners[i] = &storepb.Contact{User: users[i], Generation: generation}
		return f
	})
}

// userPageQuery reads the query of a list that is ordered by user id.
func userPageQuery(c *call) (after string, limit uint32, f *nodepb.Fault) {
	limit = listDefault
	f = readQuery(c.r.URL, parameters{"after": idParameter(&after, ident.CheckUser), "limit": limitParameter(&limit, limits.PageEntries)})
	return after, limit, f
}
