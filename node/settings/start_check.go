package settings

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/internal/mounts"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/persistence/store"
)

// CheckStart finds what would end a start or a feature although Validate and Look pass. It parses the files,
// except pipes. If a node has used the data directory, it compares the settings with that node's cluster.
func (n Node) CheckStart() error { return Config{Node: n}.withDefaults().checkStart(nil) }

// CheckRestart implements node.Node.CheckRestart.
func (v *Live) CheckRestart(next Node) error {
	if err := checkSameData(v.own.Data, next.Data); err != nil {
		return err
	}
	return Config{Node: next}.withDefaults().checkStart(v)
}

func checkSameData(running, next string) error {
	now, _ := os.Stat(running) // SameFile refuses nil
	then, _ := os.Stat(next)
	if !os.SameFile(now, then) {
		return fmt.Errorf("data: the running node does not use %s; stop the node to move its data", next)
	}
	return nil
}

// clusterSecret returns the secret that the nodes share, unless the secret is in the data directory or comes from a pipe.
func (c *Config) clusterSecret() (secret []byte) {
	if c.files.isRegular(c.Place.SecretFile) {
		read, _ := certs.ReadSecret(c.Place.SecretFile) // Look reports the error
		secret = cmp.Or(read, &certs.Secret{}).GossipKey
	} else if c.files.isRegular(c.Place.Key) {
		secret, _ = ReadKey(c.Place.Key)
	}
	return secret
}

// startCheck compares a configuration with what is known of its node.
type startCheck struct {
	own     *Config
	inForce *InForce
	running *Live // nil unless the running node makes the check

	view *control.View // may be nil
	self control.Member
}

func (c Config) checkStart(running *Live) error {
	if err := errors.Join(c.checkServiceFiles(), c.checkClientCertificate()); err != nil {
		return err
	}
	at, _ := datadir.ReadIdentity(c.Data) // Start reports the error with more detail
	if !at.Begun {
		return nil // the configuration may be for another machine
	}

	c.Place = c.Place.resolved(c.Data)
	s, dir := startCheck{own: &c, running: running}, datadir.ReadOutside(c.Data)
	if view, err := control.Decode(dir.View); err == nil && dir.View != nil {
		s.view = view
	}
	s.self, _ = s.view.Node(at.Node)
	settings := &Live{own: &c, self: control.Member{Node: at.Node, Roles: c.Place.Roles, Limits: c.OwnLimits(), Stated: c.Statements()}}
	s.inForce = settings.configuration(s.view, s.view.Settings())
	return errors.Join(mounts.Check(c.Data), s.checkMembership(), s.checkDisk(dir.Stores), s.tryAddresses(), s.tryServices())
}

// last returns the running node's configuration. If no node runs, last returns
// the new configuration, so nothing counts as changed.
func (s startCheck) last() *Config {
	if s.running == nil {
		return s.own
	}
	return s.running.own
}

func (c Config) checkClientCertificate() error {
	if !c.files.isRegular(c.TLSCert) || !c.files.isRegular(c.TLSKey) {
		return nil
	}
	pair, err := plaintext.KeyPair(c.TLSCert, c.TLSKey)
	if err == nil && time.Now().After(pair.Leaf.NotAfter) {
		err = fmt.Errorf("%s expired at %s", c.TLSCert, pair.Leaf.NotAfter.UTC().Format(time.RFC3339))
	}
	return Blame("tls-cert, tls-key", err)
}

// checkMembership finds the settings with which the node would lose its cluster, or the cluster its service.
func (s startCheck) checkMembership() error {
	p := s.own.Place
	errs := []error{s.own.checkAllowedRoles()}
	if token, err := enroll.ParseToken(p.JoinToken); err == nil && !enroll.In(s.own.Data).JoinedWith(token) {
		errs = append(errs, errors.New("join-token: the node has not joined with this token; remove the setting"))
	}
	if s.self.Node == "" {
		return errors.Join(errs...)
	}

	others := slices.DeleteFunc(slices.Clone(s.view.Members), func(m control.Member) bool { return m.Node == s.self.Node })
	if len(others) > 0 && !agent.IsLoopback(s.self.Gossip) && p.addresses().Standalone() {
		errs = append(errs, Blame("gossip", agent.ErrNoGossipAddress))
	}
	errs = append(errs, p.addresses().CheckReachable(s.last().Place.addresses(), s.self, others))
	if len(others) > 0 && s.running != nil && !bytes.Equal(s.running.clusterSecret, s.own.clusterSecret()) {
		errs = append(errs, errors.New("cluster-secret-file, cluster-key: the running node has another secret, so a restart would disconnect it from the other nodes; stop all nodes to change the secret"))
	}
	for _, role := range s.self.Roles {
		isLast := !slices.ContainsFunc(others, func(m control.Member) bool { return m.Has(role) })
		if isLast && !slices.Contains(p.Roles, role) {
			errs = append(errs, fmt.Errorf("roles: no other node has the role %s; add one first", role))
		}
	}
	return errors.Join(append(errs, s.inForce.RefusesClients())...)
}

func (s startCheck) checkDisk(stores []string) error {
	if free, err := store.FreeBytes(s.own.Data); err == nil && s.own.DiskReserve > s.last().DiskReserve && free < s.own.DiskReserve {
		return fmt.Errorf("disk-reserve: only %d MiB are free, so checkpoints would stop", free>>20)
	}
	if err := store.CheckSpaceToOpen(stores...); errors.Is(err, store.ErrNoSpace) {
		return Blame("data", err)
	}
	return nil
}
