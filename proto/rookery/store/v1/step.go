package storepb

// Three bodies of a Step have more than one meaning, which their fields tell apart. The bytes cannot
// change, so this file gives each meaning a name. No other code should look at those fields.

// A Step.copy is one of three things. It goes from a direct message's recipient to its sender.

// MessageCopy returns the message that a step brings for its sender's devices and history, or nil.
func (x *Step) MessageCopy() *Message {
	if x.RemovalCopy() != nil || x.IsCopyBarrier() {
		return nil
	}
	return x.GetCopy()
}

// NewRemovalCopy tells an author that the recipient has removed a message. The author then answers the request.
func NewRemovalCopy(author string, notice *Message, request uint64) *Step {
	return &Step{To: author, Request: request, Body: &Step_Copy{Copy: notice}}
}

// RemovalCopy returns the notice of a step from NewRemovalCopy, or nil.
func (x *Step) RemovalCopy() *Message {
	if x.GetCopy().GetRemovedBy() == "" {
		return nil
	}
	return x.GetCopy()
}

// NewCopyBarrier follows a recipient's copies through the outbox. The sender answers the request
// when the barrier arrives, and so has all of them by then.
func NewCopyBarrier(sender, recipient string, request uint64) *Step {
	return &Step{To: sender, Request: request, Body: &Step_Copy{Copy: &Message{Peer: recipient}}}
}

// IsCopyBarrier reports whether a step is from NewCopyBarrier.
func (x *Step) IsCopyBarrier() bool {
	return x.GetCopy() != nil && x.GetRequest() != 0 && x.RemovalCopy() == nil
}

// A Step.devices_changed is about a change of devices, or only about a member's status.

// NewDeviceChange tells a group that a member's devices or keys have changed. Unless request is 0,
// the group confirms it.
func NewDeviceChange(group string, member StatusNote, request uint64) *Step {
	change := &DevicesChanged{User: member.From, Account: member.Account, Status: member.Status, Request: request}
	return change.step(group)
}

// NewDeviceChangeBarrier asks a group for a confirmation, which covers the user's earlier changes because the
// outbox keeps their order. The step names no account, so it raises no epoch.
func NewDeviceChangeBarrier(group, user string, request uint64) *Step {
	return NewDeviceChange(group, StatusNote{From: user}, request)
}

// NewDeviceChangeConfirmation tells a user that a group will accept no further send with its old epoch.
func NewDeviceChangeConfirmation(user, group string, request uint64) *Step {
	confirmation := &DevicesChanged{Request: request, ConfirmedBy: group}
	return confirmation.step(user)
}

// DeviceChange returns the body of a step from NewDeviceChange or NewDeviceChangeConfirmation, or nil.
// A group gets only the first, and a user only the second.
func (x *Step) DeviceChange() *DevicesChanged {
	if x.GetDevicesChanged().GetStatusOnly() {
		return nil
	}
	return x.GetDevicesChanged()
}

// StatusNote is a member's status on its way to a group, or a group's question for it.
type StatusNote struct {
	From    string // the member, or the group that asks
	Account uint64 // the member's
	Status  *MemberStatus
}

// NewStatusQuestion asks a member for its status.
func NewStatusQuestion(user, group string, account uint64) *Step {
	return NewStatusReport(user, StatusNote{From: group, Account: account, Status: &MemberStatus{Asked: true}})
}

// NewStatusReport tells a group of a member's status, which raises no epoch.
func NewStatusReport(group string, member StatusNote) *Step {
	report := &DevicesChanged{User: member.From, Account: member.Account, Status: member.Status, StatusOnly: true}
	return report.step(group)
}

// StatusNote returns the body of a step from NewStatusQuestion or NewStatusReport.
// A user gets only the first, and a group only the second.
func (x *Step) StatusNote() (note StatusNote, ok bool) {
	m := x.GetDevicesChanged()
	if !m.GetStatusOnly() {
		return StatusNote{}, false
	}
	return StatusNote{From: m.GetUser(), Account: m.GetAccount(), Status: m.GetStatus()}, true
}

func (x *DevicesChanged) step(to string) *Step {
	return &Step{To: to, Body: &Step_DevicesChanged{DevicesChanged: x}}
}

// A Step.push_claim claims a push token, gives it up, or says that it is lost.

// NewPushClaim tells a token's actor that a device has the token.
func NewPushClaim(token string, claim *PushClaim) *Step { return claim.step(token) }

// NewPushRelease tells a token's actor that a device has given the token up.
func NewPushRelease(token, user string, device uint32) *Step {
	release := &PushClaim{User: user, Device: device, Ended: true}
	return release.step(token)
}

// IsRelease reports whether what a token's actor got is from NewPushRelease.
func (x *PushClaim) IsRelease() bool { return x.GetEnded() }

// NewPushLoss returns a claim to its user, because another device has taken the token. It takes
// over the claim. Unless request is 0, the user answers it.
func NewPushLoss(claim *PushClaim, request uint64) *Step {
	claim.Ended, claim.Request = true, request
	return claim.step(claim.GetUser())
}

func (x *PushClaim) step(to string) *Step {
	return &Step{To: to, Body: &Step_PushClaim{PushClaim: x}}
}
