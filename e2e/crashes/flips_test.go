//go:build linux

package crashes

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// Each kind of file has a bit flipped at a random position, or is truncated, emptied or removed.
// The node must refuse to start and name the damage, or report that it cannot read the data, or
// serve everything unchanged. It never loses data silently.
func TestFlips(t *testing.T) {
	flips := harness.EnvInt(t, "E2E_FLIPS", 64)
	seed := seedtest.Seed(t)
	random := rand.New(rand.NewPCG(seed, 1))
	f := harness.NewFaultDisk(t, seed)
	s := harness.NewServerIn(t, filepath.Join(f.Dir, "data"), "--checkpoint-every", "300ms")
	s.Start()
	s.WaitReady()
	kept := keepMessages(t, s, f)
	s.Kill()
	f.Cut(faultfs.Everything)

	undamaged, outcomes := f.Disk, tally{}
	s.Args = append(s.Args, "--checkpoint-every", "10m")
	for n := range flips {
		if err := f.Unmount(); err != nil {
			t.Fatal(err)
		}
		f.Disk = undamaged.Clone(random.Uint64())
		h := nextCorruption(f.Disk, n)
		what := h.damage(f.Disk, random)
		f.Remount()
		outcome := kept.startAndClassify(t, s, what)
		outcomes.add(h, outcome)
		if outcome == "" {
			t.Errorf("%s: messages are missing, and the node reported no error", what)
		}
		if s.Alive() {
			s.Kill()
		}
		f.PowerCut(faultfs.Everything)
	}
	outcomes.report(t, flips)
}

// corruption is one kind of damage to one kind of file.
type corruption struct {
	kind string // the extension, or the name if there is none
	how  string
}

const (
	flipped   = "flipped"
	shortened = "cut short"
	emptied   = "emptied"
	removed   = "removed"
)

// nextCorruption returns the n-th corruption. It cycles through the kinds of file, and five out of
// eight corruptions are bit flips.
func nextCorruption(d *faultfs.Disk, n int) corruption {
	kinds := map[string]bool{}
	for _, f := range d.Files() {
		if f.Size > 0 {
			kinds[harness.FileKind(f)] = true
		}
	}
	sorted := slices.Sorted(maps.Keys(kinds))
	hows := []string{flipped, shortened, flipped, emptied, flipped, removed, flipped, flipped}
	return corruption{sorted[n%len(sorted)], hows[n/len(sorted)%len(hows)]}
}

// damage corrupts one file of the kind and describes what it did. It mostly picks a position that
// holds data, because log files are long and mostly zeros.
func (h corruption) damage(d *faultfs.Disk, random *rand.Rand) string {
	files := slices.DeleteFunc(d.Files(), func(f faultfs.File) bool { return f.Size == 0 || harness.FileKind(f) != h.kind })
	for {
		f := files[random.IntN(len(files))]
		at, bit, name := random.Int64N(f.Size), uint(random.IntN(8)), strings.Join(f.Path, "/")
		if used := d.InUse(f.Path); len(used) > 0 && random.IntN(20) > 0 {
			at = min(used[random.IntN(len(used))]+random.Int64N(512), f.Size-1)
		}
		switch {
		case h.how == removed && d.Delete(f.Path):
			return name + " removed"
		case h.how == emptied && d.Truncate(f.Path, 0):
			return name + " emptied"
		case h.how == shortened && d.Truncate(f.Path, at):
			return fmt.Sprintf("%s cut to %d bytes", name, at)
		case h.how == flipped && d.Flip(f.Path, at, bit):
			return fmt.Sprintf("bit %d of byte %d of %s", bit, at, name)
		}
	}
}

// tally counts the outcomes of each corruption.
type tally map[corruption]map[string]int

func (c tally) add(h corruption, outcome string) {
	if c[h] == nil {
		c[h] = map[string]int{}
	}
	c[h][outcome]++
}

