package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: %v, want %v", what, err, want)
	}
}

func createGroup(t *testing.T, c *client.Client, members ...string) string {
	t.Helper()
	g, notAdded, err := c.CreateGroup(t.Context(), client.GroupDraft{Name: "club", Members: members})
	if err != nil || len(notAdded) > 0 {
		t.Fatal(notAdded, err)
	}
	return g.ID
}

// groupLine describes a message or a group event, and is empty for other events.
func groupLine(e client.Event) string {
	switch e := e.(type) {
	case *client.Message:
		return fmt.Sprintf("%d %s: %s", e.Order, e.From.User, e.Payload)
	case *client.GroupEvent:
		return strings.TrimSpace(fmt.Sprintf("%d %s %s %v %s", e.Order, e.By, e.Change, e.Members, e.Settings.Name))
	}
	return ""
}

// nextLines takes events until it has n messages and group events.
func nextLines(t *testing.T, c *client.Client, n int) []string {
	t.Helper()
	var lines []string
	for len(lines) < n {
		if line := groupLine(next[client.Event](t, c)); line != "" {
			lines = append(lines, line)
		}
	}
	must(t, c.Ack(t.Context()))
	return lines
}

func wantLines(t *testing.T, who string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s:\n got %q\nwant %q", who, got, want)
	}
}

// Every group call, and the event that each change becomes in both encodings.
func TestGroupLife(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t), t.Context()
	bobs := n.person("bob")
	bobs.Encoding = client.JSON
	alice, bob, carol := open(t, n.person("alice")), open(t, bobs), open(t, n.person("carol"))

	g, notAdded, err := alice.CreateGroup(ctx, client.GroupDraft{
		Name: "club", Description: "books", Icon: "m1", WhoMayAdd: client.AdminsOnly, Members: []string{"bob", "nobody"},
	})
	must(t, err)
	want := client.Group{ID: g.ID, MemberCount: 2, Order: 1, Role: client.RoleOwner, GroupSettings: client.GroupSettings{
		Name: "club", Description: "books", Icon: "m1", WhoMaySend: client.AllMembers, WhoMayAdd: client.AdminsOnly,
	}}
	if g != want || !slices.Equal(notAdded, []client.NotAdded{{User: "nobody", Code: client.ErrNotFound}}) {
		t.Errorf("created %+v without %v", g, notAdded)
	}
	if e := next[*client.GroupEvent](t, bob); e.Settings != want.GroupSettings || e.Group != g.ID || e.Seq == 0 || e.Time == 0 {
		t.Errorf("the first event is %+v", e)
	}
	want.Role = client.RoleMember
	if list, err := bob.Groups(ctx); err != nil || !slices.Equal(list, []client.Group{want}) {
		t.Errorf("bob's groups: %+v, %v", list, err)
	}
	_, err = carol.Group(ctx, g.ID)
	wantError(t, "an outsider reads", err, client.ErrPermissionDenied)
	_, err = carol.Send(ctx, client.GroupText(g.ID, "hi"))
	wantError(t, "an outsider sends", err, client.ErrPermissionDenied)
	wantError(t, "a member adds", bob.AddMember(ctx, g.ID, "carol"), client.ErrPermissionDenied)
	wantError(t, "no group id", alice.DeleteGroup(ctx, ""), client.ErrInvalidArgument)

	must(t, alice.SetRole(ctx, g.ID, "carol", client.RoleAdmin))
	must(t, alice.AddMember(ctx, g.ID, "carol")) // changes nothing
	members, err := bob.Members(ctx, g.ID)
	if err != nil || fmt.Sprint(members) != "[{alice OWNER} {bob MEMBER} {carol ADMIN}]" {
		t.Errorf("members: %v, %v", members, err)
	}
	must(t, alice.RemoveMember(ctx, g.ID, "carol"))
	name, empty := "readers", ""
	if g, err = alice.UpdateGroup(ctx, g.ID, client.GroupUpdate{Name: &name, Icon: &empty}); err != nil || g.Name != name || g.Icon != "" || g.Description != "books" {
		t.Fatalf("updated: %+v, %v", g, err)
	}

	revoked, err := alice.CreateInvite(ctx, g.ID, 0)
	must(t, err)
	must(t, alice.RevokeInvite(ctx, g.ID, revoked.Code))
	wantError(t, "a revoked code", carol.JoinGroup(ctx, g.ID, revoked.Code), client.ErrPermissionDenied)
	invite, err := alice.CreateInvite(ctx, g.ID, time.Hour)
	if err != nil || time.Until(invite.ExpiresAt).Round(time.Hour) != time.Hour {
		t.Fatalf("invitation: %+v, %v", invite, err)
	}
	must(t, carol.JoinGroup(ctx, g.ID, invite.Code))
	must(t, alice.LeaveGroup(ctx, g.ID))
	must(t, bob.DeleteGroup(ctx, g.ID))
	_, err = bob.Group(ctx, g.ID)
	wantError(t, "a deleted group", err, client.ErrNotFound)

	events := []string{
		"1 alice created [{alice OWNER} {bob MEMBER}] club",
		"2 alice added [{carol ADMIN}]",
		"3 alice removed [{carol }]",
		"4 alice updated [] readers",
		"5 carol added [{carol MEMBER}]",
		"6 alice removed [{alice }]",
		"7  roleChanged [{bob OWNER}]",
		"8 bob deleted []",
	}
	wantLines(t, "alice", nextLines(t, alice, 6), events[:6])
	wantLines(t, "bob", nextLines(t, bob, 7), events[1:])
	wantLines(t, "carol", nextLines(t, carol, 6), slices.Concat(events[1:3], events[4:]))
}

