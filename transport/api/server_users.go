package api

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/admin"
)

func (a *accountsAPI) serverUserRoutes() routes {
	const users = serverPath + "/users"
	const user, device = users + "/{id}", users + "/{id}/devices/{device}"
	return withAPIKey(routes{
		"GET " + users:               listUsers,
		"PUT " + user:                forUser(a.putUser),
		"GET " + user:                forUser(getUser),
		"DELETE " + user:             forUser(manages(&nodepb.ManageUser{Body: &nodepb.ManageUser_Delete{Delete: true}})),
		"PUT " + user + "/ban":       forUser(manages(&nodepb.ManageUser{Body: &nodepb.ManageUser_Banned{Banned: true}})),
		"DELETE " + user + "/ban":    forUser(manages(&nodepb.ManageUser{Body: &nodepb.ManageUser_Banned{}})),
		"POST " + user + "/devices":  forUser(a.linkFor),
		"POST " + device + "/tokens": forUser(a.tokenFor),
		"DELETE " + device:           forUser(unlinkFor),
	})
}

// forUser makes the user in the path the caller.
func forUser(h handler) handler {
	return func(c *call) (reply, *nodepb.Fault) {
		user, f := c.pathUser("id")
		if f == nil {
			f = c.actAs("id", user)
		}
		if f != nil {
			return reply{}, f
		}
		return h(c)
	}
}

// operatorRequest is a request of the admin API, to the caller's actor.
func operatorRequest(c *call, m *nodepb.ManageUser) *nodepb.Ask {
	return &nodepb.Ask{User: c.caller.user, Body: &nodepb.Ask_ManageUser{ManageUser: m}}
}

// manages returns a handler that sends a fixed request.
func manages(m *nodepb.ManageUser) handler {
	return func(c *call) (reply, *nodepb.Fault) {
		out, f := c.confirm(operatorRequest(c, m))
		return out, c.aboutCaller(f)
	}
}

// listUsers: GET /v1/server/users.
func listUsers(c *call) (reply, *nodepb.Fault) {
	after, limit := "", uint32(listDefault)
	if f := readQuery(c.r.URL, parameters{"after": idParameter(&after, ident.CheckUser), "limit": limitParameter(&limit, admin.UserPageMax)}); f != nil {
		return reply{}, f
	}
	if f := c.charge(int(limit) / asksPerToken); f != nil {
		return reply{}, f
	}
	users, end, f := c.Directory.List(c.context(), after, int(limit))
	if f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, admin.NewUserPage(after, users, end))
}

// getUser: GET /v1/server/users/{id}.
func getUser(c *call) (reply, *nodepb.Fault) {
	answer, f := c.ask(reads, operatorRequest(c, &nodepb.ManageUser{Body: &nodepb.ManageUser_Inspect{Inspect: true}}))
	if f != nil {
		return reply{}, c.aboutCaller(f)
	}
	return object(http.StatusOK, admin.NewUserDetails(answer.GetUserDetails()))
}

// putUser: PUT /v1/server/users/{id}. It ignores the registration mode.
func (a *accountsAPI) putUser(c *call) (reply, *nodepb.Fault) {
	name, hash, f := a.readUser(c)
	if f != nil {
		return reply{}, f
	}
	created, f := a.createUser(c, name, hash)
	status := http.StatusCreated
	if f == nil && !created {
		status, f = http.StatusOK, updateUser(c, name, hash)
	}
	if f != nil {
		return reply{}, f
	}
	return object(status, struct {
		User string `json:"user"`
	}{c.caller.user})
}

// readUser returns the name, or nil, and the hash of the password, or "".
func (a *accountsAPI) readUser(c *call) (name *string, hash string, f *nodepb.Fault) {
	var password *string
	if f := c.read(fields{"name": &name, "password": &password}); f != nil {
		return nil, "", f
	}
	if name != nil {
		f = atMost("name", *name, limits.Name)
	}
	if f != nil || password == nil {
		return name, "", f
	}
	if a.Tokens.External() {
		return nil, "", issuerOnly("password")
	}
	if f := newPassword("password", *password); f != nil {
		return nil, "", f
	}
	ctx, cancel := c.preparationContext()
	defer cancel()
	hash, err := a.Passwords.HashForOperator(ctx, *password)
	if err != nil {
		return nil, "", passwordFault(c, err)
	}
	return name, hash, nil
}

