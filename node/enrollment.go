package node

import (
	"errors"
	"fmt"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/cluster/membership"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// connectWithOwnCA is connect for a cluster that runs its own CA.
func (c *credentials) connectWithOwnCA(cfg *settings.Config, data *datadir.Dir, a *agent.Agent) error {
	p, dir, log := cfg.Place, enroll.In(cfg.Data), cfg.Log.With("part", "enroll")
	at := cfg.AddressesToRemember()
	switch v := a.View(); {
	case p.Init != "" && (v == nil || len(v.Members) == 1):
		created, err := dir.Init(data.Cluster(), data.Node(), at)
		if err != nil {
			return err
		}
		if created {
			log.Info("created the cluster's certificate authority", "dir", dir)
		}
	case !dir.Has(enroll.CertFile):
		return errors.New(dir.Path(enroll.CertFile) + " is missing. `rookery init` can create it only in a single-node cluster. " +
			"Otherwise start the node as before, or with an empty data directory and --join-token")
	case p.Init != "":
		log.Warn("replace init-cluster with gossip in this node's settings: if its data directory were lost while the other nodes are down, it would create a second cluster")
	}
	var err error
	c.enroll, err = enroll.Open(enroll.Config{
		Dir: dir, Data: cfg.IsDataNode(), Cluster: a.Client(), Log: log,
		Alive: func() []membership.Member { return a.Gossip().Members() },
	})
	if err != nil {
		return err
	}
	c.cert = c.enroll.Cert
	if settings.CheckCertificate(c.cert, cfg.Data, data.Node(), data.Cluster()) != nil {
		return fmt.Errorf("%s belongs to another node or cluster; start with an empty data directory, and --join-token or `rookery init`", dir)
	}
	key, err := settings.ReadKey(dir.Path(enroll.GossipKeyFile))
	if err != nil {
		return err
	}
	links := &agent.TLS{
		Cluster: c.cert.Cluster, Config: c.enroll.TLS(), OtherProtocol: c.enroll.Serve, Own: c.cert, Verify: c.enroll.Verify,
	}
	if err := a.Connect(key, links); errors.Is(err, datadir.ErrCopy) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w (--gossip and --peer choose other addresses)", err)
	}
	if cfg.IsGateway() && cfg.PublicURL == "" && agent.IsLoopback(cfg.Listen) && !agent.IsLoopback(a.Host()) {
		log.Warn("clients on other machines cannot reach this node; set listen or public-url", "listen", cfg.Listen)
	}
	return dir.SetAddresses(at)
}

// JoinAddresses returns where the node looks for its cluster. A token or the data directory may
// have given them.
func (n *Node) JoinAddresses() []string { return n.cfg.Place.Join }
