package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/apps/chat/screen"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// keysWait is how long a person who quits waits for the encryption's own messages.
const keysWait = 2 * time.Second

// secureAccount is the advice when somebody else may have a login.
const secureAccount = "run rookery chat --change-password"

// encryption is the controller's state for end-to-end encryption.
type encryption struct {
	noEncryption bool            // the flag, which a device with keys ignores
	showsLocks   bool            // a person is watching, so locks are looked up
	checkedLocks map[string]bool // conversations whose lock is being looked up, and whether to repeat that
	keysUnsent   bool            // flushKeys gave up
	vaultBehind  error           // why flushKeys could not update the vault
	shownNumbers sync.Map        // by user: the safety number that /safety showed last
	firstStatus  sync.Once
}

// trustEvent handles what an event means for encryption. It runs on the receiving goroutine.
func (d *controller) trustEvent(ctx context.Context, e client.Event, names *groupNames) error {
	switch e := e.(type) {
	case *client.Drained, *client.DevicesChanged:
		d.checkApproval(ctx)
	case *client.VaultChanged:
		d.checkApproval(ctx)
		notice := vaultNotice(e.Change)
		if err := d.addToVault(ctx); err != nil {
			notice += "; this device's earlier messages are not in the vault, and /recover KEY adds them: " + explain(err)
		}
		return d.apply(ctx, talk.Noted{Conversation: d.model.Me, Text: notice, At: time.Now()})
	case *client.TrustChanged:
		user := e.Device.User
		note := func(text string) error {
			return d.apply(ctx, talk.Noted{Conversation: user, Text: text, At: time.Now()})
		}
		switch {
		case e.Change == client.HistoryReceived:
			return d.importHistory(ctx, e, names)
		case e.Change == client.Approved:
			d.deliver(ctx, update{notice: fmt.Sprintf("device %d has approved this device", e.Device.Device)})
		case user == d.model.Me && e.Change == client.SafetyNumberChanged:
			d.deliver(ctx, update{notice: "another of your devices has reset your account key"})
		case e.Change == client.CertificateReplaced:
			user = d.model.Me
			return note("warning: somebody has this device's token, and replaced its certificate; the device has put it back. Use /logout, and log in again")
		case e.Change == client.UnapprovedDevice && user == d.model.Me && e.Device != d.sdk.Status().Self:
			if waits(d.checkApproval(ctx), e.Device.Device) {
				return nil
			}
			return note(fmt.Sprintf("device %d was linked to your account without approval; if it is not yours, %s", e.Device.Device, secureAccount))
		case user == d.model.Me, talk.CheckUser(user) != nil:
		case e.Change == client.SafetyNumberChanged:
			return note(fmt.Sprintf("the safety number with %s has changed; /safety %[1]s shows it", user))
		case e.Change == client.UnapprovedDevice:
			return note(fmt.Sprintf("%s has a new device (%d), which can read nothing until %[1]s approves it", user, e.Device.Device))
		}
		d.checkApproval(ctx)
	}
	return nil
}

// checkApproval updates the advice about devices that wait for approval. It may run on any goroutine
// but the loop. If the server does not answer, the next connection checks again.
func (d *controller) checkApproval(ctx context.Context) (s client.EncryptionStatus) {
	if d.sdk.Status().State != client.StateOnline {
		return s
	}
	call, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	s, err := d.sdk.EncryptionStatus(call)
	if err != nil {
		return s
	}
	d.firstStatus.Do(func() {
		switch {
		case d.sdk.Status().Cannot.Encrypt:
			d.deliver(ctx, update{notice: "this server does not allow encryption"})
		case lacksKeys(s):
			d.deliver(ctx, update{notice: "nothing is encrypted: " + string(list(s.Problem))})
		case d.noEncryption:
			d.deliver(ctx, update{notice: "this device has keys already, so --no-encryption has no effect"})
		}
	})
	d.deliver(ctx, update{event: talk.ApprovalChanged{Advice: d.approvalAdvice(call, s)}})
	return s
}

func (d *controller) approvalAdvice(ctx context.Context, s client.EncryptionStatus) string {
	if d.sdk.Status().Cannot.Encrypt {
		return ""
	}
	var vault client.VaultStatus
	if !s.Approved && s.Problem == "" {
		vault, _ = d.sdk.VaultStatus(ctx) // without it, the advice leaves the recovery key out
	}
	switch {
	case s.Problem != "" && !lacksKeys(s):
		return "warning: " + string(list(s.Problem))
	case s.Problem != "":
		return ""
	case vault.Exists && s.Code == "":
		return "to get your chats back, type /recover KEY; without your recovery key, /reset"
	case vault.Exists:
		return "not approved: /recover KEY here, or elsewhere /approve " + s.Code
	case !s.Approved && s.Code == "":
		return "not approved yet: start your first device, which creates the account key"
	case !s.Approved:
		return "to approve this device, type on another: /approve " + s.Code
	case len(s.Waiting) > 0:
		return "a new device of yours waits for approval; /devices lists it"
	default:
		return ""
	}
}

