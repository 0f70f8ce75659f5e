package conns

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rookery-im/rookery/transport/ws"
)

// writePair writes a self-signed certificate for 127.0.0.1 and its key.
func writePair(t *testing.T, dir string, serial int64) (certFile, keyFile string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: "rookery"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	certFile, keyFile = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	for name, block := range map[string]*pem.Block{
		certFile: {Type: "CERTIFICATE", Bytes: der}, keyFile: {Type: "PRIVATE KEY", Bytes: keyDER},
	} {
		if err := os.WriteFile(name, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return certFile, keyFile
}

// Without ForTLS, connections use the goroutine backend, and behave the same up to their last frame.
func TestExchangeOverTLS(t *testing.T) {
	n := start(t, Config{}, &recorder{})
	certFile, keyFile := writePair(t, t.TempDir(), 1)
	cfg, _, err := TLS(certFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	n.conns.Register(mux)
	srv := &http.Server{Handler: mux, TLSConfig: cfg, ReadHeaderTimeout: testTimeout}
	ended := make(chan struct{})
	go func() { defer close(ended); _ = srv.ServeTLS(n.conns.Gate.Listen(tcp), "", "") }()
	t.Cleanup(func() { _ = srv.Close(); <-ended })

	conn, err := tls.Dial("tcp", tcp.Addr().String(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	c := &client{t, conn, bufio.NewReader(conn)}
	c.raw([]byte(request(Path, "Sec-WebSocket-Protocol: rookery.v1.json")))
	if res := c.response(); res.StatusCode != http.StatusSwitchingProtocols {
		t.Fatal(res.Status)
	}
	id := n.next("opened").id
	if !isNetConn(id) {
		t.Error("a TLS connection uses the epoll backend")
	}
	n.on(func() { n.conns.Authenticated(id) })
	big := text(200_000)
	c.send(big)
	if got := n.next("message"); got.data != big {
		t.Error("not what was sent")
	}
	n.on(func() { n.conns.Send(id, []byte(big)); n.conns.Close(id, 4103, "unlinked") })
	c.expect(ws.Text, big)
	c.expectClose(4103)
	n.next("closed")
	n.eventually("no connection is left", func() bool { return n.conns.Len() == 0 })
}

func TestCertificateIsReloaded(t *testing.T) {
	dir := t.TempDir()
	certFile, keyFile := writePair(t, dir, 1)
	cfg, reload, err := TLS(certFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}
	expect := func(when string, serial int64, fails bool) {
		t.Helper()
		_, err := reload()
		if cert, _ := cfg.GetCertificate(nil); cert.Leaf.SerialNumber.Int64() != serial || (err != nil) != fails {
			t.Errorf("%s: certificate %v, want %d; error %v", when, cert.Leaf.SerialNumber, serial, err)
		}
	}
	move := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}

	expect("unchanged", 1, false)
	writePair(t, dir, 2)
	expect("overwritten", 2, false)
	newCert, newKey := writePair(t, t.TempDir(), 3)
	move(newCert, certFile)
	expect("with half of a new pair", 2, true)
	move(newKey, keyFile)
	expect("with both halves", 3, false)
	move(certFile, newCert)
	expect("without a file", 3, true)
}

func TestTLSWithoutFiles(t *testing.T) {
	if _, _, err := TLS("/nowhere/cert.pem", "/nowhere/key.pem"); err == nil {
		t.Error("a TLS config was created without files")
	}
}
