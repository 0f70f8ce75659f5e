package node

import (
	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/enroll"
)

// credentials prove to other nodes that this one is a member.
type credentials struct {
	node   *Node
	cert   *certs.Pair     // nil without TLS between nodes
	enroll *enroll.Service // nil unless the cluster runs its own CA
}

// connect loads the node's credentials and starts listening for other nodes.
func (c *credentials) connect() (err error) {
	n := c.node
	if n.cfg.Place.SecretFile != "" {
		return c.connectWithSecret()
	}
	if n.cfg.Place.ownCA {
		return c.connectWithOwnCA()
	}
	var key []byte
	if key, c.cert, err = n.cfg.Place.credentials(); err != nil {
		return err
	}
	if c.cert == nil {
		return n.agent.Connect(key, nil)
	}
	if err := checkCertificate(c.cert, n.dir.Path(), n.dir.Node(), n.dir.Cluster()); err != nil {
		return err
	}
	return n.agent.Connect(key, &agent.TLS{Cluster: c.cert.Cluster, Config: c.cert.Config()})
}

func (c *credentials) connectWithSecret() error {
	secret, err := certs.ReadSecret(c.node.cfg.Place.SecretFile)
	if err != nil {
		return &Fault{[]string{"cluster-secret-file"}, err.Error()}
	}
	config, err := secret.Config(c.node.dir.Node())
	if err != nil {
		return err
	}
	return c.node.agent.Connect(secret.GossipKey, &agent.TLS{Config: config})
}
