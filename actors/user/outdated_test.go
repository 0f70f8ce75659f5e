package user

import (
	"encoding/hex"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/keys"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const fallbackKey = "thirty-two bytes of a public key"

var sdkPrekeyID = hex.EncodeToString([]byte(fallbackKey[:12]))

func keysUpload(suite string, version uint32, prekeyID string) *nodepb.Ask {
	identity := &storepb.IdentityRow{Suite: suite, Identity: []byte("me"), RegistrationId: version}
	return uploadRequest(identity, &storepb.Prekey{Kind: "curve25519", Id: prekeyID, Key: []byte(fallbackKey), LastResort: true})
}

// Only the SDK of release 0.2 is refused. The manual lets another implementation leave out the version.
func TestWhichDevicesAreOutdated(t *testing.T) {
	for name, c := range map[string]struct {
		upload *nodepb.Ask
		want   bool
	}{
		"the SDK of 0.2":         {keysUpload(keys.SDKSuite, 0, sdkPrekeyID), true},
		"a later SDK":            {keysUpload(keys.SDKSuite, 2, sdkPrekeyID), false},
		"another implementation": {keysUpload(keys.SDKSuite, 0, "1"), false},
		"another suite":          {keysUpload("signal", 0, sdkPrekeyID), false},
		"no prekeys":             {uploadRequest(&storepb.IdentityRow{Suite: keys.SDKSuite, Identity: []byte("me")}), false},
	} {
		h := newHome(t)
		h.call(1, c.upload)
		h.run("restart")

		var attached *nodepb.Attached
		ctx := actor.Context{Now: h.now, Rows: h.rowsOf("bob")}
		for _, e := range h.state("bob").Step(ctx, &nodepb.Attach{Origin: &nodepb.Origin{Conn: 9, User: "bob", Device: 1}}).Effects {
			if to, ok := e.(actor.ToConn); ok && attached == nil {
				attached, _ = to.Msg.(*nodepb.Attached)
			}
		}
		if attached == nil || attached.GetOutdated() != c.want {
			t.Errorf("%s: %v", name, attached)
		}
	}
}

// A session learns only at its start whether its device is outdated. So an upload of keys that changes the
// device's state ends the session before the upload is answered. No other upload ends a session.
func TestOutdatedKeysEndTheSession(t *testing.T) {
	h := newHome(t)
	other := h.attach("bob", 2, 0, 0)
	for _, c := range []struct {
		version uint32
		closes  bool
	}{{0, true}, {0, false}, {2, true}, {2, false}} {
		own := h.attach("bob", 1, 0, 0)
		h.done()

		upload := keysUpload(keys.SDKSuite, c.version, sdkPrekeyID)
		upload.User, upload.Asker, upload.Device = "bob", "bob", 1
		request := h.ask(upload)
		h.commit()
		if waits := h.answers[request] == nil; waits != c.closes {
			t.Errorf("%+v: the answer waits: %t", c, waits)
		}
		if h.done(); own.closed != c.closes || other.closed || h.answers[request].GetKeys() == nil {
			t.Errorf("%+v: closed are %t and %t, and the answer is %v", c, own.closed, other.closed, h.answers[request])
		}
	}
}

// Release 0.8 recorded whose keys the rules had hidden from a device. That row must go with the device.
func TestHiddenKeysLeaveWithTheirDevice(t *testing.T) {
	h := homeFrom(t, "hidden-keys")
	isStored := func() bool {
		return slices.ContainsFunc(h.rowsOf("bob"), func(r row) bool { return mailbox.Kind(r.key[0]) == table.HiddenKeys })
	}
	before := isStored()
	h.run("unlink bob/2 1")
	if !before || isStored() {
		t.Errorf("the row is stored before: %t, and after: %t", before, isStored())
	}
}
