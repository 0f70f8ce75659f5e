package e2ee

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
)

// world is a server in memory, with the devices that use it as an SDK would.
type world struct {
	t       testing.TB
	now     time.Time
	devices []*device
	linked  map[string]uint32
	groups  map[string][]string
	epochs  map[string]uint64 // by group, and by group/member
	flagged map[string]bool   // the groups whose field "encrypted" is set
	hadKeys map[string]bool
	roles   map[string]string // by user, in all groups
	hidden  []string          // by the rules, from everyone
	former  []string          // who has left since any message
	vaults  map[string]bool
	blocks  map[[2]string]bool    // who has blocked whom
	kept    map[string][]Incoming // for users without a device
	orders  map[string]uint64
	seen    bytes.Buffer // everything that the server was sent
	// list and deliver let a test play a dishonest server.
	list    func([]listedDevice) []listedDevice
	deliver func(to *device, in Incoming) []Incoming
	refuse  func(Call) bool

	quarantined string // a user or group
}

type device struct {
	*Machine
	w       *world
	records map[string][]byte
	outbox  []Outgoing
	mailbox []Incoming
	offline bool
	wake    int64
	listed  listedDevice // its entry in the directory
	items   []Item
	readers []string // its ReadersAdded
	refused []string
}

func newWorld(t testing.TB) *world {
	return &world{
		t: t, now: time.Unix(1_800_000_000, 0), linked: map[string]uint32{}, groups: map[string][]string{},
		epochs: map[string]uint64{}, flagged: map[string]bool{}, hadKeys: map[string]bool{}, vaults: map[string]bool{}, blocks: map[[2]string]bool{}, orders: map[string]uint64{}, kept: map[string][]Incoming{},
	}
}

// linkPlain links a device that knows no encryption. Its mailbox keeps what it is sent.
func (w *world) linkPlain(user string) *device {
	w.linked[user]++
	d := &device{w: w, records: map[string][]byte{}, offline: true}
	d.listed.Address = Address{user, w.linked[user]}
	d.mailbox, w.kept[user] = w.kept[user], nil
	w.devices = append(w.devices, d)
	w.devicesChanged(user)
	return d
}

// devicesChanged raises the epochs of the user's groups.
func (w *world) devicesChanged(user string) {
	for group, members := range w.groups {
		if slices.Contains(members, user) {
			w.epochs[group]++
			w.epochs[group+"/"+user] = w.epochs[group]
		}
	}
}

func (w *world) link(user string) *device {
	d := w.linkPlain(user)
	d.offline = false
	d.restart()
	w.run()
	return d
}

// deviceKeys are the records of a new device whose prekeys are in the directory, and those prekeys.
type deviceKeys struct {
	records []Record
	Prekeys []prekey
}

// cachedKeys holds deviceKeys by the device's address and the time.
var cachedKeys sync.Map

func (w *world) newDeviceKeys(a Address) (keys deviceKeys) {
	m, err := Open(a, nil, func() time.Time { return w.now })
	if err != nil {
		w.t.Fatal(err)
	}
	m.account.publish()
	if err := json.Unmarshal([]byte(m.env.effects.Calls[0].Body), &keys); err != nil {
		w.t.Fatal(err)
	}
	m.account.olm.MarkKeysAsPublished()
	m.account.save()
	keys.records = m.env.store.flush()
	return keys
}

// linkCached is link for tests with many worlds. The device has the keys that it had in earlier
// worlds, because making and signing its prekeys takes longer than a story does.
func (w *world) linkCached(user string) *device {
	d := w.linkPlain(user)
	id := fmt.Sprint(d.listed.Address, w.now.UnixNano())
	cached, ok := cachedKeys.Load(id)
	if !ok {
		cached, _ = cachedKeys.LoadOrStore(id, w.newDeviceKeys(d.listed.Address))
	}
	keys := cached.(deviceKeys)
	for _, r := range keys.records {
		d.records[r.Key] = bytes.Clone(r.Value)
	}

	d.listed.Prekeys, d.offline = slices.Clone(keys.Prekeys), false
	d.restart()
	w.run()
	return d
}

// approved links another device of by's user, and approves it.
func (w *world) approved(by *device) *device {
	w.t.Helper()
	d := w.link(by.env.self.User)
	if _, err := by.Approve(d.Status().Code); err != nil {
		w.t.Fatal(err)
	}
	w.run()
	by.items, d.items = nil, nil
	return d
}

func (w *world) unlink(a Address) {
	w.devices = slices.DeleteFunc(w.devices, func(d *device) bool { return d.listed.Address == a })
	w.devicesChanged(a.User)
	for _, d := range w.devices {
		if d.listed.User == a.User && d.Machine != nil {
			d.Refresh()
		}
	}
}

