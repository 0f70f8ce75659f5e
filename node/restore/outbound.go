package restore

import (
	"fmt"
	"io"
	"strings"

	"github.com/rookery-im/rookery/actors/era"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// Outbound is a sink that finds what would make the restored cluster call other services, and passes
// the rows on.
type Outbound struct {
	backup.Sink
	// Drill leaves those jobs and push targets out.
	Drill bool

	setup       setup
	jobs        [job.Queues]int
	pushDevices int
}

// Begin implements backup.Sink.
func (o *Outbound) Begin(h backup.Header) error {
	o.setup.level = h.Level
	return o.Sink.Begin(h)
}

// Row implements backup.Sink.
func (o *Outbound) Row(group uint32, key, value []byte) error {
	if group == placement.Control {
		if err := o.setup.Take(key, value); err != nil {
			return fmt.Errorf("%w: %w", backup.ErrDamaged, err)
		}
	} else if o.takeRow(key) && o.Drill {
		return nil
	}
	return o.Sink.Row(group, key, value)
}

// takeRow counts a shard's row, and reports whether it belongs to a job queue or a push target.
func (o *Outbound) takeRow(key []byte) bool {
	_, id, kind, suffix, err := mailbox.Split(append(mailbox.Space{}.Prefix(), key...))
	switch {
	case err != nil:
		return false // the next sink judges it
	case id == "":
		if len(suffix) > 0 && job.Queue(suffix[0]) == job.Purge {
			return false // a purge calls nothing outside
		}
		if kind == mailbox.Job && len(suffix) > 0 && job.Queue(suffix[0]) < job.Queues {
			o.jobs[suffix[0]]++
		}
		return kind == mailbox.Job || kind == mailbox.JobQueue || kind == mailbox.JobIndex
	case !era.IsUser(id):
		return false
	}
	isTarget, ofPush := user.PushRow(kind)
	if isTarget {
		o.pushDevices++
	}
	return ofPush
}

// Report lists what was found.
func (o *Outbound) Report(out io.Writer) {
	var found []string
	for _, s := range o.setup.calling() {
		found = append(found, "the cluster setting "+s)
	}
	count := func(what string, n int) {
		if n > 0 {
			found = append(found, fmt.Sprintf("%s: %d", what, n))
		}
	}
	count("queued webhook events", o.jobs[job.Webhooks]+o.jobs[job.Failed])
	count("queued push notifications", o.jobs[job.Push])
	count("devices that get push notifications", o.pushDevices)

	list := strings.Join(found, "\n  ")
	switch {
	case len(found) == 0:
		fmt.Fprintln(out, "The data has no cluster setting, queued job or push target that contacts an external service.")
	case o.Drill:
		fmt.Fprintf(out, "Left out these items, which would contact external services:\n  %s\n", list)
	default:
		fmt.Fprintf(out, "A cluster with this data will contact external services:\n  %s\n", list)
		fmt.Fprintln(out, "For a test copy, add --drill, which leaves these out.")
	}
	o.setup.report(out, o.Drill)
}
