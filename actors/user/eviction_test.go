package user

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/keys"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const overAMonth = 31 * 24 * time.Hour

// newEmptyHome has Bob without a device.
func newEmptyHome(t *testing.T) *home {
	h := &home{world: newWorld(t.Fatalf), t: t}
	h.run("register bob")
	return h
}

func refreshHashOf(device uint32) []byte {
	sum := sha256.Sum256(binary.BigEndian.AppendUint32(nil, device))
	return sum[:]
}

// logIn links a browser a minute later. It publishes keys, with a certificate if it is approved.
func (h *home) logIn(approved bool) {
	h.t.Helper()
	h.clock(time.Minute)
	device := h.state("bob").account.GetLastDevice() + 1
	h.link(&nodepb.LinkDevice{RefreshHash: refreshHashOf(device), ReplaceOldest: true})
	identity := &storepb.IdentityRow{Suite: keys.SDKSuite, Identity: []byte("keys")}
	if approved {
		identity.Certificate = []byte("signed")
	}
	if f := h.call(device, uploadRequest(identity)).GetFault(); f != nil {
		h.t.Fatal(f)
	}
}

func (h *home) expectDevices(want ...uint32) {
	h.t.Helper()
	h.done()
	if got := h.state("bob").devices.others(0); !slices.Equal(got, want) {
		h.t.Fatalf("the devices are %v, want %v", got, want)
	}
}

func (h *home) expectRefusal(m *nodepb.CheckRefresh, want string) {
	h.t.Helper()
	if got := h.call(0, &nodepb.Ask{Body: &nodepb.Ask_CheckRefresh{CheckRefresh: m}}).GetFault().GetReason(); got != want {
		h.t.Fatalf("device %d is refused with %q, want %q", m.GetDevice(), got, want)
	}
}

func askingWhy(device uint32) *nodepb.CheckRefresh {
	return &nodepb.CheckRefresh{Device: device, Hash: refreshHashOf(device), ReportLost: true}
}

func (h *home) listDevices(by uint32) *nodepb.DeviceList {
	return h.call(by, &nodepb.Ask{Body: &nodepb.Ask_GetDevices{GetDevices: &nodepb.GetDevices{}}}).GetDevices()
}

// A login that was never approved must not outlast the device that has the chats.
func TestLastReaderOutlastsItsAbsence(t *testing.T) {
	h := newEmptyHome(t)
	h.logIn(true)
	h.logIn(false)
	h.run("attach bob/2", "restart")
	h.clock(overAMonth)
	h.run("devices bob/2")
	if h.state("bob").devices.get(1) == nil {
		t.Fatal("the only approved device is unlinked")
	}

	h = newEmptyHome(t)
	h.logIn(true)
	h.logIn(false)
	h.clock(overAMonth)
	h.expectDevices(1)

	// Once another device can read, the first one has its time like any other.
	h.logIn(true)
	h.clock(overAMonth / 2)
	h.run("devices bob/3")
	h.expectDevices(1, 3)
	h.clock(overAMonth / 2)
	h.expectDevices(3)
}

func TestLoginAtTheLimitSparesTheLastReader(t *testing.T) {
	h := newEmptyHome(t)
	h.logIn(true)
	for range limits.Devices {
		h.logIn(false)
	}
	h.expectDevices(1, 3, 4, 5, 6, 7, 8, 9, 10, 11)
	h.expectRefusal(askingWhy(2), fault.ReasonDeviceLost)
}

// A client erases its chats on device_unlinked, and keeps them on device_lost.
func TestEvictedDeviceLearnsTheCause(t *testing.T) {
	h := newEmptyHome(t)
	for range 3 {
		h.logIn(true)
	}
	h.run("unlink bob/3 2")
	h.clock(overAMonth)
	h.expectDevices(3)

	h.clock(12 * overAMonth)
	h.run("restart")
	h.expectRefusal(askingWhy(1), fault.ReasonDeviceLost)
	h.expectRefusal(askingWhy(2), fault.ReasonDeviceUnlinked)
	h.expectRefusal(&nodepb.CheckRefresh{Device: 1, Hash: refreshHashOf(1)}, fault.ReasonDeviceUnlinked)
	h.expectRefusal(&nodepb.CheckRefresh{Device: 1, Hash: refreshHashOf(77), ReportLost: true}, fault.ReasonDeviceUnlinked)

	h.run("delete bob/3", "register bob")
	h.expectRefusal(askingWhy(1), fault.ReasonDeviceUnlinked)
}