func (w *world) setMembers(group string, users ...string) {
	old := w.groups[group]
	without := func(a, b []string) []string {
		return slices.DeleteFunc(slices.Clone(a), func(user string) bool { return slices.Contains(b, user) })
	}
	change := MemberChange{Created: old == nil, Added: without(users, old), Removed: without(old, users)}
	w.groups[group] = users
	w.epochs[group]++
	for _, d := range w.devices {
		if slices.Contains(users, d.listed.User) {
			d.mailbox = append(d.mailbox, Incoming{GroupEvent: true, Conversation: Conversation{Group: group}, Members: change})
		}
	}
	w.run()
}

// restart opens the device's records again, as after a crash.
func (d *device) restart() {
	var records []Record
	for key, value := range d.records {
		records = append(records, Record{key, value})
	}
	var err error
	if d.Machine, err = Open(d.listed.Address, records, func() time.Time { return d.w.now }); err != nil {
		d.w.t.Fatal(err)
	}
	d.Refresh()
}

func (d *device) queue(to Conversation, text string) {
	d.outbox = append(d.outbox, Outgoing{ID: uuid.NewString(), To: to, Kind: 1, Payload: []byte(text)})
}

func (d *device) send(to, text string) {
	if strings.HasPrefix(to, "g_") {
		d.queue(Conversation{Group: to}, text)
	} else {
		d.queue(Conversation{User: to}, text)
	}
	d.w.run()
}

func (w *world) pass(d time.Duration) {
	w.now = w.now.Add(d)
	w.run()
}

// run lets all devices work until nothing is left to do. It waits for the timers of a fraction of a second.
func (w *world) run() {
	for round := 0; ; round++ {
		if round > 10_000 {
			w.t.Fatal("the devices never come to rest")
		}
		busy := false
		for _, d := range slices.Clone(w.devices) {
			busy = !d.offline && d.step() || busy
		}
		if busy {
			continue
		}
		if !slices.ContainsFunc(w.devices, func(d *device) bool {
			return !d.offline && d.wake != 0 && d.wake <= w.now.Add(setupRecheck).UnixMilli()+1
		}) {
			return
		}
		w.now = w.now.Add(requestDelay)
	}
}

func (d *device) flush() bool {
	effects := d.Flush()
	for _, r := range effects.Writes {
		if d.records[r.Key] = r.Value; r.Value == nil {
			delete(d.records, r.Key)
		}
	}
	d.outbox, d.wake = append(d.outbox, effects.Sends...), effects.Wake
	for _, c := range effects.Calls {
		status, answer := d.w.serve(d, c)
		d.Answer(c.ID, status, toJSON(answer))
	}
	return len(effects.Calls)+len(effects.Sends)+len(effects.Writes) > 0
}

func (d *device) step() bool {
	busy := d.flush()
	for item := d.Next(); item != nil; item = d.Next() {
		if n := item.Notice; n != nil && n.Type == ReadersAdded {
			d.readers = append(d.readers, strings.TrimSpace(fmt.Sprint(n.Source, " ", n.Users, " ", n.User)))
		} else {
			d.items = append(d.items, *item)
		}
		busy = true
		d.Take()
	}
	if len(d.mailbox) > 0 {
		in := d.mailbox[0]
		if d.mailbox, busy = d.mailbox[1:], true; !d.Receive(in) {
			d.items = append(d.items, Item{Entry: &in, Protection: Plain})
		}
	} else {
		d.Drained()
		busy = d.transmit() || busy
	}
	return d.flush() || busy
}

// transmit sends the first message that waits neither for the machine nor behind one that does.
func (d *device) transmit() bool {
	waiting := map[Conversation]bool{}
	for i, o := range d.outbox {
		if !waiting[o.To] && d.transmitAt(i) {
			return true
		}
		waiting[o.To] = true
	}
	return false
}

func (d *device) transmitAt(i int) bool {
	o := d.outbox[i]
	sealed := d.Encrypt(o)
	switch {
	case sealed.Wait, sealed.Refusal != nil && sealed.Refusal.Reason == ReasonQuarantined:
		return false
	case sealed.Refusal != nil:
		if !d.Internal(o.ID) {
			d.refused = append(d.refused, sealed.Refusal.Reason)
		}
	case !d.w.accept(d, o, sealed):
		d.Mismatch(o.ID, o.To)
		return true
	}
	d.Settle(o.ID, sealed.Refusal == nil)
	d.outbox = slices.Delete(d.outbox, i, i+1)
	return true
}

