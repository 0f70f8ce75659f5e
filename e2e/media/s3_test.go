//go:build linux

package media

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

func TestMediaInS3(t *testing.T) {
	t.Parallel()
	s3 := harness.StartS3(t)
	s := harness.StartServer(t, append(s3.Flags(), "--shards", "4", "--media-sweep-every", "1h", "--log-level", "debug")...)
	token := s.People(1, "alice", "bob")["alice/1"]
	alice := s.MediaClient(token)
	photo := harness.RandomFile(1, 300_000)
	first, second := alice.Upload("", "image/jpeg", photo), alice.Upload("", "image/jpeg", photo)
	key, url := s3.AwaitObjects(1)[0], "/v1/media/"+first.ID
	s.AwaitMediaFiles(0)
	alice.Expect(first.ID, photo)
	if _, part := alice.Exchange(206, "GET", url, "", "Range: bytes=70000-200000"); !bytes.Equal(part, photo[70_000:200_001]) {
		t.Error("the range has wrong bytes")
	}

	// A damaged block is never served, and uploading the same file again repairs it.
	damaged := bytes.Clone(photo)
	damaged[200_000] ^= 1
	s3.Put(key, damaged)
	alice.Refused(503, "has no intact copy", "GET", url, "", "Range: bytes=199000-")
	if alice.Download(first.ID, photo) == nil {
		t.Error("the damaged file was served whole")
	}
	third := alice.Upload("", "image/jpeg", photo)
	alice.Exchange(204, "DELETE", "/v1/media/"+second.ID, "")
	alice.Exchange(204, "DELETE", "/v1/media/"+third.ID, "")
	alice.Expect(first.ID, photo)

	// Wrong settings stop the node, and nothing prints a credential.
	run := func(command string, flags ...string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), harness.WaitTimeout)
		defer cancel()
		out, err := exec.CommandContext(ctx, harness.Binary(), slices.Concat([]string{command}, harness.NewServer(t, s3.Flags()...).Args[1:], flags)...).CombinedOutput()
		return string(out), err
	}
	printed, err := run("config")
	if err != nil || !strings.Contains(printed, "s3://media/chat") {
		t.Errorf("rookery config: %v\n%s", err, printed)
	}
	for want, flags := range map[string][]string{
		"the bucket does not exist":    {"--media-store", "s3://other"},
		"the access key is unknown":    {"--media-s3-access-key-file", s3.KeyFile(harness.S3Secret[:11])},
		"the secret does not match":    {"--media-s3-secret-file", s3.KeyFile(harness.S3Key)},
		"region":                       {"--media-s3-region", "eu-west-1"},
		"must contain only the key":    {"--media-s3-secret-file", s3.KeyFile("[default]\n" + harness.S3Secret)},
		"needs both files":             {"--media-s3-secret-file="},
		"without a path":               {"--media-s3-endpoint", "http://" + s3.Address + "/media"},
		"no effect without":            {"--media-store="},
		"must not contain credentials": {"--media-store", "s3://" + harness.S3Key + ":" + harness.S3Secret + "@media"},
	} {
		out, err := run("serve", flags...)
		if printed += out; err == nil || !strings.Contains(out[strings.LastIndexByte(strings.TrimSpace(out), '\n')+1:], want) {
			t.Errorf("%q does not end with %q: %v\n%s", flags, want, err, out)
		}
	}

	// Without S3 the node starts and takes messages.
	s3.Kill()
	alice.Refused(503, "try again", "GET", url, "")
	s.AwaitStatus("cannot use its bucket")
	s.Stop()
	s.Restart()
	alice = s.MediaClient(token)
	alice.Refused(503, "try again", "POST", "/v1/media", "new")
	s.Client(token).Send(t, "bob", "hello")
	s.AwaitStatus("cannot use its bucket")
	s3.Start()
	harness.Eventually(t, "the file is served again", func() error { return alice.Download(first.ID, photo) })

	alice.Exchange(204, "DELETE", url, "")
	s3.AwaitObjects(0)
	s.AwaitMediaFiles(0)
	if printed += s.Logged(); strings.Contains(printed, harness.S3Key) || strings.Contains(printed, harness.S3Secret[:11]) || !strings.Contains(printed, "cannot reach the bucket") {
		t.Errorf("the output has a credential, or lacks the warning:\n%s", printed)
	}
}