// A receipt by the group comes only when every other member has come that far.
func TestGroupReceiptsAndTyping(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t, "--rate-requests", "10000/10000"), t.Context()
	alice, bob, carol := open(t, n.person("alice")), open(t, n.person("bob")), open(t, n.person("carol"))
	group := createGroup(t, alice, "bob", "carol")
	to := client.InGroup(group)
	sent, err := alice.Send(ctx, client.GroupText(group, "hello"))
	if err != nil || sent.To != to || sent.Order != 2 {
		t.Fatalf("sent: %+v, %v", sent, err)
	}
	read := func(c *client.Client) {
		m := next[*client.Message](t, c)
		must(t, c.Ack(ctx))
		must(t, c.Read(ctx, m.Conversation, m.Order))
	}
	read(bob)
	waittest.For(t, "only bob has read", func() error {
		r, err := alice.GroupReceipts(ctx, group, sent.Order)
		if err == nil && !reflect.DeepEqual(r, client.GroupReceipts{Delivered: []string{"bob"}, Read: []string{"bob"}}) {
			return fmt.Errorf("%+v", r)
		}
		return err
	})
	must(t, bob.Typing(ctx, to, true))
	if e := next[*client.Typing](t, alice); e.Conversation != to || e.From.User != "bob" || !e.On {
		t.Errorf("typing: %+v", e)
	}
	read(carol)
	for r := (&client.Receipt{}); r.ReadUpTo < sent.Order; {
		if r = next[*client.Receipt](t, alice); r.By != group || r.Conversation != to {
			t.Fatalf("receipt: %+v", r)
		}
	}
	_, err = bob.GroupReceipts(ctx, group, sent.Order)
	wantError(t, "another member's message", err, client.ErrNotFound)
}

