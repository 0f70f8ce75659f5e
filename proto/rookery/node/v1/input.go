package nodepb

// Input is a message that an actor takes. Routers and hosts decide how to
// queue, refuse and activate from its Traits, never from its type.
type Input interface {
	Traits() Traits
}

// Traits describe an input to the code that carries it. The zero value is an
// input that activates its actor and may be dropped without notice.
type Traits struct {
	// Conn is the connection or REST request that sent the input.
	Conn uint64
	// Refusal says how the sender learns that the input was not taken.
	Refusal Refusal
	// Tag is repeated in a Refused or an Attached.
	Tag uint32

	// Essential inputs are taken past every queue limit. Each ends an attachment,
	// a watch or a parked request, or renews a watch, and no sender repeats it.
	Essential bool
	// OnlyEndsWatch inputs need no activation: the host can end the watch itself.
	OnlyEndsWatch bool
	// Brief inputs are not part of a conversation. An actor that received only
	// such inputs hibernates early.
	Brief bool
	// StartsSession inputs get a new session number in their context.
	StartsSession bool
	// ChangesAttachments inputs may add or remove attachments of the actor.
	ChangesAttachments bool
	// OvertakesAck inputs come from other users, so they may run before an
	// earlier ack that the host has deferred.
	OvertakesAck bool
	// LowPriority inputs do not cause a log sync of their own.
	LowPriority bool
	// Immutable inputs are changed neither by their sender nor by an actor, so they pass
	// between loops without a copy.
	Immutable bool
}

// Refusal is the way in which a sender learns that its input was not taken.
type Refusal uint8

// The kinds of refusal.
const (
	RefuseSilently Refusal = iota // the input is dropped
	RefuseReattach                // the session attaches again, and then repeats it
	RefuseSend                    // a Refused with the tag
	RefuseAttach                  // an Attached with the tag and an error
	RefuseRequest                 // an Answer with a fault
)

// Awaited reports whether the sender waits for an answer to the input.
func (t Traits) Awaited() bool { return t.Refusal >= RefuseSend }

// Traits implements Input.
func (m *Send) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Refusal: RefuseSend, Tag: m.GetTag(), OvertakesAck: true, LowPriority: m.GetUnhurried(), Immutable: true}
}

// Traits implements Input.
func (m *Attach) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Refusal: RefuseAttach, Tag: m.GetTag(), Brief: true, StartsSession: true, ChangesAttachments: true, Immutable: true}
}

// Traits implements Input.
func (m *Detach) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Essential: !m.GetAgain(), Brief: true, ChangesAttachments: true, Immutable: true}
}

// Traits implements Input.
func (m *Pull) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Refusal: RefuseReattach, Brief: true, ChangesAttachments: true, Immutable: true}
}

// Traits implements Input.
func (m *Ack) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Refusal: RefuseReattach, Immutable: true}
}

// Traits implements Input.
func (m *Read) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Refusal: RefuseReattach, Immutable: true}
}

// Traits implements Input.
func (m *DevicesSeen) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Refusal: RefuseReattach, Brief: true}
}

// Traits implements Input.
func (m *Typing) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), OvertakesAck: true}
}

// Traits implements Input.
func (m *Signal) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), OvertakesAck: true}
}

// Traits implements Input.
func (m *Watch) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Refusal: RefuseReattach, Essential: m.GetAgain(), Brief: true, OvertakesAck: true}
}

// Traits implements Input.
func (m *Unwatch) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Essential: true, OnlyEndsWatch: true, Brief: true, OvertakesAck: true}
}

// Traits implements Input.
func (m *Unpark) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Essential: true, Brief: true, ChangesAttachments: true}
}

// Traits implements Input.
func (m *ReadChannel) Traits() Traits {
	return Traits{Conn: m.GetOrigin().GetConn(), Refusal: RefuseReattach, Brief: true}
}

// Traits implements Input.
func (m *FollowChannel) Traits() Traits {
	return Traits{Conn: m.GetConn(), Refusal: RefuseReattach, Brief: true, ChangesAttachments: true}
}

// Traits implements Input.
func (m *Roll) Traits() Traits {
	return Traits{Conn: m.GetConn(), Essential: true, Immutable: true}
}

// Traits implements Input. A new request body needs no entry here.
func (m *Ask) Traits() Traits {
	t := Traits{Conn: m.GetRequest(), Refusal: RefuseRequest, ChangesAttachments: true}
	switch m.GetBody().(type) {
	case *Ask_Register, *Ask_GetCredentials, *Ask_LinkDevice, *Ask_GetDevices, *Ask_GetProfile, *Ask_File, *Ask_UsesMedia, *Ask_Journal,
		*Ask_GetName, *Ask_ClaimPush, *Ask_ReadStatuses, *Ask_GetKeys, *Ask_VaultLists, *Ask_HasAccount, *Ask_HoldsMedia:
		t.Brief = true
	}
	return t
}

// NeedsAllSessions reports whether the request must reach every session of its user that can still send.
func (m *Ask) NeedsAllSessions() bool { return m.ShutsOut() || m.GetLinkDevice() != nil }

// ShutsOut reports whether the request may unlink a device or ban its user.
func (m *Ask) ShutsOut() bool {
	return m.Unlinks() || m.GetLinkDevice().GetReplaceOldest() || m.GetManageUser().GetBanned()
}

// Unlinks reports whether the request's purpose is to unlink devices, which a login's never is.
func (m *Ask) Unlinks() bool {
	switch b := m.GetBody().(type) {
	case *Ask_UnlinkDevice, *Ask_DeleteAccount:
		return true
	case *Ask_SetPassword:
		return b.SetPassword.GetLogoutOthers()
	case *Ask_ManageUser:
		return b.ManageUser.GetDelete() || b.ManageUser.GetUnlink() != 0
	}
	return false
}
