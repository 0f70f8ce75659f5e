package api

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// newGroupWorld is a world with groups. Alice's account is 7, and everyone else's is 8.
// She owns g_1 and has left g_left. Any other group does not exist. Users are named after
// what their actors answer.
func newGroupWorld(t testing.TB, change func(*Config)) *world {
	w := newWorld(t, func(c *Config) {
		c.RequestsBurst = 1 << 30
		if change != nil {
			change(c)
		}
	})
	w.script = groupScript
	return w
}

func groupScript(q *nodepb.Ask) (*nodepb.Answer, error) {
	a := &nodepb.Answer{}
	switch reserve := q.GetReserveGroup() != nil; {
	case q.GetGetDevices() != nil && q.GetDevice() == 1:
		a.Body = &nodepb.Answer_Devices{Devices: &nodepb.DeviceList{Account: 7, Full: true, Devices: []*storepb.DeviceRow{{Device: 1}, {Device: 2}}}}
	case q.GetListGroups() != nil && q.GetDevice() == 1:
		a.Body = &nodepb.Answer_GroupIds{GroupIds: &nodepb.GroupIDs{Account: 7, Groups: []string{"g_1", "g_gone", "g_left"}}}
	case q.GetUser() == "silent":
		return nil, errLost
	case q.GetUser() == "leaderless":
		return refused(fault.Unavailable, "", "no leader"), nil
	case q.GetUser() == "blocker", q.GetUser() == "g_left":
		return refused(fault.PermissionDenied, "", "no"), nil
	case q.GetUser() == "busy":
		return refused(fault.FailedPrecondition, fault.ReasonGroupLimit, "no"), nil
	case reserve && q.GetUser() != "nobody":
		a.Body = &nodepb.Answer_Reserved{Reserved: &nodepb.Reserved{Account: 8}}
	case q.GetUser() == "g_1" && q.GetSend() != nil:
		a.Body = &nodepb.Answer_Sent{Sent: &nodepb.Sent{Order: 4, Time: 5}}
	case q.GetUser() == "g_1", q.GetGroup().GetCreate() != nil:
		return groupAnswer(q.GetGroup()), nil
	default:
		return nil, nil
	}
	return a, nil
}

func groupAnswer(r *nodepb.GroupRequest) *nodepb.Answer {
	a := done()
	switch {
	case r.GetCreate() != nil, r.GetGet() != nil, r.GetUpdate() != nil:
		a.Body = &nodepb.Answer_Group{Group: &nodepb.GroupView{
			Settings: &storepb.GroupSettings{Name: "N", WhoMayAdd: storepb.GroupSettings_ADMINS}, MemberCount: 2, Order: 3, Role: storepb.GroupMember_OWNER,
		}}
	case r.GetListMembers() != nil:
		a.Body = &nodepb.Answer_GroupMembers{GroupMembers: &nodepb.GroupMembers{End: true, Members: []*storepb.GroupMember{
			{User: "alice", Account: 7, Role: storepb.GroupMember_OWNER}, {User: "bob", Account: 8},
		}}}
	case r.GetSetMember() != nil && r.GetSetMember().GetAccount() == 0 && r.GetSetMember().GetUser() != "bob", r.GetJoin() != nil && !r.GetJoin().GetReserved():
		a.Body = &nodepb.Answer_NeedsAccount{NeedsAccount: &nodepb.NeedsAccount{}}
	case r.GetHistory() != nil:
		a.Body = &nodepb.Answer_Page{Page: &nodepb.Page{UpTo: 9, Entries: []*storepb.Entry{
			{Body: &storepb.Entry_GroupEvent{GroupEvent: &storepb.GroupEvent{Group: "g_1", Order: 8, Change: storepb.GroupEvent_DELETED}}},
		}}}
	case r.GetReceipts() != nil:
		a.Body = &nodepb.Answer_GroupReceipts{GroupReceipts: &nodepb.GroupReceipts{Delivered: []string{"bob"}}}
	}
	return a
}

