//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// A released SDK takes a user whom the rules hide for one without keys. Once it may write, that user
// must get every message, and encrypted.
func olderSDKAfterHiddenKeys(t *testing.T, s *server, older, current string) {
	var talkers []*talker
	for i, program := range []string{older, current, current, current, older, current} {
		register(t, s, fmt.Sprint("hidden", i), "correct horse")
		talkers = append(talkers, newTalker(t, s, fmt.Sprint("hidden", i), program))
	}
	key, ola := s.apiKey(), talkers[0]
	refused := func(n int) *talker {
		t.Helper()
		if result := ola.do("try", talkers[n].user, "refused"); !strings.Contains(result, "start chats") {
			t.Fatalf("the first message gets %q", result)
		}
		return talkers[n]
	}
	groupWith := func(d *talker) string {
		return fmt.Sprint(s.expectStatus(201, "POST /v1/server/groups", key, fmt.Sprintf(`{"owner":"hidden0","members":[%q]}`, d.user))["group"])
	}
	d := refused(2)
	group := groupWith(d)
	ola.tells(group, "in-a-new-group", d)

	members := []*talker{d, refused(3), refused(4)}
	for _, d := range members[1:] {
		s.expectStatus(204, fmt.Sprintf("PUT /v1/server/groups/%s/members/%s", group, d.user), key, "")
	}
	ola.tells(group, "in-an-encrypted-group", members...)

	// A member gets its first keys, which the SDK takes a minute to notice. Each message must get a result.
	register(t, s, "latecomer", "correct horse")
	otto := talkers[4]
	group = fmt.Sprint(s.expectStatus(201, "POST /v1/server/groups", key, `{"owner":"hidden4","members":["latecomer"]}`)["group"])
	otto.do("say", group, "plain")
	newTalker(t, s, "latecomer", current)
	if result, unsent := otto.do("try", group, "one", "two", "three"), otto.do("unsent"); !strings.Contains(result, "must_encrypt") || unsent != "0" {
		t.Errorf("the last of three messages gets %q, and %s have no result", result, unsent)
	}

	d, member := refused(1), refused(5)
	s.set("users-cannot", "create-groups")
	ola.tells(groupWith(member), "in-a-group-without-the-rules", member)
	ola.do("say", d.user, "one", "two", "three")
	for _, text := range []string{"one", "two", "three"} {
		d.reads(text)
	}
}

// Only a device with a released SDK's keys must encrypt: while the rules hide keys, and after they
// have hidden some from such a device.
func TestHiddenKeysCauseNoPlaintext(t *testing.T) {
	t.Parallel()
	r := newOlderReader(t, "--users-cannot", "start-chats,look-up")
	r.may("ann", "PUT /prekeys", `{"suite":"rookery.olm.v1","identity":"aGk=","certificate":"aGk=","registrationId":2}`)
	for _, peer := range []string{"ann", "ben"} {
		r.may("backend", "PUT /server/users/ola/contacts/"+peer, "")
	}
	withKeys, withKeyless := r.group(`{"owner":"ola","members":["ann"]}`), r.group(`{"owner":"ola","members":["ann","ben"]}`)
	channel := r.group(`{"owner":"ola","type":"CHANNEL","members":["ann"]}`)
	check := func(device int, send, post string) {
		t.Helper()
		r.tokens["ola"] = r.devices[device-1]
		r.writes(send, "ola", "ann", plainFields)
		r.writes("", "ola", "ben", plainFields)
		for _, c := range [][3]string{{send, withKeys, plainFields}, {"", withKeys, `"kind":"ENCRYPTED","payload":"4u4D"`}, {"", withKeyless, plainFields}, {"", channel, plainFields}} {
			r.gets(c[0], "ola", "POST /messages", fmt.Sprintf(`{"id":%q,"to":{"group":%q},%s}`, newID(), strings.TrimPrefix(c[1], "/groups/"), c[2]))
		}
		for _, c := range [][3]string{{send, "ann", "aGk="}, {"", "ann", "4u4H"}, {"", "ben", "aGk="}} {
			r.gets(c[0], "ola", "POST /signals", fmt.Sprintf(`{"to":{"user":%q},"bytes":%q}`, c[1], c[2]))
		}
		r.gets(post, "ola", "POST /statuses", "{"+plainFields+"}")
		r.may("ola", "POST /statuses", `{"kind":"ENCRYPTED","payload":"4u4I"}`)
	}
	lookUp := func(device int) {
		t.Helper()
		r.server.set("users-cannot", "start-chats,look-up")
		r.tokens["ola"] = r.devices[device-1]
		r.has(r.may("ola", "POST /identities", `{"users":["ann","cat","nobody"]}`), "hidden:[cat nobody]")
		r.server.set("users-cannot", "create-groups")
	}
	check(1, "must_encrypt", "look_up")
	check(2, "", "")
	lookUp(2)
	check(1, "", "")

	lookUp(1)
	r.server.stop()
	r.server.restart()
	check(2, "", "")
	check(1, "keys_hidden", "must_encrypt")
	l := r.server.listener(r.devices[0])
	l.write(`{"signalTo":{"to":{"user":"ann"},"bytes":"aGk="}}`)
	if refusal := l.expect("error").text; !strings.Contains(refusal, "keys_hidden") {
		t.Errorf("a plaintext signal gets %s", refusal)
	}
}