// checkLock looks a conversation's lock up after an event that may have changed it.
func (d *controller) checkLock(e talk.Event) {
	var peer string
	switch e := e.(type) {
	case talk.Opened, talk.Drained:
		peer = d.model.Open
	case talk.Arrived:
		peer = e.Conversation
	case talk.Settled:
		peer = e.Conversation
	case talk.LockChanged:
		if d.checkedLocks[e.Conversation] {
			peer = e.Conversation
		}
		delete(d.checkedLocks, e.Conversation)
	}
	c := d.model.Conversation(peer)
	if !d.showsLocks || c == nil || c.Lock == talk.Locked || peer != d.model.Open && !d.model.ByLines {
		return
	}
	if d.checkedLocks == nil {
		d.checkedLocks = map[string]bool{}
	}
	_, running := d.checkedLocks[peer]
	if d.checkedLocks[peer] = running; running {
		return
	}
	d.spawn(func() {
		lock, _ := d.lock(d.ctx, peer) // an unknown lock is not shown, and the next event asks again
		d.deliver(d.ctx, update{event: talk.LockChanged{Conversation: peer, Lock: lock}})
	})
}

// lock asks the SDK. Some refusals to send come only from an encrypted conversation; after any other
// error the lock is unknown.
func (d *controller) lock(ctx context.Context, peer string) (talk.Lock, error) {
	encrypted, err := d.sdk.IsEncrypted(ctx, conversation(peer))
	switch reason := reasonOf(err); {
	case err == nil && !encrypted:
		return talk.Unlocked, nil
	case err == nil, reason == client.ReasonEncrypt, encrypted && (reason == client.ReasonDeviceNotApproved || reason == client.ReasonSafetyNumberChanged || reason == client.ReasonNoReadableDevice):
		return talk.Locked, nil
	default:
		return talk.LockUnknown, err
	}
}

// flushKeys gives the encryption's own messages time to leave before the chat ends, and then the
// vault's last upload.
func (d *controller) flushKeys(wait time.Duration) {
	if d.sdk.Status().State != client.StateOnline || d.logout.done.Load() {
		return
	}
	parent := d.ctx
	if parent.Err() != nil { // a signal ended the chat
		parent, wait = context.WithoutCancel(parent), keysWait
	}
	ctx, cancel := context.WithTimeout(parent, wait)
	defer cancel()
	d.keysUnsent = errors.Is(d.sdk.FlushKeys(ctx), context.DeadlineExceeded)
	ctx, cancel = context.WithTimeout(parent, wait)
	defer cancel()
	d.vaultBehind = d.sdk.FlushVault(ctx)
}

// trustCommand starts a command of encryption. Its result arrives as an update.
func (d *controller) trustCommand(c talk.Command, peer string) error {
	if c.Name == "safety" && peer == "" {
		return errors.New("/safety needs a conversation, as in /safety bob")
	}
	timeout := callTimeout
	var history []talk.Event
	if c.Name == "approve" || c.Name == "share" {
		timeout, history = historyTimeout, d.model.Events()
	}
	title := string(d.model.Title(peer))
	d.startCall(timeout, func(ctx context.Context) (r groupResult) {
		switch c.Name {
		case "devices":
			r.rows, r.err = d.listDevices(ctx)
		case "approve":
			r.rows, r.err = d.approve(ctx, c.Text, history)
		case "share":
			r.rows, r.err = d.shareHistory(ctx, uint32(c.Number), history)
		case "safety":
			r.rows, r.err = d.showSafety(ctx, peer, title)
		case "reset":
			r.rows, r.err = d.reset(ctx, c.To)
		default:
			r.rows, r.err = d.setVerified(ctx, c)
		}
		return r
	})
	return nil
}