// What each call asks of which actor, and what it replies.
func TestGroupCalls(t *testing.T) {
	w := newGroupWorld(t, nil)
	ask := func(user, body string) string {
		return `{"user":"` + user + `","asker":"alice","device":1,` + body + `}`
	}
	group := func(body string) string { return ask("g_1", `"group":{"account":"7",`+body+`}`) }
	linked, reserve := ask("alice", `"getDevices":{}`), `"reserveGroup":{"group":"g_1"}`
	sum := sha256.Sum256([]byte("abc"))
	hash := `"hash":"` + base64.StdEncoding.EncodeToString(sum[:]) + `"`
	const view = `{"group":"g_1","name":"N","description":"","icon":"","type":"GROUP","whoMaySend":"EVERYONE","whoMayAdd":"ADMINS","memberCount":2,"order":"3","role":"OWNER"}`
	for _, c := range []struct {
		call, body string
		asked      []string // after the check of the device
		status     int
		want       string
	}{
		{"GET /v1/groups/g_1", ``, []string{group(`"get":{}`)}, 200, view},
		{"PATCH /v1/groups/g_1", `{"name":"","icon":null,"whoMaySend":"EVERYONE"}`, []string{group(`"update":{"name":"","whoMaySend":"EVERYONE"}`)}, 200, view},
		{"DELETE /v1/groups/g_1", ``, []string{group(`"delete":{}`)}, 204, ``},
		{"GET /v1/groups/g_1/members?after=+49", ``, []string{group(`"listMembers":{"after":"+49","limit":1024}`)}, 200,
			`{"members":[{"user":"alice","role":"OWNER"},{"user":"bob","role":"MEMBER"}],"next":"bob","end":true}`},
		{"PUT /v1/groups/g_1/members/bob", `{"role":"MEMBER"}`, []string{group(`"setMember":{"user":"bob","role":"MEMBER"}`)}, 204, ``},
		{"PUT /v1/groups/g_1/members/carol", ``,
			[]string{group(`"setMember":{"user":"carol"}`), ask("carol", reserve), group(`"setMember":{"user":"carol","account":"8"}`)}, 204, ``},
		{"PUT /v1/groups/g_1/members/blocker", ``, []string{group(`"setMember":{"user":"blocker"}`), ask("blocker", reserve)}, 403, `*`},
		{"PUT /v1/groups/g_left/members/carol", ``, []string{ask("g_left", `"group":{"account":"7","setMember":{"user":"carol"}}`)}, 403, `*`},
		{"DELETE /v1/groups/g_1/members/user:..", ``, []string{group(`"removeMember":{"user":".."}`)}, 204, ``},
		{"DELETE /v1/groups/g_1/invites/abc", ``, []string{group(`"revokeInvite":{` + hash + `}`)}, 204, ``},
		{"POST /v1/groups/g_1/join", `{"code":" ABC\n"}`,
			[]string{group(`"join":{` + hash + `}`), ask("alice", reserve), group(`"join":{` + hash + `,"reserved":true}`)}, 204, ``},
		{"GET /v1/groups/g_1/messages?after=7", ``, []string{group(`"history":{"after":"7","limit":100}`)}, 200,
			`{"messages":[{"groupEvent":{"group":"g_1","order":"8","deleted":{}}}],"next":"9","end":false}`},
		{"GET /v1/groups/g_1/receipts?order=2", ``, []string{group(`"receipts":{"order":"2"}`)}, 200, `{"delivered":["bob"],"read":[]}`},
		// Her mailbox is full of copies, which does not concern a group.
		{"POST /v1/messages", `{"id":"` + idText + `","to":{"group":"g_1"}}`,
			[]string{ask("g_1", `"send":{"origin":{"user":"alice","device":1},"to":"g_1","id":"AZNbPm8sek6dGyw9Tl9qew==","kind":1,"account":"7"}`)}, 200,
			`{"id":"` + idText + `","conversation":{"group":"g_1"},"order":"4","time":"5"}`},
	} {
		method, path, _ := strings.Cut(c.call, " ")
		if out := w.do(method, path, c.body); out.Code != c.status || !like(c.want, out.Body.String()) {
			t.Errorf("%s\n got  %d %s\n want %d %s", c.call, out.Code, out.Body, c.status, c.want)
		}
		if want := append([]string{linked}, c.asked...); !slices.Equal(w.asked, want) {
			t.Errorf("%s\n asked %s\n want  %s", c.call, w.asked, want)
		}
	}

	// The next page starts after the last id examined, even if that group is left out.
	want := `{"groups":[` + view + `],"next":"g_left","end":false}`
	if out := w.do("GET", "/v1/groups?after=g_0&limit=3", ""); out.Body.String() != want || w.asked[0] != ask("alice", `"listGroups":{"after":"g_0","limit":3}`) {
		t.Errorf("the list is %s, after %s", out.Body, w.asked)
	}
	if w.do("GET", "/v1/messages?conversation=group:g_1", ""); !slices.Equal(w.asked, []string{ask("alice", `"list":{"limit":100,"peer":"g_1"}`)}) {
		t.Errorf("the filter asked %s", w.asked)
	}
}

