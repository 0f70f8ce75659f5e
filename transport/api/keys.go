package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const prekeysPath = "/v1/prekeys"

func keyRoutes() routes {
	gate := fromLevel(feature.Keys, "the key directory")
	return routes{
		"PUT " + prekeysPath:                authenticatedChange(gate(putKeys)),
		"GET " + prekeysPath:                authenticated(gate(func(c *call) (reply, *nodepb.Fault) { return ownKeys(c, reads, &nodepb.PutKeys{}) })),
		"GET /v1/users/{id}/identities":     authenticated(gate(keysOfUser(false))),
		"POST /v1/users/{id}/prekeys/claim": authenticated(gate(keysOfUser(true))),
		"POST /v1/identities":               authenticated(gate(keysOfUsers(false))),
		"POST /v1/prekeys/claim":            authenticated(gate(keysOfUsers(true))),
	}
}

// putKeys: PUT /v1/prekeys.
func putKeys(c *call) (reply, *nodepb.Fault) {
	m := &nodepb.PutKeys{Identity: &storepb.IdentityRow{}}
	id := m.GetIdentity()
	if f := c.read(fields{
		"suite": &id.Suite, "identity": &id.Identity, "registrationId": &id.RegistrationId, "certificate": &id.Certificate,
		"prekeys": array{limits.Prekeys, func(item json.RawMessage, path string) *nodepb.Fault {
			key, f := readPrekey(item, path)
			m.Prekeys = append(m.Prekeys, key)
			return f
		}},
	}); f != nil {
		return reply{}, f
	}
	if f := cmp.Or(atMost("suite", id.GetSuite(), limits.KeyName), atMost("identity", string(id.GetIdentity()), limits.KeyBytes),
		atMost("certificate", string(id.GetCertificate()), limits.KeyBytes)); f != nil {
		return reply{}, f
	}
	return ownKeys(c, writes, m)
}

func readPrekey(item json.RawMessage, path string) (*storepb.Prekey, *nodepb.Fault) {
	k := &storepb.Prekey{}
	if f := put(item, fields{"kind": &k.Kind, "id": &k.Id, "key": &k.Key, "signature": &k.Signature, "lastResort": &k.LastResort}, path); f != nil {
		return nil, f
	}
	required := func(field, value string, most int) *nodepb.Fault {
		if value == "" {
			return invalid(path+field, "is required")
		}
		return atMost(path+field, value, most)
	}
	return k, cmp.Or(required(".kind", k.GetKind(), limits.KeyName), required(".id", k.GetId(), limits.KeyName),
		required(".key", string(k.GetKey()), limits.KeyBytes), atMost(path+".signature", string(k.GetSignature()), limits.KeyBytes))
}

func checkDevice(field string, device uint32) *nodepb.Fault {
	if device == 0 {
		return invalid(field, "must be a device's number, from 1")
	}
	return nil
}

func ownKeys(c *call, e effect, m *nodepb.PutKeys) (reply, *nodepb.Fault) {
	q := c.ownRequest()
	q.Body = &nodepb.Ask_PutKeys{PutKeys: m}
	keys, f := askFor(c, e, q, (*nodepb.Answer).GetKeys)
	if f != nil {
		return reply{}, f
	}
	counts := keys.GetCounts()
	if counts == nil {
		counts = map[string]uint32{}
	}
	return object(http.StatusOK, map[string]any{"counts": counts})
}

type deviceKeys struct {
	User           string   `json:"user"`
	Device         uint32   `json:"device"`
	Suite          string   `json:"suite,omitempty"`
	Identity       []byte   `json:"identity,omitempty"`
	RegistrationID uint32   `json:"registrationId,omitempty"`
	Certificate    []byte   `json:"certificate,omitempty"`
	Prekeys        []prekey `json:"prekeys,omitzero"`
}

type prekey struct {
	Kind       string `json:"kind"`
	ID         string `json:"id"`
	Key        []byte `json:"key"`
	Signature  []byte `json:"signature,omitempty"`
	LastResort bool   `json:"lastResort,omitempty"`
}

