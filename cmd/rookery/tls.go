package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/persistence/datadir"
)

const tlsUsage = `Create the certificates and the gossip key for a cluster whose certificate authority (CA) is
kept offline. If you do not need an offline CA, "rookery init" is simpler.
See docs/operators/certificates.md.

Usage:
  rookery tls init --data DIR [--ca DIR]    create a cluster's CA and gossip key, and the first node's certificate
  rookery tls node --data DIR [--ca DIR]    create a certificate for another node, or renew one

The CA's files are written to the --ca directory (default ./ca). Keep that directory,
and above all the private key ca-key.pem, off the nodes.

The node's files are written to DIR/tls: cluster.key, ca.pem, node.pem and node-key.pem.
The node finds them there automatically. A certificate contains the id of its node, so
this command also creates the node's data directory. Move DIR to the node's
machine before the first start. Do not run this command while the node is running.
`

// tlsFiles is `rookery tls`.
func tlsFiles(_ context.Context, args []string, std streams) error {
	if len(args) == 0 {
		return &usageError{fmt.Errorf("tls needs a subcommand: init or node\n\n%s", tlsUsage)}
	}
	f := flag.NewFlagSet("rookery tls", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	data, ca := f.String("data", "", ""), f.String("ca", "./ca", "")
	what := args[0]
	err := f.Parse(args[1:])
	switch {
	case errors.Is(err, flag.ErrHelp) || what == "help" || what == "--help" || what == "-h":
		fmt.Fprint(std.out, tlsUsage)
		return nil
	case err != nil:
		return &usageError{err}
	case f.NArg() > 0:
		return &usageError{fmt.Errorf("unexpected argument %q", f.Arg(0))}
	case *data == "":
		return &usageError{errors.New("--data: a directory is required")}
	}
	for _, dir := range []*string{data, ca} {
		if *dir, err = plaintext.Path(*dir); err != nil {
			return &usageError{err}
		}
	}
	if own := enroll.In(*data); own.Has(enroll.AddressFile) {
		return fmt.Errorf("the cluster of %s renews its certificates automatically; to switch to an offline CA, first move %s away on every node", *data, own)
	}
	switch what {
	case "init":
		err = initTLS(*data, *ca)
	case "node":
		err = nodeTLS(*data, *ca, datadir.Joins)
	default:
		return &usageError{fmt.Errorf("unknown command `tls %s`\n\n%s", what, tlsUsage)}
	}
	if err != nil {
		return err
	}
	at := filepath.Join(*data, "tls")
	fmt.Fprintf(std.out, "%s is ready. The node finds these files automatically, so only --data is required:\n\n  --data %s --cluster-key %s --node-cert %s --node-key %s --node-ca %s\n",
		at, *data, filepath.Join(at, "cluster.key"), filepath.Join(at, "node.pem"), filepath.Join(at, "node-key.pem"), filepath.Join(at, "ca.pem"))
	return nil
}

// initTLS creates the CA for the cluster that the data directory belongs to, or will create.
func initTLS(data, ca string) error {
	if _, err := os.Lstat(filepath.Join(ca, "ca.pem")); err == nil {
		return fmt.Errorf("%s already contains a certificate authority; use `rookery tls node` to issue certificates with it", ca)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	dir, err := datadir.Open(data)
	if err != nil {
		return err
	}
	cluster := dir.Cluster()
	if cluster == "" {
		cluster = uuid.NewString()
	}
	err = dir.Prepare(cluster, datadir.Creates)
	if err := errors.Join(err, dir.Close()); err != nil {
		return err
	}
	_, files, err := enroll.NewAuthority(cluster)
	if err != nil {
		return err
	}
	if err := enroll.Dir(ca).Write(files); err != nil {
		return err
	}
	return nodeTLS(data, ca, datadir.Creates)
}

// nodeTLS issues the certificate for the node that owns the data directory.
func nodeTLS(data, ca string, origin datadir.Origin) error {
	authority, err := enroll.Dir(ca).Authority()
	if err != nil {
		return fmt.Errorf("%w (create a certificate authority with `rookery tls init`)", err)
	}
	cluster, err := authority.Cluster()
	if err != nil {
		return err
	}
	dir, err := datadir.Open(data)
	if err != nil {
		return err
	}
	node := dir.Node()
	if dir.Cluster() == cluster && dir.Origin() != "" {
		origin = dir.Origin()
	}
	err = dir.Prepare(cluster, origin)
	if err := errors.Join(err, dir.Close()); err != nil {
		return err
	}
	cert, key, err := authority.Node(node, time.Now())
	if err != nil {
		return err
	}
	const maxFile = 1 << 20
	files := map[string][]byte{enroll.CertFile: cert, enroll.KeyFile: key, enroll.AutoFile: []byte("The node uses the files in this directory without flags.\n")}
	for _, name := range []string{enroll.CAFile, enroll.GossipKeyFile} {
		if files[name], err = plaintext.ReadFile(filepath.Join(ca, name), maxFile); err != nil {
			return fmt.Errorf("read the certificate authority: %w", err)
		}
	}
	return enroll.In(data).Write(files)
}