// accept puts a message into the mailboxes, unless its devices or its epoch do not match.
func (w *world) accept(from *device, o Outgoing, sealed Sealed) bool {
	if sealed.Epoch != 0 && sealed.Epoch != w.epochs[o.To.Group] {
		return false
	}
	if sealed.Encrypted {
		o.Kind, o.Payload, o.ReplyTo = sealed.Kind, sealed.Payload, ""
	}
	users := append([]string{o.To.User, from.env.self.User}, w.groups[o.To.Group]...)
	recipients := slices.DeleteFunc(slices.Clone(w.devices), func(d *device) bool { return d == from || !slices.Contains(users, d.listed.User) })
	payloads := map[Address][]byte{}
	for _, p := range sealed.Payloads {
		payloads[p.Address] = p.Payload
		w.seen.Write(p.Payload)
	}
	w.seen.Write(o.Payload)
	if len(payloads) > 0 && w.list == nil && (len(payloads) != len(recipients) ||
		slices.ContainsFunc(recipients, func(d *device) bool { return payloads[d.listed.Address] == nil })) {
		return false
	}
	w.orders[o.To.String()]++
	if user := o.To.User; user != "" && !slices.ContainsFunc(w.devices, func(d *device) bool { return d.listed.User == user }) {
		w.kept[user] = append(w.kept[user], Incoming{ID: o.ID, From: from.env.self, Conversation: Conversation{User: from.env.self.User}, Kind: o.Kind, Payload: o.Payload})
	}
	for _, d := range recipients {
		in := Incoming{Order: w.orders[o.To.String()], ID: o.ID, From: from.env.self, Conversation: o.To, Kind: o.Kind, Payload: o.Payload}
		if len(payloads) > 0 {
			in.Payload = payloads[d.listed.Address]
		}
		if o.To.Group == "" && d.listed.User != from.env.self.User {
			in.Conversation.User = from.env.self.User
			if w.blocks[[2]string{d.listed.User, from.env.self.User}] {
				if !sealed.Silent {
					continue
				}
				in.Payload = envelope(typeBlocked, in.Payload)
			}
		}
		if w.deliver != nil {
			d.mailbox = append(d.mailbox, w.deliver(d, in)...)
		} else {
			d.mailbox = append(d.mailbox, in)
		}
	}
	return true
}

func (w *world) serve(caller *device, c Call) (int, any) {
	var request struct {
		listedDevice
		Users   []string
		Devices []Address
	}
	if c.Body != "" && json.Unmarshal([]byte(c.Body), &request) != nil {
		w.t.Fatalf("malformed request: %s", c.Body)
	}
	if w.refuse != nil && w.refuse(c) {
		return 400, map[string]string{"code": "failed_precondition", "detail": "refused"}
	}
	if w.quarantined != "" && (strings.Contains(c.Path, w.quarantined) || strings.Contains(c.Body, strconv.Quote(w.quarantined))) {
		return 503, failure{"unavailable", ReasonQuarantined, "quarantined"}
	}
	var devices []listedDevice
	var onceHadKeys, hidden []string
	own := &caller.listed
	path, _, _ := strings.Cut(c.Path, "?")
	switch parts := strings.Split(path, "/"); {
	case c.Method == "PUT" && path == "/v1/prekeys":
		if !bytes.Equal(own.Identity, request.Identity) || request.Certificate != nil && !bytes.Equal(own.Certificate, request.Certificate) {
			own.Suite, own.Identity, own.Certificate = request.Suite, request.Identity, request.Certificate
			w.devicesChanged(own.User)
		}
		w.hadKeys[own.User], own.RegistrationID = true, request.RegistrationID
		own.Prekeys = append(own.Prekeys, request.Prekeys...)
		return 200, nil
	case path == "/v1/prekeys":
		return 200, map[string]any{"counts": map[string]int{prekeyKind: len(own.Prekeys) - 1}}
	case path == "/v1/groups":
		var groups []map[string]any
		for group, members := range w.groups {
			if slices.Contains(members, own.User) {
				groups = append(groups, map[string]any{"group": group, "encrypted": w.flagged[group]})
			}
		}
		return 200, map[string]any{"groups": groups, "end": true}
	case strings.HasSuffix(path, "/former-members"):
		return 200, map[string]any{"users": w.former}
	case path == "/v1/vault":
		return map[bool]int{true: 200, false: 404}[w.vaults[own.User]], nil
	case path == "/v1/identities":
		hidden = slices.DeleteFunc(slices.Clone(request.Users), func(user string) bool { return !slices.Contains(w.hidden, user) })
		request.Users = slices.DeleteFunc(request.Users, func(user string) bool { return slices.Contains(hidden, user) })
		onceHadKeys = slices.DeleteFunc(slices.Clone(request.Users), func(user string) bool { return !w.hadKeys[user] })
		for _, d := range w.devices {
			if slices.Contains(request.Users, d.listed.User) {
				devices = append(devices, d.listed)
				devices[len(devices)-1].Prekeys = nil
			}
		}
	case path == "/v1/prekeys/claim":
		for _, d := range w.devices {
			if slices.Contains(request.Devices, d.listed.Address) {
				devices = append(devices, d.claim())
			}
		}
	case parts[2] == "devices":
		number, _ := strconv.Atoi(parts[3])
		w.unlink(Address{own.User, uint32(number)})
		return 204, nil
	case !slices.Contains(w.groups[parts[3]], own.User):
		return 403, nil
	case parts[3] == "g_channel":
		return 200, map[string]string{"type": "CHANNEL"}
	case len(parts) == 4:
		if c.Method == "PATCH" && !w.flagged[parts[3]] {
			w.flagged[parts[3]] = true
			w.epochs[parts[3]]++
		}
		return 200, listedGroup{"GROUP", w.flagged[parts[3]], w.epochs[parts[3]]}
	default:
		var members []listedMember
		for _, user := range w.groups[parts[3]] {
			members = append(members, listedMember{user, w.roles[user], w.epochs[parts[3]+"/"+user]})
		}
		return 200, map[string]any{"members": members, "end": true}
	}
	if w.list != nil {
		devices = w.list(devices)
	}
	return 200, map[string]any{"devices": devices, "onceHadKeys": append(onceHadKeys, hidden...), "hidden": hidden}
}