func (d *controller) listDevices(ctx context.Context) ([]string, error) {
	s, err := d.sdk.EncryptionStatus(ctx)
	if err != nil {
		return nil, err
	}
	self := fmt.Sprintf("this is device %d, and it ", d.sdk.Status().Self.Device)
	switch {
	case lacksKeys(s):
		return []string{self + "cannot encrypt: " + s.Problem}, nil
	case !s.Approved:
		return []string{self + "is not approved", d.approvalAdvice(ctx, s), "if you have lost all other devices, use /reset"}, nil
	}
	own, err := d.sdk.Safety(ctx, d.model.Me)
	if err != nil {
		return nil, err
	}
	rows := []string{self + "is approved"}
	if s.Problem != "" {
		rows = append(rows, "warning: "+s.Problem)
	}
	for _, device := range own.Excluded {
		if !waits(s, device) {
			rows = append(rows, fmt.Sprintf("device %d has no keys, and cannot read encrypted messages; if it is not yours, %s", device, secureAccount))
		}
	}
	if len(s.Waiting) == 0 {
		return append(rows, "no device waits for approval"), nil
	}
	for _, w := range s.Waiting {
		rows = append(rows, fmt.Sprintf("device %d waits for approval, and should show %s", w.Device, w.Code))
	}
	return append(rows, "/approve CODE lets it read everything. Take the code from the new device's own screen.",
		"If the device is not yours, run rookery chat --change-password."), nil
}

func waits(s client.EncryptionStatus, device uint32) bool {
	return slices.ContainsFunc(s.Waiting, func(w client.WaitingDevice) bool { return w.Device == device })
}

func (d *controller) approve(ctx context.Context, code string, history []talk.Event) ([]string, error) {
	call, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	device, err := d.sdk.Approve(call, code)
	if err != nil {
		return nil, err
	}
	d.checkApproval(ctx)
	rows, err := d.shareHistory(ctx, device, history)
	return append([]string{fmt.Sprintf("device %d is approved", device)}, rows...), err
}

func (d *controller) showSafety(ctx context.Context, peer, title string) ([]string, error) {
	lock, err := d.lock(ctx, peer)
	if err != nil {
		return nil, err
	}
	rows := []string{title + ": " + screen.ASCII().Encryption(lock)}
	if lock != talk.Locked || talk.IsGroup(peer) || peer == d.model.Me {
		return rows, nil
	}
	s, err := d.sdk.Safety(ctx, peer)
	if err != nil || s.Number == "" {
		return rows, err
	}
	d.shownNumbers.Store(peer, s.Number)
	rows = append(rows, "safety number: "+s.Number)
	switch {
	case s.Changed:
		rows = append(rows, fmt.Sprintf("it has changed since you verified it; you cannot send until /verify %s or /accept %[1]s", peer))
	case s.Verified:
		rows = append(rows, "you have verified it")
	default:
		rows = append(rows, fmt.Sprintf("not verified; if %s sees the same number, type /verify %[1]s", peer))
	}
	if len(s.Excluded) > 0 {
		rows = append(rows, "devices without keys or approval, which can read nothing: "+strings.Trim(fmt.Sprint(s.Excluded), "[]"))
	}
	return rows, nil
}

// setVerified runs /verify and /accept. Only a number that the user has typed or seen can be verified.
func (d *controller) setVerified(ctx context.Context, c talk.Command) ([]string, error) {
	s, err := d.sdk.Safety(ctx, c.To)
	if err != nil {
		return nil, err
	}
	if s.Number == "" {
		return nil, errors.New("there is no safety number, because the conversation with " + c.To + " is not encrypted")
	}
	number, done := s.Number, "accepted, and not verified"
	if c.Name == "verify" {
		stored, _ := d.shownNumbers.Load(c.To)
		shown, _ := stored.(string)
		if number, done = cmp.Or(c.Text, shown), "verified"; number == "" {
			return nil, fmt.Errorf("compare the number of /safety %s first, or type it: /verify %[1]s NUMBER", c.To)
		}
	}
	if err := d.sdk.SetVerified(ctx, c.To, number, c.Name == "verify"); err != nil {
		return nil, err
	}
	return []string{"the safety number with " + c.To + " is " + done}, nil
}

// reset replaces the account key, if the user has confirmed that with the account's name.
func (d *controller) reset(ctx context.Context, confirmation string) ([]string, error) {
	if confirmation != d.model.Me {
		return []string{
			"A reset logs out your other approved devices, and your contacts see that the safety number has changed.",
			"Messages that this device cannot decrypt stay unreadable.",
			"If you have a recovery key, type /recover KEY instead.",
			"Nothing has changed yet. To confirm, type /reset " + d.model.Me,
		}, nil
	}
	if s, err := d.sdk.EncryptionStatus(ctx); err != nil {
		return nil, err
	} else if lacksKeys(s) {
		return nil, errors.New(s.Problem)
	}
	if err := d.sdk.ResetAccountKey(ctx); err != nil {
		return nil, err
	}
	d.checkApproval(ctx)
	return []string{"you have a new account key, and this device is approved"}, nil
}

// lacksKeys reports whether the server does not have this device's keys. The other problem that the
// SDK reports is a waiting device with another account key.
func lacksKeys(s client.EncryptionStatus) bool { return s.Problem != "" && len(s.Waiting) == 0 }
