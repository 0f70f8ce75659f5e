package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const aliceLogin = `{"user":"alice","password":"` + password + `"`

// The actor gets only a hash. Valid tokens do not use up the address's rate of logins, and
// get in after wrong ones have.
func TestRefreshToken(t *testing.T) {
	w := newWorld(t, nil)
	w.api.Drain() // so that refusals are not delayed
	var stored []byte
	w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
		switch {
		case q.GetAddRefresh() != nil:
			stored = q.GetAddRefresh().GetHash()
		case q.GetGetDevices() != nil:
			return &nodepb.Answer{Body: &nodepb.Answer_Devices{Devices: &nodepb.DeviceList{}}}, nil
		case q.GetCheckRefresh() == nil:
		case bytes.Equal(q.GetCheckRefresh().GetHash(), stored):
			return done(), nil
		default:
			return refused(fault.Unauthenticated, fault.ReasonDeviceUnlinked, "no"), nil
		}
		return nil, nil
	}
	var got struct{ RefreshToken string }
	if err := json.Unmarshal(w.do("POST", "/v1/tokens", aliceLogin+`,"device":1}`).Body.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	user, device, secret, err := ident.ParseRefreshToken(got.RefreshToken)
	if err != nil || user != "alice" || device != 1 || strings.Contains(fmt.Sprint(w.asked), string(secret)) {
		t.Fatalf("the token of %s/%d: %v, after %v", user, device, err, w.asked)
	}
	refresh := func(token, more string) int {
		return w.do("POST", "/v1/tokens", fmt.Sprintf(`{"refreshToken":%q%s}`, token, more), "Authorization:").Code
	}
	if code := refresh(got.RefreshToken, `,"device":2`); code != http.StatusBadRequest {
		t.Errorf("with another field: %d", code)
	}
	for n := range uint32(200) {
		if code := refresh(secret.Token("alice", n+1), ""); code != http.StatusCreated {
			t.Fatalf("device %d of one address: %d", n+1, code)
		}
	}
	code := http.StatusUnauthorized
	for n := 0; n < 200 && code == http.StatusUnauthorized; n++ {
		code = refresh(ident.NewRefreshSecret().Token("alice", 1), "")
	}
	if valid := refresh(got.RefreshToken, ""); code != http.StatusTooManyRequests || valid != http.StatusCreated {
		t.Errorf("wrong tokens end in %d, and then a valid one gets %d", code, valid)
	}
}
