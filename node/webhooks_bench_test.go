package node_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/node/nodetest"
	"github.com/rookery-im/rookery/node/restore"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// BenchmarkWaitingEvents reports the memory of a node whose receiver is down. The events are restored into its
// data directory, which takes far less time than sending their messages. Run each case in a process of its own.
func BenchmarkWaitingEvents(b *testing.B) {
	for _, events := range []int{64_000, 1_000_000} {
		b.Run(fmt.Sprint(events), func(b *testing.B) {
			receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusServiceUnavailable)
			}))
			b.Cleanup(receiver.Close)
			cfg := nodetest.Config(b)
			cfg.Shards = node.DefaultConfig().Shards
			cfg.Data = restoreEvents(b, cfg, events)
			cfg.Events.URL, cfg.Events.SecretFile = receiver.URL, filepath.Join(b.TempDir(), "secret")
			if err := os.WriteFile(cfg.Events.SecretFile, []byte("whsec_"+strings.Repeat("A", 44)), 0o600); err != nil {
				b.Fatal(err)
			}

			n := nodetest.Start(b, cfg)
			waittest.Until(b, "the node retries the events", func() bool {
				metrics := metricsText(b, n)
				return numberAfter(metrics, `rookery_jobs_queued{queue="webhook"}`) == float64(events) &&
					numberAfter(metrics, `rookery_jobs_attempts_total{queue="webhook",result="failed"}`) > 5*limits.WebhookWorkers
			})

			debug.FreeOSMemory()
			var stats runtime.MemStats
			runtime.ReadMemStats(&stats)
			b.ReportMetric(float64(stats.HeapAlloc)/(1<<20), "heap-MiB")
			if status, err := os.ReadFile("/proc/self/status"); err == nil {
				b.ReportMetric(numberAfter(string(status), "VmRSS:")/1024, "resident-MiB")
			}
		})
	}
}

// restoreEvents returns a new data directory in which so many events wait, each with a payload of 100 bytes.
func restoreEvents(b *testing.B, cfg node.Config, events int) string {
	nodetest.Start(b, cfg).Stop()
	empty, err := restore.OpenSurvivors([]string{cfg.Data})
	if err != nil {
		b.Fatal(err)
	}
	dir := filepath.Join(b.TempDir(), "data")
	_, err = restore.Build(b.Context(), dir, time.Now, func(to backup.Sink) error {
		err := empty.CopyTo(to)
		for shard := range cfg.Shards {
			err = errors.Join(err, writeEvents(to, shard+1, uint64(events)/uint64(cfg.Shards)))
		}
		return err
	})
	if err = errors.Join(err, empty.Close()); err != nil {
		b.Fatal(err)
	}
	return dir
}

func writeEvents(to backup.Sink, shard uint32, events uint64) error {
	put := func(kind mailbox.Kind, suffix []byte, row interface{ MarshalVTStrict() ([]byte, error) }) error {
		var space mailbox.Space
		key := space.Key("", kind, append([]byte{byte(job.Webhooks)}, suffix...)...)
		value, err := row.MarshalVTStrict()
		return errors.Join(err, to.Row(shard, key[len(space.Prefix()):], value))
	}
	ctx := &actor.Context{Now: uint64(time.Now().UnixMilli())}
	entry := &storepb.Entry{Expires: ctx.Now + uint64(limits.TimeToLive.Milliseconds())}
	counters := &storepb.JobQueueRow{Last: events, Jobs: events}
	for i := range events {
		m := &storepb.Message{Id: fmt.Appendf(nil, "%016d", i), From: fmt.Sprint("user", i), Order: 1, Payload: fmt.Appendf(nil, "%0100d", i)}
		j := actor.Accepted(ctx, actor.DirectionKey(m.GetFrom(), "bob"), &storepb.WebhookEvent{User: "bob", Message: m}, entry).Job
		j.Created = ctx.Now
		counters.Size += uint64(j.SizeVT()) + limits.JobOverhead
		if err := put(mailbox.Job, mailbox.U64(i+1), j); err != nil {
			return err
		}
	}
	return put(mailbox.JobQueue, nil, counters)
}

func metricsText(b *testing.B, n *nodetest.Node) string {
	request, err := http.NewRequestWithContext(b.Context(), http.MethodGet, "http://"+n.AdminAddr()+"/metrics", nil)
	if err != nil {
		b.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		b.Fatal(err)
	}
	text, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil {
		b.Fatal(err)
	}
	return string(text)
}

// numberAfter returns the number that follows a name, or 0.
func numberAfter(text, name string) (number float64) {
	_, rest, _ := strings.Cut(text, name)
	_, _ = fmt.Sscan(rest, &number)
	return number
}
