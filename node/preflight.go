package node

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// Look checks the configuration against this machine: its files must be readable,
// and the certificate must match the data directory. It creates nothing and opens no
// socket.
func (c Config) Look() error {
	var errs []error
	fault := func(settings, problem string, args ...any) {
		errs = append(errs, &Fault{strings.Split(settings, ","), fmt.Sprintf(problem, args...)})
	}
	files := map[string]string{
		"tls-cert": c.TLSCert, "tls-key": c.TLSKey,
		"cluster-key": c.Place.Key, "node-cert": c.Place.Cert, "node-key": c.Place.CertKey, "node-ca": c.Place.CA, "cluster-secret-file": c.Place.SecretFile,
		"admin-token-file": c.AdminLock.TokenFile, "admin-tls-cert": c.AdminLock.TLSCert, "admin-tls-key": c.AdminLock.TLSKey,
	}
	for setting := range c.serviceFiles() {
		files[setting] = c.filePath(setting)
	}
	for _, setting := range slices.Sorted(maps.Keys(files)) {
		if err := readable(files[setting]); err != nil {
			fault(setting, "%v", err)
		}
	}
	if len(errs) == 0 {
		if err := errors.Join(c.Push.checkKeyFiles(), c.AdminLock.look()); err != nil {
			errs = append(errs, err)
		}
	}
	if info, err := os.Stat(c.Place.SecretFile); len(errs) == 0 && err == nil && info.Mode().IsRegular() {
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
	if info, err := os.Stat(p.Key); err == nil && !info.Mode().IsRegular() {
		p.Key = ""
	}
	if len(errs) == 0 && !p.addresses().Standalone() {
		if _, cert, err := p.credentials(); err != nil {
			errs = append(errs, err)
		} else if cert != nil {
			errs = append(errs, checkCertificate(cert, c.Data, at.Node, at.Cluster))
		}
	}
	return errors.Join(errs...)
}

// readable returns why a file cannot be read. An empty name is no error.
func readable(file string) error {
	if file == "" {
		return nil
	}
	info, err := os.Stat(file)
	switch {
	case err != nil:
		return err
	case info.IsDir():
		return fmt.Errorf("%s is a folder, not a file", file)
	case !info.Mode().IsRegular():
		return nil // a pipe can be read only once, so leave it to Start
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	return f.Close()
}

// checkCertificate returns a fault if the certificate belongs to another node or
// cluster.
func checkCertificate(cert *certs.Pair, data, node, cluster string) error {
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