// A group's actor trusts the API to have checked the device.
func TestGroupCallsCheckTheDevice(t *testing.T) {
	w := newGroupWorld(t, nil)
	for route := range w.api.groups.Routes() {
		method, path, _ := strings.Cut(strings.NewReplacer("{group}", "g_1", "{user}", "bob", "{code}", "c", "receipts", "receipts?order=1").Replace(route), " ")
		body := ""
		if strings.HasSuffix(path, "join") || strings.HasSuffix(path, "preview") {
			body = `{"code":"c"}`
		}
		if out := w.do(method, path, body, "Authorization:", "Authorization: Bearer "+w.token(9)); out.Code != 401 || len(w.asked) != 1 {
			t.Errorf("%s from an unlinked device: %s, after %s", route, out.Body, w.asked)
		}
	}
}

// What is refused before any actor is asked, and the field that is named.
func TestGroupRefusals(t *testing.T) {
	w := newGroupWorld(t, func(c *Config) { c.GroupMembers = 3 })
	long := func(field string, n int) string { return fmt.Sprintf(`{%q:%q}`, field, strings.Repeat("x", n+1)) }
	for _, c := range []struct{ call, body, header, detail string }{
		{"POST /v1/groups", long("name", limits.GroupName), "", "name: must be at most 128 bytes"},
		{"POST /v1/groups", long("description", limits.GroupDescription), "", "description: must be at most 2048 bytes"},
		{"PATCH /v1/groups/g_1", long("icon", limits.GroupIcon), "", "icon: must be at most 256 bytes"},
		{"PATCH /v1/groups/g_1", `{"whoMayAdd":"admins"}`, "", "whoMayAdd: must be one of EVERYONE, ADMINS"},
		{"PATCH /v1/groups/g_1", `{"members":[]}`, "", "members: unknown field"},
		{"POST /v1/groups", `{"whoMaySend":""}`, "", "whoMaySend: must be one of"},
		{"POST /v1/groups", `{"type":"CHANNEL","whoMaySend":"EVERYONE"}`, "", "whoMaySend: must be ADMINS"},
		{"POST /v1/groups", `{"type":"ROOM"}`, "", "type: must be GROUP"},
		{"POST /v1/groups", `{"members":"bob"}`, "", "members: must be an array"},
		{"POST /v1/groups", `{"members":["bob",7]}`, "", "members[1]: must be a string"},
		{"POST /v1/groups", `{"members":[null]}`, "", "members[0]: must"},
		{"POST /v1/groups", `{"members":["bob","g_1"]}`, "", "members[1]: must not begin with g_"},
		{"POST /v1/groups", `{"members":["a","b","c"]}`, "", "members: a group can have at most 3 members"},
		{"POST /v1/groups", ``, `Idempotency-Key: ""`, "Idempotency-Key: must be 1 to 256 bytes"},
		{"POST /v1/groups", ``, "Idempotency-Key: " + strings.Repeat("k", 257), "Idempotency-Key: must be 1 to 256 bytes"},
		{"GET /v1/groups?after=bob", ``, "", "after: must begin with g_"},
		{"GET /v1/groups?limit=257", ``, "", "limit: must be 1 to 256"},
		{"GET /v1/groups/bob", ``, "", "group: must begin with g_"},
		{"GET /v1/groups/g_1/members?limit=0", ``, "", "limit: must be 1 to 1024"},
		{"PUT /v1/groups/g_1/members/g_2", ``, "", "user: must not begin with g_"},
		{"PUT /v1/groups/g_1/members/bob", `{"role":"KING"}`, "", "role: must be one of MEMBER, ADMIN, OWNER"},
		{"POST /v1/groups/g_1/invites", `{"ttl":"0s"}`, "", "ttl: must be a duration"},
		{"POST /v1/groups/g_1/invites", `{"ttl":"2161h"}`, "", "ttl: must be a duration"},
		{"POST /v1/groups/g_1/join", `{}`, "", "code: must be given"},
		{"GET /v1/groups/g_1/messages?after=-1", ``, "", "after: must be an order"},
		{"GET /v1/groups/g_1/receipts", ``, "", "order: must be the order"},
		{"GET /v1/messages?conversation=user:g_1", ``, "", "conversation.user: must not begin with g_"},
	} {
		method, path, _ := strings.Cut(c.call, " ")
		if out := w.do(method, path, c.body, c.header); !strings.Contains(out.Body.String(), `"detail":"`+c.detail) || len(w.asked) > 0 {
			t.Errorf("%s %.40s: %s, after %s", c.call, c.body, out.Body, w.asked)
		}
	}
}

