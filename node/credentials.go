package node

import (
	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/certs"
)

// connect loads the node's credentials and starts listening for other nodes.
func (n *Node) connect() (err error) {
	if n.cfg.Place.SecretFile != "" {
		return n.connectWithSecret()
	}
	if n.cfg.Place.ownCA {
		return n.connectWithOwnCA()
	}
	var key []byte
	if key, n.cert, err = n.cfg.Place.credentials(); err != nil {
		return err
	}
	if n.cert == nil {
		return n.agent.Connect(key, nil)
	}
	if err := checkCertificate(n.cert, n.dir.Path(), n.dir.Node(), n.dir.Cluster()); err != nil {
		return err
	}
	return n.agent.Connect(key, &agent.TLS{Cluster: n.cert.Cluster, Config: n.cert.Config()})
}

func (n *Node) connectWithSecret() error {
	secret, err := certs.ReadSecret(n.cfg.Place.SecretFile)
	if err != nil {
		return &Fault{[]string{"cluster-secret-file"}, err.Error()}
	}
	config, err := secret.Config(n.dir.Node())
	if err != nil {
		return err
	}
	return n.agent.Connect(secret.GossipKey, &agent.TLS{Config: config})
}
