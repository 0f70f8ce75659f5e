package agent

import (
	"slices"
	"testing"

	"github.com/rookery-im/rookery/cluster/certs"
)

// The first step is the one without which the node could join again.
func TestStepsAfterRemoval(t *testing.T) {
	tokens, offline, secret := &TLS{Cluster: "c", Own: &certs.Pair{}}, &TLS{Cluster: "c"}, &TLS{}
	for name, c := range map[string]struct {
		tls   *TLS
		data  bool
		first string
	}{
		"join tokens":                      {tokens, true, stepTokens},
		"a gateway, which has no CA's key": {tokens, false, stepTokens},
		"an offline CA":                    {offline, true, stepOfflineCA},
		"a shared secret":                  {secret, false, stepSecret},
		"loopback":                         {nil, true, stepNoTLS},
	} {
		steps := stepsAfterRemoval(c.tls, c.data)
		if steps[0] != c.first || !slices.Contains(steps, stepSigningKey) || slices.Contains(steps, stepDisk) != c.data {
			t.Errorf("%s: %q", name, steps)
		}
	}
}
