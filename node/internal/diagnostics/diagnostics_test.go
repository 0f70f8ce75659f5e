package diagnostics

import (
	"archive/zip"
	"bytes"
	"context"
	"io/fs"
	"log/slog"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// Addresses and URLs must be redacted in every notation. Timestamps and the addresses of cluster members must be kept.
func TestRedact(t *testing.T) {
	r := newRedactor(&control.View{Members: []control.Member{{Peer: "10.0.0.1:7947"}, {Gossip: "[fd00::2]:7946"}}})
	for text, want := range map[string]string{
		"write tcp 10.0.0.1:443->10.0.0.11:5123: broken pipe": "write tcp 10.0.0.1:443->(address):5123: broken pipe",
		"from=[2001:db8::7]:5123 to=[fd00::2]:7947":           "from=[(address)]:5123 to=[fd00::2]:7947",
		"dial 2001:DB8:1:2:3:4:5:6: refused":                  "dial (address): refused",
		"[::ffff:203.0.113.7]:1 [fe80::1%eth0]:2":             "[(address):(address)]:1 [(address)%eth0]:2",
		"time=2027-01-09T21:48:35.123+01:00":                  "time=2027-01-09T21:48:35.123+01:00",
		`"https://me:p@ss@hooks.example/a/k3y?t=1&u=2#f",`:    `"https://hooks.example/(hidden)",`,
		`err="Post \"https://hooks.example?k3y\": EOF"`:       `err="Post \"https://hooks.example/(hidden)\": EOF"`,
		"https://a.example,https://b.example:8443":            "https://a.example,https://b.example:8443",
	} {
		if got := r.redact(text); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}

// An outage floods the log, and the slow sends that preceded the outage must not be evicted.
func TestLogsKeepSlowSendsApart(t *testing.T) {
	var logs Logs
	log := logs.Tee(slog.New(slog.DiscardHandler)).With("part", "test")
	log.Warn("slow sends", "shard", 7)
	log.Info("oldest")
	for range 2 * limits.DebugLogBytes / limits.DebugLogLine {
		log.Warn("flood", "err", strings.Repeat(` msg="slow sends" `, limits.DebugLogLine/10))
	}
	log.Info("newest")
	log.Debug("quotes a client")

	var general, slow strings.Builder
	_, _ = logs.general.copyTo(context.Background(), &general), logs.slowSends.copyTo(context.Background(), &slow)
	if got := slow.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "part=test shard=7") {
		t.Errorf("the slow sends are %.200q", got)
	}
	got := general.String()
	if len(got) > limits.DebugLogBytes || strings.Contains(got, "oldest") || !strings.HasSuffix(got, "(truncated)\n"+got[strings.LastIndex(got, "time="):]) {
		t.Errorf("the log has %d bytes, and begins with %.100q", len(got), got)
	}
	if !strings.HasSuffix(got, "msg=newest part=test\n") {
		t.Errorf("the log ends with %q", got[len(got)-100:])
	}
}

// A maintainer unpacks the archive, so a node must not be able to choose the paths of its files.
func TestMergeRefusesPaths(t *testing.T) {
	var zipped bytes.Buffer
	bundle := zip.NewWriter(&zipped)
	if err := addFile(bundle, "../../x.txt", nil); err != nil || bundle.Close() != nil {
		t.Fatal(err)
	}
	merged, err := Merge(nil, 1, map[uint16]Bundle{2: {Zip: zipped.Bytes()}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	archive, err := zip.NewReader(bytes.NewReader(merged), int64(len(merged)))
	if err != nil {
		t.Fatal(err)
	}
	if manifest, _ := fs.ReadFile(archive, observe.ManifestFile); len(archive.File) != 1 || !bytes.Contains(manifest, []byte("invalid name")) {
		t.Errorf("the archive has %d files, and the manifest %s", len(archive.File), manifest)
	}
}