// keysOf asks one user's actor. It leaves out the devices without keys, unless all is set.
func keysOf(c *call, user string, m *nodepb.GetKeys, all bool) (devices []deviceKeys, keys *nodepb.Keys, f *nodepb.Fault) {
	e := reads
	if m.GetClaim() {
		e = writes
	}
	keys, f = askFor(c, e, &nodepb.Ask{User: user, Asker: c.caller.user, Device: c.caller.device, Body: &nodepb.Ask_GetKeys{GetKeys: m}}, (*nodepb.Answer).GetKeys)
	devices = []deviceKeys{}
	for _, d := range keys.GetDevices() {
		id := d.GetIdentity()
		if id == nil && !all {
			continue
		}
		shown := deviceKeys{user, d.GetDevice(), id.GetSuite(), id.GetIdentity(), id.GetRegistrationId(), id.GetCertificate(), nil}
		if m.GetClaim() {
			shown.Prekeys = []prekey{}
		}
		for _, k := range d.GetPrekeys() {
			shown.Prekeys = append(shown.Prekeys, prekey{k.GetKind(), k.GetId(), k.GetKey(), k.GetSignature(), k.GetLastResort()})
		}
		devices = append(devices, shown)
	}
	return devices, keys, f
}

// keysOfUser: GET /v1/users/{id}/identities and POST /v1/users/{id}/prekeys/claim.
func keysOfUser(claim bool) handler {
	return func(c *call) (reply, *nodepb.Fault) {
		m := &nodepb.GetKeys{Claim: claim}
		user, f := c.pathUser("id")
		if f == nil && claim {
			f = c.read(fields{"devices": array{limits.KeyLookups, func(item json.RawMessage, path string) *nodepb.Fault {
				var device uint32
				f := put(item, &device, path)
				m.Devices = append(m.Devices, device)
				return cmp.Or(f, checkDevice(path, device))
			}}})
		}
		if f == nil {
			_, f = c.linked()
		}
		if f != nil {
			return reply{}, f
		}
		devices, keys, f := keysOf(c, user, m, false)
		if f == nil && !keys.GetExists() {
			f = fault.New(fault.NotFound, "", "id: there is no such user")
		}
		if f != nil {
			return reply{}, f
		}
		return object(http.StatusOK, map[string]any{"devices": devices})
	}
}

// keysOfUsers: POST /v1/identities and POST /v1/prekeys/claim. Unknown users and devices are left out.
func keysOfUsers(claim bool) handler {
	return func(c *call) (reply, *nodepb.Fault) {
		users, only, f := readKeyTargets(c, claim)
		if f == nil {
			_, f = c.linked()
		}
		if f != nil {
			return reply{}, f
		}
		found, answers := make([][]deviceKeys, len(users)), make([]*nodepb.Keys, len(users))
		if f := c.forEach(len(users), func(i int) (f *nodepb.Fault) {
			found[i], answers[i], f = keysOf(c, users[i], &nodepb.GetKeys{Claim: claim, Devices: only[users[i]]}, !claim)
			return f
		}); f != nil {
			return reply{}, f
		}
		body := map[string]any{"devices": append([]deviceKeys{}, slices.Concat(found...)...)}
		if !claim && c.Level() >= feature.Recovery {
			body["hadKeys"] = hadKeys(users, answers)
		}
		return object(http.StatusOK, body)
	}
}

// hadKeys selects the users who have no device now, and once had one with keys.
func hadKeys(users []string, answers []*nodepb.Keys) []string {
	selected := []string{}
	for i, user := range users {
		if answers[i].GetHadKeys() {
			selected = append(selected, user)
		}
	}
	return selected
}

// readKeyTargets returns the distinct users of a request, and the devices of those that it does not name whole.
func readKeyTargets(c *call, claim bool) (users []string, only map[string][]uint32, f *nodepb.Fault) {
	var whole, partly []string
	only = map[string][]uint32{}
	body := fields{"users": &whole}
	if claim {
		body["devices"] = array{limits.KeyLookups, func(item json.RawMessage, path string) *nodepb.Fault {
			var user string
			var device uint32
			if f := put(item, fields{"user": &user, "device": &device}, path); f != nil {
				return f
			}
			if err := ident.CheckUser(user); err != nil {
				return invalid(path+".user", err.Error())
			}
			partly, only[user] = append(partly, user), append(only[user], device)
			return checkDevice(path+".device", device)
		}}
	}
	if f = c.read(body); f == nil {
		users, f = distinctUsers("users", whole, limits.KeyLookups)
	}
	for _, user := range users {
		delete(only, user)
	}
	for _, user := range partly {
		if !slices.Contains(users, user) {
			users = append(users, user)
		}
	}
	if f == nil && len(users) > limits.KeyLookups {
		f = invalid("users", fmt.Sprintf("together with devices, names %d users, and may name at most %d", len(users), limits.KeyLookups))
	}
	return users, only, f
}
