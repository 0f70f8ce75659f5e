package groups

import "testing"

// A retry across an upgrade must get the same id, and no other call may get it.
func TestGroupID(t *testing.T) {
	id := groupID("alice", 7, "key")
	if id != "g_bpsan4fpzr5vlvy2bdxbl4bm7u" {
		t.Errorf("the derivation has changed: %s", id)
	}
	ids := map[string]bool{id: true}
	for _, other := range []string{groupID("alice", 8, "key"), groupID("bob", 7, "key"), groupID("alice", 7, "Key"), groupID("alice", 7, ""), groupID("alice", 7, "")} {
		if ids[other] {
			t.Errorf("%s was given twice", other)
		}
		ids[other] = true
	}
}
