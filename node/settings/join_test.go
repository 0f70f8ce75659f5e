package settings

import (
	"strings"
	"testing"
)

// A mistake in these flags must not start a cluster of its own, nor print the token.
func TestJoiningFaults(t *testing.T) {
	for flags, want := range map[string]string{
		"--join-token=":                                "the token is empty",
		"--join-token=private":                         "not a join token",
		"--join-token=rkjoin1_private":                 "incomplete or damaged",
		"--gossip=10.0.0.1:7946":                       "has lost its data directory, set join-token",
		"--init-cluster=true":                          "give the IP address",
		"--init-cluster=0.0.0.0":                       "set advertise",
		"--init-cluster=10.0.0.1 --join=10.0.0.2:1":    "only the first node",
		"--init-cluster=10.0.0.1 --bootstrap-expect=1": "has its first node already",
		"--init-cluster=::1 --cluster-secret-file=x":   "use gossip and join instead",
	} {
		if _, err := Load(strings.Fields(flags), nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "private") {
			t.Errorf("%s: %v", flags, err)
		}
	}
}
