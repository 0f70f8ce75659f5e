//go:build js && wasm

package main

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
	"github.com/rookery-im/rookery/client/internal/vault"
)

// device is the two machines of one client.
type device struct {
	*e2ee.Machine
	vault *vault.Machine
}

// vaultRequest has the fields of a request that only the vault reads. web/client/src/recovery.ts has
// the other side's types.
type vaultRequest struct {
	Ticket string
	Ask    vault.Request
	Answer vault.Answer
	IDs    []string
	Marks  json.RawMessage
	Sent   *stamp
	Timer  struct {
		stamp
		Seconds uint32
	}
	// ServerAhead is how many milliseconds the server's clock is ahead, if that is known.
	ServerAhead *int64
}

// stamp is where the server has put a message, as the TypeScript SDK keeps it.
type stamp struct {
	Order      uint64
	Clock      string
	Protection e2ee.Protection
}

func (s stamp) time() uint64 {
	t, _ := strconv.ParseUint(s.Clock, 16, 64) // a notice has none
	return t
}

func open(self e2ee.Address, records []e2ee.Record) (d device, err error) {
	own, others := vault.Split(records)
	if d.Machine, err = e2ee.Open(self, others, time.Now); err == nil {
		d.vault, err = vault.Open(self, d.Machine, own, time.Now)
	}
	return d, err
}

// run carries out the vault's operations, and lets the vault see the others.
func (d device) run(r request) response {
	d.vault.ServerTime = func() time.Time {
		if r.ServerAhead == nil {
			return time.Time{}
		}
		return time.Now().Add(time.Duration(*r.ServerAhead) * time.Millisecond)
	}
	switch r.Op {
	case "vaultTimer":
		d.vault.AdoptTimer(r.Conversation, r.Timer.Seconds, r.Timer.time())
	case "vaultMarks":
		d.vault.KeepMarks(r.Marks)
	case "vaultNewKey":
		return response{Result: vault.NewKey()}
	case "vaultEdition":
		return response{Result: d.vault.Edition()}
	case "vaultAdd":
		return response{Refusal: d.vault.Add(r.Ask.History)}
	case "vaultStart":
		d.vault.Start(r.Ticket, r.Ask)
	case "vaultResult":
		result, done := d.vault.Result(r.Ticket)
		return response{Wait: !done, Refusal: result.Refusal, Result: result}
	case "vaultCancel":
		d.vault.Cancel(r.Ticket)
	case "vaultAnswer":
		d.vault.Answer(r.Call, r.Answer)
	case "vaultForget":
		d.vault.Forget(r.Conversation, r.IDs)
	default:
		out := run(d.Machine, r)
		d.observe(r, out)
		return out
	}
	return response{}
}

func (d device) observe(r request, out response) {
	switch {
	case r.Op == "drained":
		d.vault.Refresh()
	case r.Op == "reset" && !out.Wait:
		d.vault.Reset()
	case r.Op == "settle" && r.Sent != nil:
		d.vault.RecordSent(r.Message, r.Sent.Order, r.Sent.time(), r.Sent.Protection == e2ee.Encrypted)
	case r.Op == "peek":
		items, _ := out.Result.([]e2ee.Item)
		for _, item := range items {
			var s stamp
			if item.Entry != nil {
				_ = json.Unmarshal(item.Entry.Frame, &s) // the SDK has encoded it
			}
			d.vault.Record(item, s.time())
		}
	}
}