func (w *world) askedFor(part string) (n int) {
	for _, q := range w.asked {
		if strings.Contains(q, part) {
			n++
		}
	}
	return n
}

// In a group that a backend creates through the server API, only admins can add members, unless the backend sets
// whoMayAdd.
func TestWhoMayAddToABackendsGroup(t *testing.T) {
	for body, want := range map[string]int{`{"owner":"alice"}`: 1, `{"owner":"alice","whoMayAdd":"EVERYONE"}`: 0} {
		w := newGroupWorld(t, func(c *Config) { c.APIKeys = anyKey{} })
		w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
			q.Device = 1 // the script answers only Alice's first device
			return groupScript(q)
		}
		out := w.do("POST", "/v1/server/groups", body, "Authorization:", withAPIKey)
		if out.Code != 201 || w.askedFor(`"whoMayAdd":"ADMINS"`) != want {
			t.Errorf("%s: %s, after %s", body, out.Body, w.asked)
		}
	}
}

func TestCreateGroupLeavesOutThoseWhoRefuse(t *testing.T) {
	w := newGroupWorld(t, func(c *Config) { c.GroupMembers = 5 })
	out := w.do("POST", "/v1/groups", `{"name":"N","whoMaySend":"ADMINS","members":["nobody","bob","alice","blocker","bob","busy"]}`)
	const notAdded = `"notAdded":[{"user":"nobody","code":"not_found"},{"user":"blocker","code":"permission_denied"},` +
		`{"user":"busy","code":"failed_precondition","reason":"too_many_groups"}]}`
	if body := out.Body.String(); out.Code != 201 || !regexp.MustCompile(`^\{"group":"g_[a-z2-7]{26}",`).MatchString(body) || !strings.HasSuffix(body, notAdded) {
		t.Errorf("%d %s", out.Code, body)
	}
	const create = `"group":{"account":"7","create":{"settings":{"name":"N","whoMaySend":"ADMINS"},"members":[{"user":"bob","account":"8"}]}}}`
	if w.askedFor("reserveGroup") != 5 || !strings.HasSuffix(w.asked[len(w.asked)-1], create) {
		t.Errorf("asked %s", w.asked)
	}
}

// A group must not silently lack a member whose shard was down. Nothing has been created
// then, so the outcome is known.
func TestCreateGroupFailsWithoutADefiniteAnswer(t *testing.T) {
	w := newGroupWorld(t, nil)
	for _, user := range []string{"silent", "leaderless"} {
		out := w.do("POST", "/v1/groups", `{"members":["bob","`+user+`"]}`)
		if out.Code != 503 || strings.Contains(out.Body.String(), fault.ReasonOutcomeUnknown) || w.askedFor(`"create"`) > 0 {
			t.Errorf("with %s: %s, after %s", user, out.Body, w.asked)
		}
	}
	w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
		if q.GetReserveGroup() != nil {
			return refused(fault.FailedPrecondition, fault.ReasonGroupLimit, "no"), nil
		}
		return groupScript(q)
	}
	if out := w.do("POST", "/v1/groups", `{"members":["bob"]}`); out.Code != 409 || len(w.asked) != 2 {
		t.Errorf("the caller is in too many groups: %s, after %s", out.Body, w.asked)
	}
}