// report logs the tally, and fails the test if the run proved nothing.
func (c tally) report(t *testing.T, n int) {
	t.Helper()
	total, lines := map[string]int{}, []string{}
	for h, outcomes := range c {
		for outcome, count := range outcomes {
			total[outcome] += count
		}
		lines = append(lines, fmt.Sprintf("%-18s %-10s %v", h.kind, h.how, outcomes))
	}
	slices.Sort(lines)
	t.Logf("%d flips and cuts: %v\n%s", n, total, strings.Join(lines, "\n"))
	for _, kind := range []string{"*.seg", "log/LOG", "*.mem", "*.sst", "store/MANIFEST", "identity"} {
		if c[corruption{kind, flipped}] == nil {
			t.Errorf("no bit of a %s was flipped", kind)
		}
	}
	if total["refused"] == 0 || total["unchanged"] == 0 {
		t.Error("every corruption had the same outcome: nothing was proved")
	}
}

// keptMessages are the messages that an offline account must find in its mailbox.
type keptMessages struct {
	token  string
	bodies []string
}

// keepMessages stores messages across several checkpoints, before and after a restart that flushes
// them to a table, and after the last checkpoint.
func keepMessages(t *testing.T, s *harness.Server, f *harness.FaultDisk) *keptMessages {
	t.Helper()
	sender := login(t, s, "alice")
	k := &keptMessages{token: login(t, s, "bob")}
	for i := range 120 {
		body := fmt.Sprintf(`{"id":"01935b3e-0000-7000-8000-%012d","to":{"user":"bob"},"payload":"%s"}`, i+1,
			strings.Repeat(fmt.Sprintf("%04d", i), 1+i*i%300))
		if _, err := k.call(s, "POST", "/v1/messages", sender, body); err != nil {
			t.Fatal(err)
		}
		if i%40 == 39 { // a checkpoint comes in between
			pause := time.NewTimer(400 * time.Millisecond)
			<-pause.C
		}
		if i == 79 {
			s.Kill()
			s.Restart()
			harness.Eventually(t, "there is a table", f.HasTable)
		}
	}
	for i := range 5 {
		if _, err := k.call(s, "POST", "/v1/messages", sender,
			fmt.Sprintf(`{"id":"01935b3e-0000-7000-8000-%012d","to":{"user":"bob"},"payload":"bGFzdA=="}`, i+500)); err != nil {
			t.Fatal(err)
		}
	}
	var err error
	if k.bodies, err = k.list(s); err != nil || len(k.bodies) != 125 {
		t.Fatalf("%d messages, %v", len(k.bodies), err)
	}
	return k
}

func (k *keptMessages) list(s *harness.Server) ([]string, error) {
	answer, err := k.call(s, "GET", "/v1/messages?limit=256", k.token, "")
	if err != nil {
		return nil, err
	}
	var page struct{ Messages []json.RawMessage }
	if err := json.Unmarshal(answer, &page); err != nil {
		return nil, err
	}
	var out []string
	for _, m := range page.Messages {
		out = append(out, string(m))
	}
	return out, nil
}

func (k *keptMessages) call(s *harness.Server, method, path, token, body string) ([]byte, error) {
	request, err := http.NewRequest(method, s.URL(path), strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	if response.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s %s: %s %s", method, path, response.Status, answer)
	}
	return answer, nil
}

// startAndClassify starts the server and returns the outcome: "refused" if it exited and reported
// damage, "unavailable" if it runs but does not serve these messages, "unchanged", or "" if it
// serves something else.
func (k *keptMessages) startAndClassify(t *testing.T, s *harness.Server, what string) string {
	t.Helper()
	mark := s.Logged()
	s.Start()
	var got []string
	var failed error
	deadline := time.Now().Add(harness.WaitTimeout)
	for time.Now().Before(deadline) && s.Alive() {
		if got, failed = k.list(s); failed == nil {
			if slices.Equal(got, k.bodies) {
				return "unchanged"
			}
			return ""
		}
		if output := s.Logged()[len(mark):]; strings.Contains(output, "damaged") && strings.Contains(failed.Error(), "503") {
			return "unavailable"
		}
		tick := time.NewTimer(20 * time.Millisecond)
		<-tick.C
	}
	output := s.Logged()[len(mark):]
	for _, word := range []string{"damaged", "is missing", "no identity", "lost", "the format is newer"} {
		if !s.Alive() && strings.Contains(output, word) {
			return "refused"
		}
	}
	t.Errorf("%s: the node neither served the data nor named the damage: %v\n%s", what, failed, output)
	return "unnamed"
}