// Two members send across a crash of the server, and a third restarts while it reads.
// Every send settles once, and the reader sees exactly the group's history.
func TestGroupOrderSurvivesRestarts(t *testing.T) {
	t.Parallel()
	const each = 40
	n, ctx := newNode(t), t.Context()
	alice, bob, carols := open(t, n.person("alice")), open(t, n.person("bob")), n.person("carol")
	path := filepath.Join(t.TempDir(), "carol")
	openCarol := func() *client.Client {
		store, err := client.OpenFileStore(path)
		must(t, err)
		carols.Store = store
		return open(t, carols)
	}
	must(t, openCarol().Close())
	group := createGroup(t, alice, "bob", "carol")
	senders := map[string]*client.Client{"alice": alice, "bob": bob}
	for i := range each {
		for _, c := range senders {
			_, err := c.Queue(ctx, client.GroupText(group, fmt.Sprint(i)))
			must(t, err)
		}
		if i == each/2 {
			must(t, alice.SetRole(ctx, group, "bob", client.RoleAdmin))
			n.kill()
			n.start()
			alice.Wake()
			bob.Wake()
		}
	}
	want := make([]string, 2*each+2)
	for user, c := range senders {
		for i := range each {
			s := next[*client.Settled](t, c)
			must(t, s.Err)
			want[s.Sent.Order-1] = fmt.Sprintf("%d %s: %d", s.Sent.Order, user, i)
		}
	}
	want[0] = "1 alice created [{alice OWNER} {bob MEMBER} {carol MEMBER}] club"
	gap := slices.Index(want, "")
	want[gap] = fmt.Sprintf("%d alice roleChanged [{bob ADMIN}]", gap+1)

	var got []string
	for _, count := range []int{1, gap, len(want) - gap - 1} { // the first two runs end with an event
		carol := openCarol()
		got = append(got, nextLines(t, carol, count)...)
		must(t, carol.Close())
	}
	wantLines(t, "carol", got, want)

	var history []string
	for p := (client.HistoryPage{}); !p.End; {
		var err error
		p, err = bob.GroupHistory(ctx, group, p.Next, 50)
		must(t, err)
		for _, e := range p.Events {
			history = append(history, groupLine(e))
		}
	}
	wantLines(t, "history", history, want)
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// A lost response must not make a second group, and lists are read to their end.
func TestCreateGroupOnceAndListInPages(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t), t.Context()
	n.person("bob")
	cfg, transport := n.person("alice"), &http.Transport{}
	defer transport.CloseIdleConnections()
	var lose sync.Once
	cfg.Backoff = time.Millisecond
	cfg.HTTPClient = &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
		if !strings.HasPrefix(r.URL.Path, "/v1/groups") {
			return transport.RoundTrip(r)
		}
		if r = r.Clone(r.Context()); r.Method == http.MethodGet {
			r.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery+"&limit=1", "&")
		}
		resp, err := transport.RoundTrip(r)
		if err == nil {
			lose.Do(func() { resp, err = nil, errors.Join(io.ErrUnexpectedEOF, resp.Body.Close()) })
		}
		return resp, err
	})}
	alice := open(t, cfg)
	first := createGroup(t, alice, "bob")
	for range 2 {
		_, _, err := alice.CreateGroup(ctx, client.GroupDraft{Name: "second", IdempotencyKey: "mine"})
		must(t, err)
	}
	if groups, err := alice.Groups(ctx); err != nil || len(groups) != 2 {
		t.Errorf("groups: %+v, %v", groups, err)
	}
	if members, err := alice.Members(ctx, first); err != nil || len(members) != 2 {
		t.Errorf("members: %+v, %v", members, err)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, _, err := alice.CreateGroup(ended, client.GroupDraft{Name: "never"})
	wantError(t, "an ended context", err, context.Canceled)
}

// One call makes one event, which old and new members get, and names each user who stays out.
func TestAddMembersMakesOneEvent(t *testing.T) {
	n, ctx := newNode(t, "--group-members", "4"), t.Context()
	people := map[string]*client.Client{}
	for _, user := range []string{"alice", "bob", "carol", "dave", "eve", "fred"} {
		people[user] = open(t, n.person(user))
	}
	alice := people["alice"]
	group := createGroup(t, alice, "bob")

	notAdded, err := alice.AddMembers(ctx, group, []string{"carol", "bob", "dave", "eve", "nobody", "carol"})
	want := []client.NotAdded{{User: "eve", Code: client.ErrFailedPrecondition, Reason: "too_many_members"}, {User: "nobody", Code: client.ErrNotFound}}
	if err != nil || !slices.Equal(notAdded, want) {
		t.Errorf("not added: %v, %v, want %v", notAdded, err, want)
	}
	notAdded, err = alice.AddMembers(ctx, group, []string{"carol", "dave"})
	if err != nil || len(notAdded) > 0 {
		t.Errorf("the repeated call: %v, %v", notAdded, err)
	}
	_, err = people["fred"].AddMembers(ctx, group, []string{"fred"})
	wantError(t, "an outsider adds", err, client.ErrPermissionDenied)
	_, err = alice.Send(ctx, client.GroupText(group, "hello"))
	must(t, err)

	lines := []string{"2 alice added [{carol MEMBER} {dave MEMBER}]", "3 alice: hello"}
	wantLines(t, "bob", nextLines(t, people["bob"], 3)[1:], lines)
	wantLines(t, "carol", nextLines(t, people["carol"], 2), lines)
	wantLines(t, "dave", nextLines(t, people["dave"], 2), lines)
}
