package node

import (
	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// credentials prove to other nodes that this one is a member.
type credentials struct {
	cert   *certs.Pair     // nil without TLS between nodes
	enroll *enroll.Service // nil unless the cluster runs its own CA
}

// connect loads the node's credentials and starts listening for other nodes.
func (c *credentials) connect(cfg *settings.Config, data *datadir.Dir, a *agent.Agent) (err error) {
	if cfg.Place.SecretFile != "" {
		return connectWithSecret(cfg.Place.SecretFile, data.Node(), a)
	}
	if cfg.HasOwnCA() {
		return c.connectWithOwnCA(cfg, data, a)
	}
	var key []byte
	if key, c.cert, err = cfg.Credentials(); err != nil {
		return err
	}
	if c.cert == nil {
		return a.Connect(key, nil)
	}
	if err := settings.CheckCertificate(c.cert, data.Path(), data.Node(), data.Cluster()); err != nil {
		return err
	}
	return a.Connect(key, &agent.TLS{Cluster: c.cert.Cluster, Config: c.cert.Config()})
}

func connectWithSecret(file, node string, a *agent.Agent) error {
	secret, err := certs.ReadSecret(file)
	if err != nil {
		return &Fault{Settings: []string{"cluster-secret-file"}, Problem: err.Error()}
	}
	config, err := secret.Config(node)
	if err != nil {
		return err
	}
	return a.Connect(secret.GossipKey, &agent.TLS{Config: config})
}
