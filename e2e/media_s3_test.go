//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

func TestMediaInS3(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	s := startServer(t, append(s3.flags(), "--shards", "4", "--media-sweep-every", "1h", "--log-level", "debug")...)
	token := s.people(1, "alice", "bob")["alice/1"]
	alice := s.mediaClient(token)
	photo := randomFile(1, 300_000)
	first, second := alice.upload("", "image/jpeg", photo), alice.upload("", "image/jpeg", photo)
	key, url := s3.awaitObjects(1)[0], "/v1/media/"+first.ID
	s.awaitMediaFiles(0)
	alice.expect(first.ID, photo)
	if _, part := alice.exchange(206, "GET", url, "", "Range: bytes=70000-200000"); !bytes.Equal(part, photo[70_000:200_001]) {
		t.Error("the range has wrong bytes")
	}

	// A damaged block is never served, and the same upload repairs it.
	damaged := bytes.Clone(photo)
	damaged[200_000] ^= 1
	s3.put(key, damaged)
	alice.refused(503, "has no intact copy", "GET", url, "", "Range: bytes=199000-")
	if alice.download(first.ID, photo) == nil {
		t.Error("the damaged file was served whole")
	}
	third := alice.upload("", "image/jpeg", photo)
	alice.exchange(204, "DELETE", "/v1/media/"+second.ID, "")
	alice.exchange(204, "DELETE", "/v1/media/"+third.ID, "")
	alice.expect(first.ID, photo)

	// Wrong settings stop the node, and nothing prints a credential.
	run := func(command string, flags ...string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
		defer cancel()
		out, err := exec.CommandContext(ctx, binary(t), slices.Concat([]string{command}, newServer(t, s3.flags()...).args[1:], flags)...).CombinedOutput()
		return string(out), err
	}
	printed, err := run("config")
	if err != nil || !strings.Contains(printed, "s3://media/chat") {
		t.Errorf("rookery config: %v\n%s", err, printed)
	}
	for want, flags := range map[string][]string{
		"the bucket does not exist":    {"--media-store", "s3://other"},
		"the access key is unknown":    {"--media-s3-access-key-file", s3.keyFile(s3Secret[:11])},
		"the secret does not belong":   {"--media-s3-secret-file", s3.keyFile(s3Key)},
		"region":                       {"--media-s3-region", "eu-west-1"},
		"must hold the key alone":      {"--media-s3-secret-file", s3.keyFile("[default]\n" + s3Secret)},
		"needs both files":             {"--media-s3-secret-file="},
		"without a path":               {"--media-s3-endpoint", "http://" + s3.address + "/media"},
		"no effect without":            {"--media-store="},
		"must not contain credentials": {"--media-store", "s3://" + s3Key + ":" + s3Secret + "@media"},
	} {
		out, err := run("serve", flags...)
		if printed += out; err == nil || !strings.Contains(out[strings.LastIndexByte(strings.TrimSpace(out), '\n')+1:], want) {
			t.Errorf("%q does not end with %q: %v\n%s", flags, want, err, out)
		}
	}

	// Without S3 the node starts and takes messages.
	s3.kill()
	alice.refused(503, "try again", "GET", url, "")
	s.awaitStatus("cannot use its bucket")
	s.stop()
	s.restart()
	alice = s.mediaClient(token)
	alice.refused(503, "try again", "POST", "/v1/media", "new")
	s.client(token).send(t, "bob", "hello")
	s.awaitStatus("cannot use its bucket")
	s3.start()
	eventually(t, "the file is served again", func() error { return alice.download(first.ID, photo) })

	alice.exchange(204, "DELETE", url, "")
	s3.awaitObjects(0)
	s.awaitMediaFiles(0)
	if printed += s.logged(); strings.Contains(printed, s3Key) || strings.Contains(printed, s3Secret[:11]) || !strings.Contains(printed, "cannot reach the bucket") {
		t.Errorf("the output has a credential, or lacks the warning:\n%s", printed)
	}
}

// Sweeps delete expired files and released pictures, and nothing of another cluster.
func TestMediaSweepsInS3(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	other := startServer(t, append(s3.flags(), "--shards", "1")...)
	bob := other.mediaClient(other.people(1, "bob")["bob/1"])
	kept := bob.upload("", "image/png", []byte("plain"))
	foreign := s3.awaitObjects(1)[0]

	s := startServer(t, append(s3.flags(), "--shards", "4", "--time-to-live", "3s", "--media-sweep-every", "1s")...)
	alice := s.mediaClient(s.people(1, "alice")["alice/1"])
	picture := alice.upload("type=image", "image/png", []byte("picture"))
	alice.exchange(200, "PATCH", "/v1/users/alice", `{"picture":"`+picture.ID+`"}`)
	folder := path.Dir(slices.DeleteFunc(s3.awaitObjects(2), func(key string) bool { return key == foreign })[0])
	s3.put(folder+"/notes.txt", []byte("not a media file"))
	s3.put(folder+"/"+path.Base(foreign), []byte("an orphan"))
	alice.upload("", "image/png", []byte("plain"))
	s3.awaitObjects(3)
	alice.expect(picture.ID, []byte("picture"))

	alice.exchange(200, "PATCH", "/v1/users/alice", `{"picture":"https://example.org/alice.png"}`)
	if left := s3.awaitObjects(2); !slices.Contains(left, folder+"/notes.txt") {
		t.Errorf("the bucket has %q", left)
	}
	bob.expect(kept.ID, []byte("plain"))
}

// A running cluster moves to S3 node by node, and can still replace a node.
func TestClusterMovesMediaToS3(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	c := startCluster(t, 3, "--shards", "2")
	token := c.people(1, "alice")["alice/1"]
	files := map[string][]byte{}
	uploadAndExpectAll := func(at *server, from ...*server) {
		t.Helper()
		data := randomFile(byte(len(files)), 200_000)
		eventually(t, "an upload succeeds", func() error {
			var u uploaded
			err := at.mediaClient(token).call(t.Context(), "POST", "/v1/media", string(data), &u)
			if err == nil {
				files[u.ID] = data
			}
			return err
		})
		for _, s := range from {
			client := s.mediaClient(token)
			for id, data := range files {
				eventually(t, "the file is served", func() error { return client.download(id, data) })
			}
		}
	}
	first := c.nodes[0]
	uploadAndExpectAll(first)
	for _, s := range c.nodes {
		s.awaitMediaFiles(1)
	}
	for _, s := range c.nodes {
		s.stop()
		if s == first { // the first copy to move is damaged
			if err := os.WriteFile(s.mediaFiles()[0], make([]byte, 200_000), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		s.args = append(s.args, s3.flags()...)
		s.restart()
		s.awaitMediaFiles(0)
		uploadAndExpectAll(s, c.nodes...)
	}
	s3.awaitObjects(len(files))
	c.awaitReplicated()

	fourth := c.add(s3.flags()...)
	fourth.ctl("node", "remove", "--yes", first.nodeID())
	uploadAndExpectAll(fourth, fourth)
	for _, s := range c.nodes {
		s.awaitMediaFiles(0)
	}
}
