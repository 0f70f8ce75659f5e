package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/cluster/status"
)

func TestClusterWarnings(t *testing.T) {
	data := control.Member{Number: 1, Roles: []string{control.RoleData}, PublicKey: []byte{1}}
	dataNodes := func(n int, more ...control.Member) *control.View {
		return &control.View{Members: append(slices.Repeat([]control.Member{data}, n), more...)}
	}
	leaving, keyless := control.Member{Roles: data.Roles, State: control.Leaving}, control.Member{Number: 7}
	withKey, without := enroll.Dir(t.TempDir()), enroll.Dir(t.TempDir())
	if err := withKey.Write(map[string][]byte{enroll.CAKeyFile: nil}); err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		got  *status.Problem
		want string
	}{
		"init-cluster stays":          {createsClusterWarning(ClusterConfig{Init: "10.0.0.1"}), "init-cluster"},
		"a secret without join":       {createsClusterWarning(ClusterConfig{SecretFile: "s"}), "no join addresses"},
		"a secret with join":          {createsClusterWarning(ClusterConfig{SecretFile: "s", Join: []string{"a:1"}}), ""},
		"half are expected":           {expectWarning(dataNodes(6), 3), "3 of 6"},
		"one of six is leaving":       {expectWarning(dataNodes(5, leaving), 3), ""},
		"none are expected":           {expectWarning(dataNodes(6), 0), ""},
		"a member without a key":      {missingKeysWarning(dataNodes(2, keyless), true), "node 7"},
		"all members with keys":       {missingKeysWarning(dataNodes(2), true), ""},
		"no keys without join tokens": {missingKeysWarning(dataNodes(0, keyless), false), ""},
		"the CA's key on a node":      {offlineCAWarning(ClusterConfig{Cert: "c", CA: withKey.Path(enroll.CAFile)}), enroll.CAKeyFile},
		"the CA's key elsewhere":      {offlineCAWarning(ClusterConfig{Cert: "c", CA: without.Path(enroll.CAFile)}), ""},
	} {
		if (c.got == nil) != (c.want == "") || c.got != nil && !strings.Contains(c.got.Cause, c.want) {
			t.Errorf("%s: %+v", name, c.got)
		}
	}
}
