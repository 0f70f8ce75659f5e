package main

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"

	"github.com/rookery-im/rookery/bench/target"
	"github.com/rookery-im/rookery/internal/selfsigned"
	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/node/nodetest"
)

func negotiatedSuite(t *testing.T, address string) string {
	t.Helper()
	conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	return tls.CipherSuiteName(conn.ConnectionState().CipherSuite)
}

// A node of this command chooses ChaCha20 although the client offers AES first. The test fails if a release of Go
// no longer reads suiteOrder. A node that a program embeds keeps Go's order.
func TestOnlyTheCommandPrefersChaCha20(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts nodes")
	}
	pair, err := selfsigned.PEM("test")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "tls.pem")
	if err := os.WriteFile(file, pair, 0o600); err != nil {
		t.Fatal(err)
	}

	nodetest.Start(t, nodetest.Config(t), func(c *node.Config) { c.TLSCert, c.TLSKey = file, file })
	if len(suiteOrder) == 0 || suiteOrder[0] != tls.TLS_AES_128_GCM_SHA256 {
		t.Errorf("with an embedded node, the program's order of suites is %x", suiteOrder)
	}

	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	served, err := target.Self(t.Context(), target.SelfConfig{Binary: binary, Dir: t.TempDir(), TLS: true, Extra: []string{"--shards=1"}})
	if err != nil {
		t.Fatal(err)
	}
	defer served.Close()
	if got := negotiatedSuite(t, served.About.Listen); got != "TLS_CHACHA20_POLY1305_SHA256" {
		t.Errorf("rookery serve chose %s, so each heartbeat makes 2,560 bytes of garbage", got)
	}
}
