package user

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// keyWorld has Bob with so many devices. Each has an identity, and a last-resort key of kind "a".
func keyWorld(t *testing.T, devices uint32) *world {
	w := newWorld(t.Fatalf)
	w.registerSpelling("bob")
	for device := uint32(1); device <= devices; device++ {
		w.request(0, &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{}}})
		if f := w.request(device, uploadRequest(&storepb.IdentityRow{Suite: "s", Identity: []byte("me")}, lastResort("a", "last"))); f != nil {
			t.Fatal(f)
		}
	}
	return w
}

func uploadRequest(identity *storepb.IdentityRow, keys ...*storepb.Prekey) *nodepb.Ask {
	return &nodepb.Ask{Body: &nodepb.Ask_PutKeys{PutKeys: &nodepb.PutKeys{Identity: identity, Prekeys: keys}}}
}

func claimRequest(asker string) *nodepb.Ask {
	return &nodepb.Ask{Asker: asker, Device: 1, Body: &nodepb.Ask_GetKeys{GetKeys: &nodepb.GetKeys{Claim: true, Devices: []uint32{1}}}}
}

func lastResort(kind, key string) *storepb.Prekey {
	return &storepb.Prekey{Kind: kind, Id: key, Key: []byte(key), LastResort: true}
}

// oneTimeKeys returns keys such as "a0", from the first number on.
func oneTimeKeys(kind string, first, n int) (keys []*storepb.Prekey) {
	for i := first; i < first+n; i++ {
		keys = append(keys, &storepb.Prekey{Kind: kind, Id: fmt.Sprint(i), Key: fmt.Append(nil, kind, i)})
	}
	return keys
}

// upload adds keys of device 1, right after an activation.
func (w *world) upload(keys ...*storepb.Prekey) *nodepb.Answer {
	return w.cold("bob", 0, uploadRequest(nil, keys...))
}

func (w *world) expectCounts(want map[string]uint32) {
	if got := w.upload().GetKeys().GetCounts(); !maps.Equal(got, want) {
		w.fail("counts %v, want %v", got, want)
	}
}

func claimedKeys(a *nodepb.Answer) string {
	var keys []string
	for _, d := range a.GetKeys().GetDevices() {
		for _, k := range d.GetPrekeys() {
			keys = append(keys, string(k.GetKey()))
		}
	}
	slices.Sort(keys)
	return strings.Join(keys, " ")
}

// expectClaims claims keys of device 1, each time right after an activation.
func (w *world) expectClaims(asker string, want ...string) {
	for _, keys := range want {
		if got := claimedKeys(w.cold(asker, 0, claimRequest(asker))); got != keys {
			w.fail("%s got %q, want %q", asker, got, keys)
		}
	}
}

func TestClaimTakesTheOldestKeyOfEachKind(t *testing.T) {
	w := keyWorld(t, 1)
	w.upload(append(oneTimeKeys("a", 0, 2), oneTimeKeys("b", 0, 1)...)...)
	w.expectClaims("alice", "a0 b0", "a1", "last", "last")
	w.expectCounts(map[string]uint32{"a": 0})

	// Replaced keys leave no rows.
	w.upload(oneTimeKeys("a", 5, 1)...)
	w.upload(lastResort("a", "newer"), &storepb.Prekey{Kind: "a", Id: "5", Key: []byte("other")})
	w.expectClaims("alice", "other", "newer")
	if rows := w.featureKeys(); len(rows) != 3 {
		t.Errorf("rows %q, want the identity, the index and one key", rows)
	}
}

// The store lags behind the open batch, and a crash loses that batch with its answers.
func TestClaimsInOneBatch(t *testing.T) {
	w := keyWorld(t, 1)
	w.upload(oneTimeKeys("a", 0, 2)...)
	w.reload("bob", nil)
	w.holding = true
	if a := w.submit("bob", claimRequest("alice")); a != nil {
		t.Fatalf("answered before the commit: %v", a)
	}
	w.restart()
	first := w.requests + 1
	w.submit("bob", claimRequest("alice"))
	w.submit("bob", claimRequest("carol"))
	repeat := uploadRequest(nil, oneTimeKeys("a", 0, 2)...)
	repeat.Asker, repeat.Device = "bob", 1
	w.submit("bob", repeat)
	w.submit("bob", claimRequest("dave"))
	w.settle()
	for i, want := range []string{"a0", "a1", "", "last"} {
		if got := claimedKeys(w.answers[first+uint64(i)]); got != want {
			t.Errorf("request %d got %q, want %q", i, got, want)
		}
	}
}