// The server may evict a lost device before its owner unlinks it. The owner must still be able to erase its chats.
func TestOwnerUnlinksEvictedDevices(t *testing.T) {
	password := func(old string, logoutOthers bool) *nodepb.Ask {
		return &nodepb.Ask{Body: &nodepb.Ask_SetPassword{SetPassword: &nodepb.SetPassword{Old: old, New: "pw", LogoutOthers: logoutOthers}}}
	}
	unlinkEvicted := func() *nodepb.Ask {
		return &nodepb.Ask{Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Evicted: true}}}
	}
	for name, c := range map[string]struct {
		by   uint32
		ask  *nodepb.Ask
		want string
	}{
		"logoutOthers":             {2, password("pw", true), fault.ReasonDeviceUnlinked},
		"unlinkEvicted":            {2, unlinkEvicted(), fault.ReasonDeviceUnlinked},
		"only a new password":      {2, password("pw", false), fault.ReasonDeviceLost},
		"a wrong password":         {2, password("wrong", true), fault.ReasonDeviceLost},
		"an evicted device's call": {1, unlinkEvicted(), fault.ReasonDeviceLost},
	} {
		t.Run(name, func(t *testing.T) {
			h := newEmptyHome(t)
			h.logIn(true)
			h.logIn(true)
			h.clock(overAMonth)
			h.expectDevices(2)

			h.call(c.by, c.ask)
			h.run("restart")
			h.expectRefusal(askingWhy(1), c.want)
			h.expectDevices(2)

			// A device that is evicted later keeps its chats.
			h.logIn(true)
			h.clock(2 * overAMonth)
			h.expectDevices(3)
			h.expectRefusal(askingWhy(2), fault.ReasonDeviceLost)
		})
	}
}

// Someone who logs in daily in a private window evicts a device each day.
func TestEvictedDeviceOutlastsAYearOfLogins(t *testing.T) {
	h := newEmptyHome(t)
	h.unchecked = true
	for range 365 {
		h.logIn(false)
	}
	h.expectRefusal(askingWhy(1), fault.ReasonDeviceLost)
}

// showingToken is askingWhy with a token of the device, whose key is not retired.
func showingToken(device uint32) *nodepb.CheckRefresh {
	m := askingWhy(device)
	m.HadToken = true
	return m
}

func (h *home) unlinkDevice(by uint32, m *nodepb.UnlinkDevice) {
	h.t.Helper()
	if f := h.call(by, &nodepb.Ask{Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: m}}).GetFault(); f != nil {
		h.t.Fatal(f)
	}
}

// A device keeps its chats although the account has forgotten its refresh token, and an unlinked one between evicted ones does not.
func TestEvictedDeviceOutlastsItsMark(t *testing.T) {
	h := newEmptyHome(t)
	h.unchecked = true
	for range 3 {
		h.logIn(false)
	}
	h.unlinkDevice(3, &nodepb.UnlinkDevice{Device: 2})
	for range limits.Devices + limits.EvictedDevices + 1 {
		h.logIn(false)
	}
	h.run("restart")
	h.expectRefusal(showingToken(1), fault.ReasonDeviceLost)
	h.expectRefusal(showingToken(2), fault.ReasonDeviceUnlinked)
	h.expectRefusal(showingToken(3), fault.ReasonDeviceLost)
	h.expectRefusal(askingWhy(1), fault.ReasonDeviceUnlinked) // or a stranger could find out that the account exists

	h.unlinkDevice(h.state("bob").account.GetLastDevice(), &nodepb.UnlinkDevice{Evicted: true})
	h.expectRefusal(showingToken(1), fault.ReasonDeviceUnlinked)
}

func TestFormerDevicesAreBounded(t *testing.T) {
	h := newEmptyHome(t)
	h.unchecked = true
	for range limits.Devices + limits.EvictedRanges + 2 {
		h.logIn(false)
		h.logIn(false)
		last := h.state("bob").account.GetLastDevice()
		h.unlinkDevice(last-1, &nodepb.UnlinkDevice{Device: last})
	}
	account := h.state("bob").account
	got := []int{len(account.GetEvictedDevices()), len(account.GetEvictedNumbers()), len(account.GetUnlinkedDevices())}
	if want := []int{limits.EvictedDevices, limits.EvictedRanges, limits.UnlinkedDevices}; !slices.Equal(got, want) {
		t.Errorf("the lists have %v items, want %v", got, want)
	}
}