func TestCreateGroupRetry(t *testing.T) {
	const id = "g_bpsan4fpzr5vlvy2bdxbl4bm7u" // what alice's "key" stands for
	w := newGroupWorld(t, nil)
	const body = `{"members":["bob","blocker"]}`
	if out := w.do("POST", "/v1/groups", body, "Idempotency-Key: key"); !like(`{"group":"`+id+`"*`, out.Body.String()) || w.askedFor(`"create"`) != 1 {
		t.Errorf("the first call: %s, after %s", out.Body, w.asked)
	}
	w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
		if q.GetUser() == id {
			return groupAnswer(q.GetGroup()), nil
		}
		return groupScript(q)
	}
	out := w.do("POST", "/v1/groups", body, `Idempotency-Key: "key"`)
	if out.Code != 201 || !like(`{"group":"`+id+`"*"notAdded":[{"user":"blocker"}]}`, out.Body.String()) || w.askedFor("reserveGroup")+w.askedFor(`"create"`) > 0 {
		t.Errorf("the retry: %s, after %s", out.Body, w.asked)
	}
}

// The largest group fits the body limit. It uses up a device's burst, whatever that is, and
// a client that waits as long as it is told is served.
func TestCreateGroupIsChargedByItsMembers(t *testing.T) {
	members := make([]string, limits.GroupMembersMax-1)
	for i := range members {
		members[i] = fmt.Sprintf(`"%064d"`, i)
	}
	body := `{"members":[` + strings.Join(members, ",") + `]}`
	w := newGroupWorld(t, func(c *Config) { c.GroupMembers, c.RequestsBurst = limits.GroupMembersMax, RequestsBurst })
	w.api.Drain() // refusals are not delayed
	if out := w.do("POST", "/v1/groups", body); out.Code != 201 || w.askedFor("reserveGroup") != limits.GroupMembersMax {
		t.Fatalf("%s, after %d requests", out.Body, len(w.asked))
	}
	w.clock.now = w.clock.now.Add(time.Second)
	var p rest.Problem
	out := w.do("POST", "/v1/groups", body)
	if err := json.Unmarshal(out.Body.Bytes(), &p); err != nil || out.Code != 429 || w.askedFor("reserveGroup") > 1 {
		t.Fatalf("a second later: %s, after %d requests", out.Body, len(w.asked))
	}
	w.clock.now = w.clock.now.Add(time.Duration(p.RetryAfterMs) * time.Millisecond)
	if out := w.do("POST", "/v1/groups", body); out.Code != 201 {
		t.Errorf("after %d ms: %s", p.RetryAfterMs, out.Body)
	}
}

func TestOnlyTheHashOfAnInvitationLeavesTheAPI(t *testing.T) {
	w := newGroupWorld(t, nil)
	seen := map[string]bool{}
	for body, life := range map[string]time.Duration{``: limits.GroupInviteLife, `{"ttl":"90s"}`: 90 * time.Second, `{"ttl":"2160h"}`: limits.GroupInviteLifeMax} {
		var invite struct {
			Code      string
			ExpiresAt time.Time
		}
		out, expires := w.do("POST", "/v1/groups/g_1/invites", body), w.clock.now.Add(life)
		if err := json.Unmarshal(out.Body.Bytes(), &invite); err != nil || out.Code != 201 || len(invite.Code) < 26 || seen[invite.Code] || !invite.ExpiresAt.Equal(expires) {
			t.Fatalf("%s: %d %s", body, out.Code, out.Body)
		}
		seen[invite.Code] = true
		hash := sha256.Sum256([]byte(invite.Code))
		want := fmt.Sprintf(`"createInvite":{"hash":%q,"expires":"%d"}`, base64.StdEncoding.EncodeToString(hash[:]), expires.UnixMilli())
		if w.askedFor(want) != 1 || w.askedFor(invite.Code) > 0 {
			t.Errorf("%s: asked %s", body, w.asked)
		}
	}
	w.script = func(*nodepb.Ask) (*nodepb.Answer, error) { return nil, errLost }
	if w.do("DELETE", "/v1/groups/g_1/invites/secret", ""); w.log.Len() == 0 || strings.Contains(w.log.String(), "secret") {
		t.Errorf("the log is %q", w.log)
	}
}

// A quarantined group neither fails the list, nor looks like one that the user has left.
func TestGroupListNamesQuarantined(t *testing.T) {
	w := newGroupWorld(t, nil)
	w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
		if q.GetUser() == "g_gone" {
			return refused(fault.Unavailable, fault.ReasonQuarantined, "no"), nil
		}
		return groupScript(q)
	}
	if out := w.do("GET", "/v1/groups", "").Body.String(); !strings.Contains(out, `"group":"g_1"`) || !strings.Contains(out, `"quarantined":["g_gone"]`) {
		t.Error(out)
	}
}