func TestRepeatedUploadBringsNoKeyBack(t *testing.T) {
	w := keyWorld(t, 1)
	w.upload(oneTimeKeys("a", 0, 2)...)
	w.expectClaims("alice", "a0")
	w.upload(oneTimeKeys("a", 0, 3)...)
	for _, key := range oneTimeKeys("a", 0, 2) { // one was handed out, and one will be
		key.LastResort = true
		w.upload(key)
	}
	w.expectClaims("alice", "a1", "a2", "last")
}

// Keys are opaque, so equal bytes under another kind or id are another key.
func TestPrekeysWithEqualBytes(t *testing.T) {
	w := keyWorld(t, 1)
	key := func(kind, id string) *storepb.Prekey { return &storepb.Prekey{Kind: kind, Id: id, Key: []byte("same")} }
	w.upload(key("a", "11"), key("a", "2"), key("b", "2"), key("a1", "1"))
	w.expectCounts(map[string]uint32{"a": 2, "b": 1, "a1": 1})
}

func TestIdentityCannotBeReplaced(t *testing.T) {
	w := keyWorld(t, 1)
	for _, other := range []*storepb.IdentityRow{{Identity: []byte("you")}, {Suite: "other", Identity: []byte("me")}} {
		if f := w.cold("bob", 0, uploadRequest(other, oneTimeKeys("a", 0, 1)...)).GetFault(); f.GetReason() != fault.ReasonIdentityChanged {
			t.Errorf("%v: %v", other, f)
		}
	}
	w.expectCounts(map[string]uint32{"a": 0})
	w.cold("bob", 0, uploadRequest(&storepb.IdentityRow{Certificate: []byte("signed")}))
	w.cold("bob", 0, uploadRequest(&storepb.IdentityRow{Suite: "s", RegistrationId: 7}))
	id := w.cold("alice", 0, claimRequest("alice")).GetKeys().GetDevices()[0].GetIdentity()
	if string(id.GetIdentity()) != "me" || string(id.GetCertificate()) != "signed" || id.GetRegistrationId() != 7 {
		t.Errorf("identity: %v", id)
	}
}

func TestPrekeyLimits(t *testing.T) {
	w := keyWorld(t, 1)
	expect := func(reason string, keys ...*storepb.Prekey) {
		t.Helper()
		if f := w.upload(keys...).GetFault(); f.GetReason() != reason || reason == "" && f != nil {
			t.Fatalf("%v, want the reason %q", f, reason)
		}
	}
	for i := 1; i < limits.PrekeyKinds; i++ {
		expect("", lastResort(fmt.Sprint(i), "last"))
	}
	expect(fault.ReasonPrekeyLimit, lastResort("more", "last"))
	const room = limits.Prekeys - limits.PrekeyKinds
	expect(fault.ReasonPrekeyLimit, oneTimeKeys("a", 0, room+1)...)
	if n := w.upload().GetKeys().GetCounts()["a"]; n != 0 {
		t.Errorf("a refused upload added %d keys", n)
	}
	expect("", oneTimeKeys("a", 0, room)...)
	expect("", oneTimeKeys("a", 0, room)...)
	expect("", lastResort("a", "newer"))
	expect(fault.ReasonPrekeyLimit, oneTimeKeys("a", room, 1)...)
}

func TestAllowanceOfOneAsker(t *testing.T) {
	w := keyWorld(t, 1)
	w.upload(oneTimeKeys("a", 0, 20)...)
	w.expectClaims("alice", "a0")
	w.clock(time.Minute)
	w.expectClaims("alice", "a1", "a2", "a3", "a4", "a5", "a6", "a7", "a8", "a9", "last")
	w.expectClaims("carol", "a10")
	w.clock(limits.PrekeyWindow - time.Minute - time.Millisecond)
	w.expectClaims("alice", "last")
	w.clock(time.Millisecond) // only the first claim is an hour old
	w.expectClaims("alice", "a11", "last")
	if got := claimedKeys(w.cold("alice", 1, claimRequest("alice"))); got != "a12" {
		t.Errorf("the next owner of the name got %q", got)
	}
}

