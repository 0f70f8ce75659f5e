package enroll

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/certs"
)

const (
	// The protocols, for ALPN, differ only in the key that the server proves to have.
	protocol       = "rookery-enroll/1" // the CA's
	memberProtocol = "rookery-enroll/2" // its own

	maxMessage      = 16 << 10
	maxResponse     = 16 << 20 // a roster grows with the cluster
	dialTimeout     = 5 * time.Second
	exchangeTimeout = 15 * time.Second
)

// request asks for a certificate, or only for the roster. For a renewal only Data is set.
type request struct {
	Secret    []byte `json:"secret,omitempty"`
	Node      string `json:"node,omitempty"`
	PublicKey []byte `json:"publicKey,omitempty"` // PKIX
	Data      bool   `json:"data,omitempty"`      // the node has the data role
	Roster    bool   `json:"roster,omitempty"`
}

// response holds either Error or the contents of the node's files.
type response struct {
	Error     string   `json:"error,omitempty"`
	Cert      []byte   `json:"cert,omitempty"`
	CA        []byte   `json:"ca,omitempty"`
	CAKey     []byte   `json:"caKey,omitempty"`
	GossipKey []byte   `json:"gossipKey,omitempty"`
	Join      []string `json:"join,omitempty"` // gossip addresses, the server's first
	Roster    *roster  `json:"roster,omitempty"`

	local string // this node's end of the connection
}

var errAuthority = errors.New("the node at that address belongs to another cluster, or does not have the CA's key")

var errOtherNode = errors.New("the node at that address belongs to another cluster, or has replaced the data node that was expected")

// Join gets a new node's credentials from the token's cluster, and stores them with its addresses.
// An empty gossip address gets the IP address from which the node reached the cluster, and the port of
// the node that answered.
func (d Dir) Join(ctx context.Context, t Token, node string, data bool, at Addresses) error {
	key, public, err := certs.NewKey()
	if err != nil {
		return err
	}
	req := request{Secret: t.secret[:], Node: node, Data: data}
	if req.PublicKey, err = x509.MarshalPKIXPublicKey(public); err != nil {
		return err
	}
	resp, err := ask(ctx, t.addresses, pinned(t.authority, t.pins), req)
	if err != nil {
		return err
	}
	at.Gossip, at.Join = cmp.Or(at.Gossip, resp.localGossip()), resp.Join
	files := map[string][]byte{KeyFile: key, CAFile: resp.CA, GossipKeyFile: resp.GossipKey}
	if data {
		files[CAKeyFile] = resp.CAKey
	}
	if resp.Roster != nil {
		if files[rosterFile], err = json.Marshal(resp.Roster); err != nil {
			return err
		}
	}
	return d.install(at, files, resp.Cert)
}

// localGossip returns a local address with the gossip port of the node that answered, or with a free
// port if this machine already has a member.
func (r response) localGossip() string {
	ip, _ := agent.SplitHost(r.local)
	_, port := agent.SplitHost(r.Join[0])
	if slices.ContainsFunc(r.Join, func(a string) bool { host, _ := agent.SplitHost(a); return host == ip }) {
		port = "0"
	}
	return net.JoinHostPort(ip, port)
}

// pinned returns a TLS configuration that trusts only the nodes with the given keys. Without any, it
// trusts every holder of the CA's key, which includes removed data nodes.
func pinned(authority Fingerprint, nodes []pin, own ...tls.Certificate) *tls.Config {
	config := &tls.Config{
		NextProtos: []string{protocol}, MinVersion: tls.VersionTLS13, Certificates: own,
		InsecureSkipVerify: true, // VerifyConnection replaces the check of names and chains
		VerifyConnection: func(s tls.ConnectionState) error {
			if sha256.Sum256(s.PeerCertificates[0].Raw) != authority {
				return errAuthority
			}
			return nil
		},
	}
	if len(nodes) == 0 {
		return config
	}

	config.NextProtos = []string{memberProtocol}
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if !slices.Contains(nodes, pinOf(s.PeerCertificates[0].RawSubjectPublicKeyInfo)) {
			return errOtherNode
		}
		return nil
	}
	return config
}

// ask tries each address in turn.
func ask(ctx context.Context, addresses []string, config *tls.Config, req request) (response, error) {
	failed := errors.New("no data node has issued a certificate")
	for _, address := range addresses {
		resp, err := exchange(ctx, address, config, req)
		if err == nil {
			return resp, nil
		}
		failed = fmt.Errorf("%w\n  %s: %w", failed, address, err)
	}
	return response{}, failed
}

func exchange(ctx context.Context, address string, config *tls.Config, req request) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	conn, err := (&tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: config}).DialContext(ctx, "tcp", address)
	if err != nil {
		return response{}, fmt.Errorf("cannot connect: %w", err)
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if err := json.NewEncoder(conn).Encode(req); err != nil {
		return response{}, err
	}
	resp := response{local: conn.LocalAddr().String()}
	switch err := json.NewDecoder(io.LimitReader(conn, maxResponse)).Decode(&resp); {
	case err != nil:
		return response{}, fmt.Errorf("no response: %w", cmp.Or(ctx.Err(), err))
	case resp.Error != "" || len(resp.Join) == 0:
		return response{}, errors.New(cmp.Or(resp.Error, "the node does not know any member yet"))
	}
	return resp, nil
}
