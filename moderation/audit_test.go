package moderation

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// cluster has no majority until a time, and then collects the entries.
type cluster struct {
	back time.Time
	mu   sync.Mutex
	got  string
}

func (c *cluster) Ask(ctx context.Context, ask *nodepb.Ask) (*nodepb.Answer, error) {
	if time.Now().Before(c.back) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range ask.GetJournal().GetEntries() {
		c.got += string(e.GetBody())
	}
	return &nodepb.Answer{Body: &nodepb.Answer_Journal{Journal: &nodepb.JournalPage{}}}, nil
}

// Without a majority a call waits only briefly, and its entry or a gap arrives later.
func TestAuditWithoutMajority(t *testing.T) {
	for name, c := range map[string]struct{ dir, want string }{
		"the node restarts": {want: `"outcome":"done"`},
		"the disk fails":    {dir: "gone", want: `"action":"gap","target":{"writes":"2"}`},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, dir := time.Now(), t.TempDir()
			actors := &cluster{back: began.Add(time.Minute)}
			var running sync.WaitGroup
			start := func() *Audit {
				a := NewAudit(AuditConfig{
					Now:      time.Now,
					Journals: Journals{actors}, Dir: filepath.Join(dir, c.dir), Log: slog.New(slog.DiscardHandler),
				})
				life := 2 * time.Minute
				if c.dir == "" && time.Since(began) == 0 {
					life = 10 * time.Second
				}
				running.Go(func() {
					ctx, cancel := context.WithTimeout(t.Context(), life)
					defer cancel()
					a.Run(ctx)
				})
				return a
			}
			a := start()
			e, stored := a.Begin(httptest.NewRequest(http.MethodPost, "/v1/drain", nil), ByOperator, "none")
			if a.End(e, http.StatusOK); stored != (c.dir == "") || time.Since(began) > limits.AuditWait {
				t.Errorf("%s: stored is %t after %v", name, stored, time.Since(began))
			}
			running.Wait()
			start()
			running.Wait()
			left, _ := os.ReadDir(a.writers[ByOperator].dir)
			if !strings.Contains(actors.got, c.want) || len(left) > 0 {
				t.Errorf("%s: the cluster got %s, and %d files are left", name, actors.got, len(left))
			}
		})
	}
}

// An exemption must be a decision: no other change, and no read of content, is left out.
func TestUnauditedRoutes(t *testing.T) {
	const changes = "POST /debug/gc, POST /v1/server/messages, POST /v1/server/typing, PATCH /v1/server/uploads/{upload},"
	for _, route := range unaudited {
		for _, word := range strings.Fields("POST PUT PATCH DELETE messages conversations export media search reports backup") {
			if strings.Contains(route, word) && !strings.Contains(changes, route+",") {
				t.Errorf("%s is not recorded", route)
			}
		}
	}
}