// createUser creates the caller's account unless it exists.
func (a *accountsAPI) createUser(c *call, name *string, hash string) (created bool, f *nodepb.Fault) {
	user := c.caller.user
	if _, exists, f := credentials(c, user); exists || f != nil {
		return false, f
	}
	if err := ident.CheckNewUser(user); err != nil {
		return false, invalid("id", err.Error())
	}
	names := c.Directory
	if a.Tokens.External() {
		names = nil // an issuer's ids may differ only in case
	}
	q, f := names.Registration(c.context(), user, *cmp.Or(name, new(string)), hash)
	if f != nil {
		return false, f
	}
	if _, f = c.confirm(q); hasCode(f, fault.AlreadyExists) {
		if _, exists, f := credentials(c, user); exists || f != nil { // a concurrent call has created it
			return false, f
		}
	}
	return f == nil, f
}

// updateUser sets the name and the password, if they are given.
func updateUser(c *call, name *string, hash string) (f *nodepb.Fault) {
	if name != nil {
		q := c.ownRequest()
		q.Body = &nodepb.Ask_PatchProfile{PatchProfile: &nodepb.PatchProfile{Name: name}}
		_, f = c.ask(writes, q)
	}
	if f == nil && hash != "" {
		_, f = c.confirm(operatorRequest(c, &nodepb.ManageUser{Body: &nodepb.ManageUser_Password{Password: hash}}))
	}
	if hasCode(f, fault.NotFound) {
		return fault.New(fault.Unavailable, "", "id: the account has just been deleted; try again")
	}
	return f
}

// linkFor: POST /v1/server/users/{id}/devices.
func (a *accountsAPI) linkFor(c *call) (reply, *nodepb.Fault) {
	if err := a.Tokens.Ready(); err != nil { // or the device would be linked without a token
		return reply{}, fault.New(fault.Unavailable, "", "%v", err)
	}
	m := &nodepb.LinkDevice{}
	f := c.read(fields{"deviceName": &m.Name, "backlog": &m.Backlog, "encryptedBacklog": &m.EncryptedBacklog, "replaceOldest": &m.ReplaceOldest})
	if f = cmp.Or(f, atMost("deviceName", m.GetName(), limits.DeviceName)); f != nil {
		return reply{}, f
	}
	hash, exists, f := credentials(c, c.caller.user)
	if !exists {
		return reply{}, cmp.Or(f, noSuchUser("id"))
	}
	m.Password = hash
	out, f := a.link(c, c.caller.user, m)
	return out, c.aboutCaller(f)
}

// tokenFor: POST /v1/server/users/{id}/devices/{device}/tokens.
func (a *accountsAPI) tokenFor(c *call) (reply, *nodepb.Fault) {
	device, f := pathDevice(c, "device")
	if f != nil {
		return reply{}, f
	}
	list, f := c.linked()
	if f != nil {
		return reply{}, f
	}
	if !slices.ContainsFunc(list.GetDevices(), func(d *storepb.DeviceRow) bool { return d.GetDevice() == device }) {
		return reply{}, fault.New(fault.NotFound, "", "device: there is no such device")
	}
	return a.tokenReply(c, c.caller.user, device, "")
}

// unlinkFor: DELETE /v1/server/users/{id}/devices/{device}.
func unlinkFor(c *call) (reply, *nodepb.Fault) {
	device, f := pathDevice(c, "device")
	if f != nil {
		return reply{}, f
	}
	return c.confirm(operatorRequest(c, &nodepb.ManageUser{Body: &nodepb.ManageUser_Unlink{Unlink: device}}))
}
