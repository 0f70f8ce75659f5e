package core

import "testing"

// This record is a fixture of release 0.9. Never write it again.
func TestStoredLostDevice(t *testing.T) {
	const stored = `{"user":"alice","serverId":"s","former":1,"lostToken":"t","lostRefresh":"r"}`
	m, err := New(Config{HasPassword: true}, []Record{{Key: keyDevice, Value: []byte(stored)}})
	if err != nil {
		t.Fatal(err)
	}
	if get, ok := m.LostDevice(); !ok || get != (GetToken{Method: ByRefresh, Token: "t", Refresh: "r", ServerID: "s"}) || !m.NeedsLogin() {
		t.Errorf("the request is %+v, and a login is needed: %v", get, m.NeedsLogin())
	}
}
