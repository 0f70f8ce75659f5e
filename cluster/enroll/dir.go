package enroll

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/peer"
	"github.com/rookery-im/rookery/internal/atomicfile"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// The files in a Dir.
const (
	CAFile        = "ca.pem"
	CAKeyFile     = "ca-key.pem"
	GossipKeyFile = "cluster.key"
	CertFile      = "node.pem"
	KeyFile       = "node-key.pem"
	// AutoFile makes a node use an offline CA's files without flags. Files from db1db47 lack it,
	// because a cluster on loopback may have them and still run without TLS.
	AutoFile = "auto"
	// AddressFile exists only on a node whose cluster runs its own CA.
	AddressFile = "addresses.json"
	// rosterFile has the members at the time of the join. The node trusts them until it has a view.
	rosterFile = "members.json"
)

// Dir is a directory of credentials.
type Dir string

// In returns the Dir of a data directory.
func In(data string) Dir { return Dir(filepath.Join(data, "tls")) }

// Path returns the path of a file.
func (d Dir) Path(file string) string { return filepath.Join(string(d), file) }

// Has reports whether a file exists.
func (d Dir) Has(file string) bool {
	_, err := os.Lstat(d.Path(file))
	return err == nil
}

// Write writes files that only their owner can read.
func (d Dir) Write(files map[string][]byte) error {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return fmt.Errorf("create %s: %w", d, err)
	}
	for name, data := range files {
		if err := atomicfile.Write(d.Path(name), data); err != nil {
			return fmt.Errorf("write %s: %w", name, err)
		}
	}
	if runtime.GOOS == "windows" {
		return nil // it cannot sync a directory
	}
	// The directory may be new, and a node that loses its certificate in a power cut cannot start.
	parent, err := os.Open(filepath.Dir(string(d)))
	if err != nil {
		return err
	}
	return errors.Join(parent.Sync(), parent.Close())
}

func (d Dir) remove(file string) error {
	if err := os.Remove(d.Path(file)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Authority loads the CA with its key.
func (d Dir) Authority() (*certs.Authority, error) {
	return certs.ReadAuthority(d.Path(CAFile), d.Path(CAKeyFile))
}

func (d Dir) fingerprint() (Fingerprint, error) {
	data, err := plaintext.ReadPEM(d.Path(CAFile))
	if err != nil {
		return Fingerprint{}, err
	}
	block, _ := pem.Decode(data) // ReadPEM has found one
	return sha256.Sum256(block.Bytes), nil
}

// JoinedWith reports whether the directory has credentials from a token's cluster.
func (d Dir) JoinedWith(t Token) bool {
	own, err := d.fingerprint()
	return err == nil && own == t.authority && d.Has(CertFile)
}

// GatewayOnly reports whether the directory's certificate came from a token for gateways.
func (d Dir) GatewayOnly() bool {
	own, err := plaintext.KeyPair(d.Path(CertFile), d.Path(KeyFile))
	return err == nil && peer.GatewayOnly(own.Leaf)
}

// NewAuthority returns a cluster's new CA, and the files with it and a new gossip key.
func NewAuthority(cluster string) (*certs.Authority, map[string][]byte, error) {
	authority, err := certs.NewAuthority(cluster, time.Now())
	if err != nil {
		return nil, nil, err
	}
	gossip := make([]byte, certs.GossipKeyLen)
	_, _ = rand.Read(gossip) // it never fails
	cert, key, err := authority.PEM()
	return authority, map[string][]byte{CAFile: cert, CAKeyFile: key, GossipKeyFile: []byte(base64.StdEncoding.EncodeToString(gossip) + "\n")}, err
}

// Init creates a CA and the credentials of its first node, unless the directory has that node's
// certificate. Only the sole member of a cluster may call it. It replaces files with other ids,
// because the start after an interrupted first one draws a new cluster id.
func (d Dir) Init(cluster, node string, at Addresses) (created bool, err error) {
	if d.Has(CertFile) {
		pair, err := d.load()
		if err != nil || pair.Cluster == cluster && pair.Node == node {
			return false, err
		}
	}
	authority, files, err := NewAuthority(cluster)
	if err != nil {
		return false, err
	}
	key, public, err := certs.NewKey()
	if err != nil {
		return false, err
	}
	cert, err := authority.Certify(node, public, time.Now().Add(certificateLife))
	if err != nil {
		return false, err
	}
	files[KeyFile] = key
	return true, d.install(at, files, cert)
}

func (d Dir) load() (*certs.Pair, error) {
	return certs.LoadRenewable(d.Path(CertFile), d.Path(KeyFile), d.Path(CAFile))
}

// install replaces all credentials. The certificate is removed first and written last, so that
// the next start repeats an interrupted attempt.
func (d Dir) install(at Addresses, files map[string][]byte, cert []byte) error {
	if err := errors.Join(d.remove(CertFile), d.remove(CAKeyFile), d.remove(rosterFile), d.SetAddresses(at)); err != nil {
		return err
	}
	if err := d.Write(files); err != nil {
		return err
	}
	return d.Write(map[string][]byte{CertFile: cert})
}

// Addresses are the settings that a node remembers, so that later starts need no token.
type Addresses struct {
	Gossip string `json:"gossip"`
	// Peer and Advertise are only in a file of release 0.8 or earlier, which remembered them too.
	Peer      string   `json:"peer,omitempty"`
	Advertise string   `json:"advertise,omitempty"`
	Join      []string `json:"join,omitempty"`
}

const addressFormat, maxAddressFile = 1, 64 << 10

type addressFile struct {
	Format int `json:"format"`
	Addresses
}

// Addresses returns what SetAddresses has stored, if anything.
func (d Dir) Addresses() (Addresses, error) {
	if !d.Has(AddressFile) {
		return Addresses{}, nil
	}
	path := d.Path(AddressFile)
	data, err := plaintext.ReadFile(path, maxAddressFile)
	if err != nil {
		return Addresses{}, err
	}
	var f addressFile
	switch err := json.Unmarshal(data, &f); {
	case err != nil:
		return Addresses{}, fmt.Errorf("%s is damaged: %w", path, err)
	case f.Format != addressFormat:
		return Addresses{}, fmt.Errorf("%s has format %d, and this version reads only %d", path, f.Format, addressFormat)
	}
	return f.Addresses, nil
}

// SetAddresses stores the addresses. It writes only a change, so that a full disk does not matter.
func (d Dir) SetAddresses(at Addresses) error {
	data, err := json.MarshalIndent(addressFile{addressFormat, at}, "", "  ")
	data = append(data, '\n')
	if old, _ := os.ReadFile(d.Path(AddressFile)); err != nil || string(old) == string(data) {
		return err
	}
	return d.Write(map[string][]byte{AddressFile: data})
}