// Sweeps delete expired files and released pictures, and nothing of another cluster.
func TestMediaSweepsInS3(t *testing.T) {
	t.Parallel()
	s3 := harness.StartS3(t)
	other := harness.StartServer(t, append(s3.Flags(), "--shards", "1")...)
	bob := other.MediaClient(other.People(1, "bob")["bob/1"])
	kept := bob.Upload("", "image/png", []byte("plain"))
	foreign := s3.AwaitObjects(1)[0]

	s := harness.StartServer(t, append(s3.Flags(), "--shards", "4", "--time-to-live", "3s", "--media-sweep-every", "1s")...)
	alice := s.MediaClient(s.People(1, "alice")["alice/1"])
	picture := alice.Upload("type=image", "image/png", []byte("picture"))
	alice.Exchange(200, "PATCH", "/v1/users/alice", `{"picture":"`+picture.ID+`"}`)
	folder := path.Dir(slices.DeleteFunc(s3.AwaitObjects(2), func(key string) bool { return key == foreign })[0])
	s3.Put(folder+"/notes.txt", []byte("not a media file"))
	s3.Put(folder+"/"+path.Base(foreign), []byte("an orphan"))
	alice.Upload("", "image/png", []byte("plain"))
	s3.AwaitObjects(3)
	alice.Expect(picture.ID, []byte("picture"))

	alice.Exchange(200, "PATCH", "/v1/users/alice", `{"picture":"https://example.org/alice.png"}`)
	if left := s3.AwaitObjects(2); !slices.Contains(left, folder+"/notes.txt") {
		t.Errorf("the bucket has %q", left)
	}
	bob.Expect(kept.ID, []byte("plain"))
}

// A running cluster moves to S3 node by node, and can still replace a node.
func TestClusterMovesMediaToS3(t *testing.T) {
	t.Parallel()
	s3 := harness.StartS3(t)
	c := harness.StartCluster(t, 3, "--shards", "2")
	token := c.People(1, "alice")["alice/1"]
	files := map[string][]byte{}
	uploadAndExpectAll := func(at *harness.Server, from ...*harness.Server) {
		t.Helper()
		data := harness.RandomFile(byte(len(files)), 200_000)
		harness.Eventually(t, "an upload succeeds", func() error {
			var u harness.Uploaded
			err := at.MediaClient(token).Call(t.Context(), "POST", "/v1/media", string(data), &u)
			if err == nil {
				files[u.ID] = data
			}
			return err
		})
		for _, s := range from {
			client := s.MediaClient(token)
			for id, data := range files {
				harness.Eventually(t, "the file is served", func() error { return client.Download(id, data) })
			}
		}
	}
	first := c.Nodes[0]
	uploadAndExpectAll(first)
	for _, s := range c.Nodes {
		s.AwaitMediaFiles(1)
	}
	for _, s := range c.Nodes {
		s.Stop()
		if s == first { // the first copy to move is damaged
			if err := os.WriteFile(s.MediaFiles()[0], make([]byte, 200_000), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		s.Args = append(s.Args, s3.Flags()...)
		s.Restart()
		s.AwaitMediaFiles(0)
		uploadAndExpectAll(s, c.Nodes...)
	}
	s3.AwaitObjects(len(files))
	c.AwaitReplicated()

	fourth := c.Add(s3.Flags()...)
	fourth.Ctl("node", "remove", "--yes", first.NodeID())
	uploadAndExpectAll(fourth, fourth)
	for _, s := range c.Nodes {
		s.AwaitMediaFiles(0)
	}
}
