package node

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

func bytesOf(b observe.Breakdown, kind string) int64 {
	if i := slices.IndexFunc(b.Kinds, func(k observe.KindBytes) bool { return k.Kind == kind }); i >= 0 {
		return b.Kinds[i].Bytes
	}
	return 0
}

// Any node can report the usage of all nodes. The report includes a mailbox that has not been checkpointed yet, and
// names a node that hangs. The test is not parallel, because it measures the memory of the process.
func TestUsage(t *testing.T) {
	w := &testCluster{t: t}
	oneLoop := func(c *Config) { c.Loops = 1 }
	data := w.start(t.TempDir(), oneLoop)
	gateway := w.start(t.TempDir(), func(c *Config) { c.Loops, c.Place.Roles = 1, []string{control.RoleGateway} })
	defer w.end(gateway, data)
	w.until(gateway, "it is not ready", ready(2))
	waittest.For(t, "the gateway is ready", gateway.Ready)
	ann := newSlowSender(t, gateway)
	for range 20 {
		ann.byREST(toBob, func() {})()
	}
	measure := func(n *Node) (u observe.Usage) {
		if status, text := w.admin(n, "GET", "/v1/usage"); status != http.StatusOK || json.Unmarshal([]byte(text), &u) != nil {
			t.Fatalf("%d %s", status, text)
		}
		return u
	}

	// Heap memory is classified by the name of the allocating function, so a rename could silently break the
	// classification. To detect that, allocate a known amount and check below that it is reported.
	const planted = 16 << 20
	if err := data.first.call(t.Context(), func() error {
		for i := range uint64(planted >> 16) {
			data.first.store.Put(mailbox.Space{Shard: 1}.Key("filler", mailbox.Sent, mailbox.U64(i)...), make([]byte, 1<<16))
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}

	var u observe.Usage
	waittest.For(t, "a complete answer", func() error {
		if u = measure(gateway); u.Partial || len(u.Unanswered) > 0 {
			return errLoopBusy
		}
		return nil
	})
	if len(u.Nodes) != 2 || len(u.Mailboxes) == 0 || u.Mailboxes[0].User != "bob" || u.Mailboxes[0].Entries < 20 {
		t.Fatalf("%+v", u)
	}
	disk, memory := u.Nodes[0].Disk, u.Nodes[0].Memory
	if bytesOf(disk, "raft log") == 0 || bytesOf(disk, "other") > disk.Bytes/10 || bytesOf(u.Nodes[1].Disk, "raft log") > 0 {
		t.Errorf("disks: %+v", u.Nodes)
	}
	if bytesOf(memory, "overlay") < planted/4 || bytesOf(memory, "store buffers") < planted || bytesOf(memory, "other") > memory.Bytes/10 {
		t.Errorf("memory: %+v", memory)
	}

	resume := make(chan struct{})
	defer close(resume)
	gateway.first.conns.Post(func() { <-resume })
	if u = measure(data); len(u.Nodes) != 1 || len(u.Unanswered) != 1 || u.Unanswered[0].Node != gateway.dir.Number() {
		t.Errorf("with a node that hangs: %+v", u)
	}
}
