package user

import (
	"github.com/rookery-im/rookery/actors/user/plug"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// The server API acts for a user without one of its devices. Its messages come from device 0.

// refuseServer returns why the server API may not make a request that otherwise needs a
// linked device, or nil.
func (u *State) refuseServer(ask *nodepb.Ask, from plug.Caller) *nodepb.Fault {
	_, acts := ask.GetBody().(*nodepb.Ask_GetDevices) // precedes whatever is done in the user's name
	switch {
	case !u.exists():
		return fault.New(fault.NotFound, "", "user: there is no such user")
	case from != plug.OwnDeviceOrServer:
		return fault.New(fault.Internal, "", "this request needs a device")
	case acts && u.account.GetBanned():
		return fault.Banned(u.account.GetBannedUntil())
	}
	return nil
}

// neverLinked reports whether this owner of the name has never had a device. Only the server API
// can have sent its messages.
func (u *State) neverLinked() bool { return u.account.GetLastDevice() == u.account.GetGeneration() }

// sentByFormerOwner reports whether a copy is of a message that a former owner of the name sent.
func (u *State) sentByFormerOwner(m *storepb.Message) bool {
	if m.GetDevice() == 0 {
		return m.GetGeneration() != u.account.GetGeneration()
	}
	return m.GetDevice() <= u.account.GetGeneration()
}
