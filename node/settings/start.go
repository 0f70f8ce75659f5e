package settings

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/transport/conns"
)

// Prepare checks a configuration for a start, and completes it. isRestart tells that the node has run before.
func Prepare(given Node) (cfg Config, isRestart bool, err error) {
	cfg.Node = given
	if err := cfg.Validate(); err != nil {
		if cfg.lacksDefaults() {
			return cfg, false, errors.Join(errNoDefaults, err)
		}
		return cfg, false, err
	}
	if cfg.Log == nil {
		cfg.Log = DefaultConfig().Log
	}
	cfg.files = cmp.Or(cfg.files, new(fileProbe))
	if err := cfg.Look(); err != nil {
		return cfg, false, err
	}
	isRestart = cfg.hasRun()
	if isRestart {
		cfg.dropUnusableFiles()
	}
	for _, err := range cfg.unusable {
		cfg.Log.Error("starting without a file; the feature that needs it does not work", "err", err)
	}
	cfg.logPipes()

	cfg.PublicURL = conns.CompleteURL(cfg.PublicURL)
	cfg.Place = cfg.Place.resolved(cfg.Data)
	return cfg.withDefaults(), isRestart, nil
}

// Look checks the configuration against this machine: its files must be readable, and the certificate
// must match the data directory. A node that has run before may lack the file of a feature. Look creates
// nothing and opens no socket.
func (n Node) Look() error {
	c := Config{Node: n}
	var errs []error
	fault := func(settings, problem string, args ...any) {
		errs = append(errs, &Fault{strings.Split(settings, ","), fmt.Sprintf(problem, args...)})
	}
	if c.hasRun() {
		c.dropUnusableFiles()
	}
	files := c.namedFiles()
	for _, setting := range slices.Sorted(maps.Keys(files)) {
		if err := c.files.readable(files[setting]); err != nil {
			fault(setting, "%v", err)
		}
	}
	if len(errs) == 0 {
		if err := errors.Join(c.Push.checkKeyFiles(c.files), c.AdminLock.look(c.files)); err != nil {
			errs = append(errs, err)
		}
	}
	if len(errs) == 0 && c.files.isRegular(c.Place.SecretFile) {
		if _, err := certs.ReadSecret(c.Place.SecretFile); err != nil {
			fault("cluster-secret-file", "%v", err)
		}
	}
	if _, err := enroll.In(c.Data).Addresses(); err != nil {
		fault("data", "%v", err)
	}
	c.Place = c.Place.resolved(c.Data)
	at, err := datadir.ReadIdentity(c.Data)
	if err != nil {
		return errors.Join(errs...) // Start reports this with more detail
	}
	createsCluster := len(c.Place.Join) == 0 && c.Place.JoinToken == "" && len(c.Place.Roles) > 0
	if !at.Begun && createsCluster && !c.Place.isDataNode() {
		fault("roles,join", "%s is for the first node of a cluster, which needs the role %s; to join an existing cluster, set join or join-token", c.Data, control.RoleData)
	}
	p := c.Place
	if p.Key != "" && errors.Is(c.files.tryOpen(p.Key), errPipe) {
		p.Key = ""
	}
	if len(errs) == 0 && !p.addresses().Standalone() {
		if _, cert, err := p.credentials(); err != nil {
			errs = append(errs, err)
		} else if cert != nil {
			errs = append(errs, CheckCertificate(cert, c.Data, at.Node, at.Cluster))
		}
	}
	return errors.Join(errs...)
}

// hasRun reports whether a start has succeeded in the data directory. A first start refuses whatever does
// not work, because that is most likely a mistake. A later one needs only what a running node needs.
func (c *Config) hasRun() bool { return datadir.HasView(c.Data) }

// CheckCertificate returns a fault if the certificate belongs to another node or
// cluster.
func CheckCertificate(cert *certs.Pair, data, node, cluster string) error {
	if cert.Node == node && (cluster == "" || cert.Cluster == cluster) {
		return nil
	}
	is := "this is node " + node
	if cluster != "" {
		is += " of cluster " + cluster
	}
	if node == "" {
		is = data + " belongs to no node yet"
	}
	return &Fault{[]string{"node-cert"}, fmt.Sprintf("it is for node %s of cluster %s, but %s. Run `rookery tls node --data %s` to create the certificate "+
		"for this directory. If the data of node %s is lost, remove it from the cluster with `rookery ctl node remove %s`",
		cert.Node, cert.Cluster, is, data, cert.Node, cert.Node)}
}
