package user

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/user/keys"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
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

func TestEvictedDevicesAreBounded(t *testing.T) {
	h := newEmptyHome(t)
	h.unchecked = true
	for range limits.Devices + limits.EvictedDevices + 1 {
		h.logIn(false)
	}
	h.expectRefusal(askingWhy(1), fault.ReasonDeviceUnlinked)
	h.expectRefusal(askingWhy(2), fault.ReasonDeviceLost)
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