// After a restore, any device without a valid token may be one that the backup lacks. An unlinked one must not pass for that.
func TestUnlinkedDeviceIsKnownWithoutItsToken(t *testing.T) {
	for name, end := range map[string]func(h *home){
		"unlinked":                func(h *home) { h.unlinkDevice(2, &nodepb.UnlinkDevice{Device: 1}) },
		"evicted, then erased":    func(h *home) { h.clock(overAMonth); h.unlinkDevice(2, &nodepb.UnlinkDevice{Evicted: true}) },
		"of a deleted account":    func(h *home) { h.run("delete bob/2") },
		"evicted, then deleted":   func(h *home) { h.clock(overAMonth); h.run("delete bob/2") },
		"of the name's last user": func(h *home) { h.run("delete bob/2", "register bob") },
	} {
		t.Run(name, func(t *testing.T) {
			h := newEmptyHome(t)
			h.logIn(true)
			h.logIn(true)
			end(h)
			h.era = actor.FirstEra
			h.run("restart")
			h.expectRefusal(askingWhy(1), fault.ReasonDeviceUnlinked)
			h.expectRefusal(askingWhy(3), fault.ReasonDeviceLost)
		})
	}
}

// A snapshot has undone a device, whose number went to another. The logout of the second must not erase the chats of the first.
func TestUndoneDeviceOutlastsTheNextOfItsNumber(t *testing.T) {
	h := newEmptyHome(t)
	h.logIn(true)
	h.logIn(true)
	undone := &nodepb.CheckRefresh{Device: 2, Hash: refreshHashOf(77), ReportLost: true, HadToken: true}
	h.expectRefusal(undone, fault.ReasonDeviceLost)
	h.unlinkDevice(1, &nodepb.UnlinkDevice{Device: 2})
	h.expectRefusal(undone, fault.ReasonDeviceLost)
	h.expectRefusal(showingToken(2), fault.ReasonDeviceUnlinked)

	h.run("delete bob/1", "register bob")
	h.expectRefusal(undone, fault.ReasonDeviceUnlinked)
}

// Release 0.8 would not keep the new lists up to date.
func TestFormerDevicesNeedTheirLevel(t *testing.T) {
	h := newEmptyHome(t)
	h.level = feature.EndedDevices - 1
	for range limits.Devices + 1 {
		h.logIn(false)
	}
	h.expectRefusal(askingWhy(1), fault.ReasonDeviceLost)
	if got := h.state("bob").account.GetEvictedNumbers(); len(got) > 0 {
		t.Errorf("the evicted numbers are %v", got)
	}
	h.run("delete bob/3")
	if got := h.state("bob").account.GetUnlinkedDevices(); len(got) > 0 {
		t.Errorf("the unlinked devices are %v", got)
	}
}

// These bytes are a fixture of level 13. Never write them again.
func TestStoredFormerDevices(t *testing.T) {
	const stored = "\xca\x11\x04\x08\x01\x10\x03" + "\xd2\x11\x0b\x08\x04\x11\x08\x07\x06\x05\x04\x03\x02\x01"
	h := newEmptyHome(t)
	h.era, h.unchecked = actor.FirstEra, true
	account := h.state("bob").account
	account.LastDevice = 4
	if err := account.UnmarshalVT([]byte(stored)); err != nil {
		t.Fatal(err)
	}
	h.expectRefusal(showingToken(3), fault.ReasonDeviceLost)
	h.expectRefusal(&nodepb.CheckRefresh{Device: 4, Hash: []byte{1, 2, 3, 4, 5, 6, 7, 8}, ReportLost: true}, fault.ReasonDeviceUnlinked)
}

// The login of a new phone must not make the lost one look as if it had just been used.
func TestDevicesShowTheirLastUse(t *testing.T) {
	h := newEmptyHome(t)
	h.logIn(true)
	lastUse := h.now
	h.clock(2 * overAMonth)
	h.logIn(false)
	h.run("restart")
	if got, want := h.listDevices(2).GetLastSeen(), []uint64{lastUse, h.now}; !slices.Equal(got, want) {
		t.Errorf("last seen at %v, want %v", got, want)
	}
}

func TestRenameDevice(t *testing.T) {
	h := newEmptyHome(t)
	h.logIn(true)
	h.logIn(true)
	rename := func(device uint32) *nodepb.Fault {
		return h.call(2, &nodepb.Ask{Body: &nodepb.Ask_RenameDevice{RenameDevice: &nodepb.RenameDevice{Device: device, Name: "Kitchen"}}}).GetFault()
	}
	if f := rename(1); f != nil {
		t.Fatal(f)
	}
	if f := rename(3); f.GetCode() != string(fault.NotFound) {
		t.Errorf("renaming an unknown device: %v", f)
	}
	h.run("restart")
	if got := h.listDevices(1).GetDevices(); got[0].GetName() != "Kitchen" || got[1].GetName() != "" {
		t.Errorf("the devices are %v", got)
	}
	h.expectRefusal(askingWhy(1), "")
}