// Many askers cannot make a device's index row grow without bound.
func TestAllowanceOfAllAskers(t *testing.T) {
	w := keyWorld(t, 1)
	w.unchecked = true
	pair := func(n int) []*storepb.Prekey { return append(oneTimeKeys("a", n, 1), oneTimeKeys("b", n, 1)...) }
	for n := range limits.PrekeyClaimsAll {
		w.request(1, uploadRequest(nil, pair(n)...))
		if got := claimedKeys(w.submit("bob", claimRequest(fmt.Sprint(n)))); got != fmt.Sprintf("a%d b%d", n, n) {
			t.Fatalf("claim %d got %q", n, got)
		}
	}
	w.upload(append(pair(0), pair(1000)...)...) // the first pair is the oldest that is remembered
	w.expectClaims("alice", "last")
	w.clock(limits.PrekeyWindow)
	w.expectClaims("alice", "a1000 b1000")
	if index := table.New[storepb.PrekeyIndex](&w.state("bob").rows, table.PrekeyIndexes).GetOrEmpty(table.DeviceKey(1)); len(index.GetClaims()) != 1 || len(index.GetUsed()) != limits.UsedPrekeys {
		t.Errorf("the index has %d claims and %d used keys", len(index.GetClaims()), len(index.GetUsed()))
	}
}

func TestLowPrekeysAreReportedOnce(t *testing.T) {
	w := keyWorld(t, 1)
	notices := 0
	w.onMutation = func(m *storepb.Mutation) {
		if slices.Equal(m.GetAppend().GetEntry().GetDeviceEvent().GetPrekeysLow(), []uint32{1}) {
			notices++
		}
	}
	claim := func(key string, want int) {
		t.Helper()
		if w.expectClaims("alice", key); notices != want {
			t.Fatalf("%d notices after %s, want %d", notices, key, want)
		}
	}
	keys := oneTimeKeys("a", 0, limits.PrekeysLow+1)
	w.upload(keys...)
	claim("a0", 0)
	claim("a1", 1)
	claim("a2", 1)
	w.upload(append(keys, lastResort("a", "newer"))...) // no more one-time keys than before
	claim("a3", 1)
	w.upload(oneTimeKeys("a", 100, 1)...)
	claim("a4", 2)
}

func TestKeysGoWithTheirDevice(t *testing.T) {
	ask := func(a *nodepb.Ask) func(*world) {
		return func(w *world) {
			a.Asker, a.Device = "bob", 2
			if f := w.submit("bob", a).GetFault(); f != nil {
				w.fail("%v", f)
			}
		}
	}
	manage := func(m *nodepb.ManageUser) func(*world) {
		return ask(&nodepb.Ask{Body: &nodepb.Ask_ManageUser{ManageUser: m}})
	}
	for name, c := range map[string]struct {
		devices uint32
		unlink  func(*world)
		left    int // devices with keys
	}{
		"unlink":             {2, ask(&nodepb.Ask{Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: 1}}}), 1},
		"logoutOthers":       {3, ask(&nodepb.Ask{Body: &nodepb.Ask_SetPassword{SetPassword: &nodepb.SetPassword{LogoutOthers: true}}}), 1},
		"replaceOldest":      {limits.Devices, ask(&nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{ReplaceOldest: true}}}), limits.Devices - 1},
		"absence":            {2, func(w *world) { w.clock(limits.TimeToLive); w.done() }, 1},
		"deletion":           {2, ask(&nodepb.Ask{Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}}), 0},
		"an operator":        {2, manage(&nodepb.ManageUser{Body: &nodepb.ManageUser_Unlink{Unlink: 1}}), 1},
		"operator's removal": {2, manage(&nodepb.ManageUser{Body: &nodepb.ManageUser_Delete{Delete: true}}), 0},
	} {
		for state, prepare := range map[string]func(*world){
			"active":      func(*world) {},
			"hibernating": func(w *world) { w.reload("bob", nil) },
			"partly read": func(w *world) { w.expectClaims("alice", "a0") },
		} {
			t.Run(name+"/"+state, func(t *testing.T) {
				w := keyWorld(t, c.devices)
				w.request(1, uploadRequest(nil, oneTimeKeys("a", 0, 3)...))
				prepare(w)
				c.unlink(w)
				rows := w.featureKeys()
				if len(rows) != 3*c.left || slices.ContainsFunc(rows, func(key string) bool { return strings.HasPrefix(key[1:], table.DeviceKey(1)) }) {
					t.Errorf("rows %q, want those of %d other devices", rows, c.left)
				}
				w.expectClaims("alice", "")
			})
		}
	}
}
