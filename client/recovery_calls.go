package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
	"github.com/rookery-im/rookery/client/internal/e2ee"
	"github.com/rookery-im/rookery/client/internal/vault"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// vaultCall remembers its machine, which may have been replaced when the answer comes.
type vaultCall struct {
	vault.Call
	machine *vault.Machine
}

// open starts the machines of encryption and of the vault from their records. It sets both or neither.
func (c *cipher) open(records []e2ee.Record) error {
	c.machine, c.vault = nil, nil
	own, others := vault.Split(records)
	machine, err := e2ee.Open(c.owner, others, time.Now)
	if err != nil {
		return err
	}
	if c.vault, err = vault.Open(c.owner, machine, own, time.Now); err == nil {
		c.machine, c.vault.ServerTime = machine, c.serverTime
	}
	return err
}

// flushMachines returns the effects of both machines, and keeps the vault's calls for the loop.
func (c *cipher) flushMachines() e2ee.Effects {
	effects, calls := c.vault.FlushWith(c.machine.Flush)
	for _, call := range calls {
		c.vaultCalls = append(c.vaultCalls, vaultCall{call, c.vault})
	}
	return effects
}

// recordSent passes a message that the server has accepted to the vault.
func (c *cipher) recordSent(s *clientpb.Send, r core.Result) {
	if r.Sent == nil || core.IsOwn(s) {
		return
	}
	c.vault.RecordSent(e2ee.Outgoing{
		ID: s.GetId(), To: e2ee.Conversation(conversation(s.GetTo())), Kind: int32(kind(s.GetKind())), ReplyTo: s.GetReplyTo(), Payload: s.GetPayload(),
		Mentions: s.GetMentions(), Lifetime: storedLifetime(localFields(s)).lifetime(),
	}, r.Sent.GetOrder(), r.Sent.GetTime(), r.Encrypted)
}

// runVaultCall makes a call once, and passes its outcome to the machine.
func (c *Client) runVaultCall(call vaultCall) {
	var a vault.Answer
	var err error
	if a.Body, err = c.tryVaultCall(call.Call); err != nil {
		a = vault.Answer{Code: "network", Message: err.Error()}
		if said := (*Error)(nil); errors.As(err, &said) {
			a = vault.Answer{Code: string(said.Code), Reason: said.Reason, Message: said.Message}
		}
	}
	_, _ = c.request(c.ctx, request{in: core.Resume{}, before: func() { call.machine.Answer(call.ID, a) }}) // it fails only after Close
}

func (c *Client) tryVaultCall(call vault.Call) ([]byte, error) {
	switch {
	case call.Upload != nil:
		file := &Attachment{Kind: KindDocument, Plain: true, ContentType: octetStream, Data: bytes.NewReader(call.Upload), Size: int64(len(call.Upload))}
		id, _, err := c.uploadFile(c.ctx, file, nil)
		return []byte(id), err
	case call.Download != "":
		return c.DownloadMedia(c.ctx, call.Download, int64(call.Size), nil)
	case call.Method == http.MethodGet && call.Path == "/v1/vault":
		defer c.takeTurn()()
	}
	ctx, cancel := context.WithTimeout(c.ctx, 2*restTimeout) // the call may wait for a token first
	defer cancel()
	var answer json.RawMessage
	var in, out any
	if call.Body != "" {
		in = json.RawMessage(call.Body)
	}
	if call.Method != http.MethodDelete {
		out = &answer
	}
	err := c.call(ctx, "vault", call.Method, call.Path, in, out)
	return answer, errors.Unwrap(err)
}

// askVault runs a request until it has a result, or ctx ends.
func (c *Client) askVault(ctx context.Context, r vault.Request) (result vault.Result, err error) {
	ticket, started := rand.Text(), false
	err = c.withCipher(ctx, func(*e2ee.Machine) (bool, error) {
		if !started {
			started = true
			c.cipher.vault.Start(ticket, r)
		}
		var done bool
		if result, done = c.cipher.vault.Result(ticket); result.Refusal != nil {
			return false, result.Refusal
		}
		return !done, nil
	})
	if err != nil && ctx.Err() != nil && c.cipher != nil {
		_, _ = c.request(c.ctx, request{in: core.Resume{}, before: func() { // it fails only after Close
			if c.cipher.vault != nil {
				c.cipher.vault.Cancel(ticket)
			}
		}})
	}
	if err != nil {
		return vault.Result{}, err
	}
	return result, nil
}
