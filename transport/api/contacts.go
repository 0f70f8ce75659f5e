package api

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const lookupPath = "/v1/contacts/lookup"

func (a *API) contactRoutes() routes {
	gate := func(h handler) handler { return a.fromMediaLevel("the contact list", h) }
	return routes{
		"GET /v1/contacts":           a.authenticated(gate(a.listContacts)),
		"PUT /v1/contacts/{user}":    a.authenticated(gate(a.setContact(true))), // not a rare change: clients import address books
		"DELETE /v1/contacts/{user}": a.authenticated(gate(a.setContact(false))),
		"POST " + lookupPath:         a.authenticated(a.fromMediaLevel("the lookup of users", a.lookup)),
	}
}

// fromMediaLevel refuses a call while some node may not know its requests.
func (a *API) fromMediaLevel(what string, h handler) handler {
	return func(c *call) (reply, *nodepb.Fault) {
		if f := a.cfg.Level().Require(feature.Media, what); f != nil {
			return reply{}, f
		}
		return h(c)
	}
}

// setContact answers alike whether or not the user exists.
func (a *API) setContact(listed bool) handler {
	return func(c *call) (reply, *nodepb.Fault) {
		user, f := c.pathUser("user")
		if f != nil {
			return reply{}, f
		}
		m := &nodepb.SetContact{User: user, Listed: listed}
		if listed {
			if m.Generation, f = a.cfg.Directory.Generation(c.context(), user); f != nil {
				return reply{}, f
			}
		}
		q := c.ownRequest()
		q.Body = &nodepb.Ask_SetContact{SetContact: m}
		return a.confirm(c, q)
	}
}

func (a *API) askContacts(c *call, q *nodepb.Ask) (*nodepb.ContactList, *nodepb.Fault) {
	answer, f := a.ask(c, reads, q)
	if f == nil && answer.GetContacts() == nil {
		f = a.unexpected(c, reads)
	}
	return answer.GetContacts(), f
}

func (a *API) ownContacts(c *call, list *nodepb.ListContacts) (*nodepb.ContactList, *nodepb.Fault) {
	q := c.ownRequest()
	q.Body = &nodepb.Ask_ListContacts{ListContacts: list}
	return a.askContacts(c, q)
}

// listContacts: GET /v1/contacts.
func (a *API) listContacts(c *call) (reply, *nodepb.Fault) {
	after, limit, f := userPageQuery(c)
	if f != nil {
		return reply{}, f
	}
	page, f := a.ownContacts(c, &nodepb.ListContacts{After: after, Limit: limit})
	if f != nil {
		return reply{}, f
	}
	return a.userPage(c, "contacts", after, page)
}

func userPageQuery(c *call) (after string, limit uint32, f *nodepb.Fault) {
	limit = listDefault
	f = readQuery(c.r.URL, parameters{"after": idParameter(&after, ident.CheckUser), "limit": limitParameter(&limit, limits.PageEntries)})
	return after, limit, f
}

// userPage answers with a page of ids under a name. It leaves out deleted accounts, because
// their ids would stand for the next owners.
func (a *API) userPage(c *call, name, after string, page *nodepb.ContactList) (reply, *nodepb.Fault) {
	list := page.GetContacts()
	if len(list) > 0 {
		after = list[len(list)-1].GetUser()
	}
	users := make([]string, len(list))
	if f := a.forEach(c, len(list), func(i int) *nodepb.Fault {
		generation, f := a.cfg.Directory.Generation(c.context(), list[i].GetUser())
		if generation <= list[i].GetGeneration() {
			users[i] = list[i].GetUser()
		}
		return f
	}); f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, map[string]any{name: withoutEmpty(users), "next": after, "end": page.GetEnd()})
}

func withoutEmpty(ids []string) []string {
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" })
}

// distinctUsers validates a field with user ids, and drops repeats.
func distinctUsers(field string, ids []string, most int) ([]string, *nodepb.Fault) {
	if len(ids) > most {
		return nil, invalid(field, fmt.Sprintf("has %d ids, and may have at most %d", len(ids), most))
	}
	users, seen := []string{}, map[string]bool{}
	for i, id := range ids {
		if err := ident.CheckUser(id); err != nil {
			return nil, invalid(fmt.Sprintf("%s[%d]", field, i), err.Error())
		}
		if !seen[id] {
			users, seen[id] = append(users, id), true
		}
	}
	return users, nil
}

// lookup: POST /v1/contacts/lookup. No id is looked at until the caller's actor has durably
// counted all of them. The device's rate limit comes first, so that its refusal costs no ids.
func (a *API) lookup(c *call) (reply, *nodepb.Fault) {
	var given []string
	if f := c.read(fields{"users": &given}); f != nil {
		return reply{}, f
	}
	users, f := distinctUsers("users", given, limits.LookupIDs)
	if f != nil {
		return reply{}, f
	}
	if f := a.charge(c, len(users)/asksPerToken); f != nil {
		return reply{}, f
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_ChargeLookup{ChargeLookup: &nodepb.ChargeLookup{Ids: uint32(len(users))}}
	if _, f := a.confirm(c, q); f != nil {
		return reply{}, f
	}
	if f := inParallel(c, len(users), func(i int) *nodepb.Fault {
		answer, f := a.ask(c, reads, &nodepb.Ask{User: users[i], Body: &nodepb.Ask_GetName{GetName: &nodepb.GetName{}}})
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
func (a *API) owners(c *call, users []string) ([]*storepb.Contact, *nodepb.Fault) {
	owners := make([]*storepb.Contact, len(users))
	return owners, a.forEach(c, len(users), func(i int) *nodepb.Fault {
		generation, f := a.cfg.Directory.Generation(c.context(), users[i])
		owners[i] = &storepb.Contact{User: users[i], Generation: generation}
		return f
	})
}