func (d *device) claim() listedDevice {
	answer, keys := d.listed, d.listed.Prekeys
	if i := slices.IndexFunc(keys, func(k prekey) bool { return !k.LastResort }); i >= 0 {
		answer.Prekeys = []prekey{keys[i]}
		d.listed.Prekeys = slices.Delete(keys, i, i+1)
	} else if len(keys) > 0 {
		answer.Prekeys = keys[len(keys)-1:]
	}
	return answer
}

// expect compares what the application has been given since the last call, group events aside.
func (d *device) expect(want ...string) {
	d.w.t.Helper()
	var got []string
	for _, item := range d.items {
		switch n, e := item.Notice, item.Entry; {
		case n != nil && n.Users != nil:
			got = append(got, fmt.Sprint(n.Type, " ", n.Users))
		case n != nil:
			got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s/%d %s", n.Type, n.User, n.Device, n.Payload)))
		case e.GroupEvent:
		case item.Replaces:
			got = append(got, fmt.Sprintf("late %s %s", item.Protection, e.Payload))
		default:
			got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s", item.Protection, e.Payload)))
		}
	}
	if d.items = nil; !slices.Equal(got, want) {
		d.w.t.Fatalf("%s got %q, want %q", d.listed.Address, got, want)
	}
}

func (d *device) expectRefused(want ...string) {
	d.w.t.Helper()
	if !slices.Equal(d.refused, want) {
		d.w.t.Fatalf("%s was refused with %q, want %q", d.listed.Address, d.refused, want)
	}
	d.refused = nil
}

// expectReaders compares the readers that have been reported since the last call.
func (d *device) expectReaders(want ...string) {
	d.w.t.Helper()
	if !slices.Equal(d.readers, want) {
		d.w.t.Fatalf("%s reported the readers %q, want %q", d.listed.Address, d.readers, want)
	}
	d.readers = nil
}

// until repeats a call while it says to wait.
func (w *world) until(call func() Sealed) Sealed {
	for {
		sealed := call()
		if w.run(); !sealed.Wait {
			return sealed
		}
	}
}

// replace links another device of old's user, which gets old's unread mailbox as the server passes it
// on: without the payloads for old. It unlinks old unless that is only lost.
func (w *world) replace(old *device, unlink bool) *device {
	if unlink {
		w.unlink(old.env.self)
	}
	d := w.linkPlain(old.env.self.User)
	for _, in := range old.mailbox {
		if in.Conversation.Group == "" {
			in.Payload = nil
		}
		d.mailbox = append(d.mailbox, in)
	}
	d.offline = false
	d.restart()
	w.run()
	return d
}

// lose deletes the records with a prefix, and restarts the device.
func (d *device) lose(prefix string) {
	maps.DeleteFunc(d.records, func(key string, _ []byte) bool { return strings.HasPrefix(key, prefix) })
	d.restart()
}

func (w *world) expectHidden(text string) {
	w.t.Helper()
	if bytes.Contains(w.seen.Bytes(), []byte(text)) {
		w.t.Fatalf("the server saw %q", text)
	}
}
