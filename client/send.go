package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/rookery-im/rookery/client/internal/core"
)

// Send stores a message, sends it as often as needed, and waits for the server's
// response. An *Error means that the message was not accepted and will not be sent
// again. If ctx ends first, or the client stops, the message stays queued: it is
// still sent, now or after the next Open of the store, and its result arrives as a
// Settled event. The error then wraps ErrStillQueued.
func (c *Client) Send(ctx context.Context, d Draft) (Sent, error) {
	s, err := c.StartSend(ctx, d)
	if err != nil {
		return Sent{}, err
	}
	return s.Wait(ctx)
}

// Sending is a stored message whose result has not been fetched.
type Sending struct {
	ID string

	client  *Client
	result  chan core.Result
	refused func(error) // set for a bot's reply
}

// StartSend is the first half of Send: it stores the message, which fixes its place in the
// conversation. The caller must then call Wait once, and may start other messages before.
func (c *Client) StartSend(ctx context.Context, d Draft) (*Sending, error) {
	return c.startSend(ctx, d, core.Queue{})
}

func (c *Client) startSend(ctx context.Context, d Draft, in core.Queue) (*Sending, error) {
	result := make(chan core.Result, 1)
	id, err := c.queue(ctx, d, in, result)
	if err != nil {
		return nil, fmt.Errorf("client: send: %w", err)
	}
	return &Sending{ID: id, client: c, result: result}, nil
}

// Wait is the second half of Send.
func (s *Sending) Wait(ctx context.Context) (Sent, error) {
	select {
	case f := <-s.result:
		return s.decided(f)
	case <-ctx.Done():
	}
	_, err := s.client.request(context.WithoutCancel(ctx), request{in: core.Abandon{}, result: s.result})
	if err == nil {
		err = s.client.withCause(ctx.Err())
	}
	select {
	case f := <-s.result: // it came meanwhile
		return s.decided(f)
	default:
		return s.decided(core.Result{Err: err})
	}
}

func (s *Sending) decided(f core.Result) (Sent, error) {
	switch {
	case f.Sent != nil:
		return sentOf(f), nil
	case f.Refusal != nil:
		if s.refused != nil {
			s.refused(errorOf(f.Refusal))
		}
		return Sent{}, fmt.Errorf("client: send: %w", errorOf(f.Refusal))
	case errors.Is(f.Err, core.ErrStalled): // only a bot's reply
		return Sent{ID: f.ID, To: conversation(f.To)}, nil
	default:
		return Sent{}, fmt.Errorf("client: send: %s %w: %w", s.ID, ErrStillQueued, s.client.translate(f.Err))
	}
}

// Queue stores a message and returns its id. The client sends it when it can, even
// after a later Open of the same store, in order with the other messages of its
// conversation. Its result arrives as a Settled event, so a program that queues must
// also receive.
func (c *Client) Queue(ctx context.Context, d Draft) (id string, err error) {
	if id, err = c.queue(ctx, d, core.Queue{}, nil); err != nil {
		return "", fmt.Errorf("client: queue: %w", err)
	}
	return id, nil
}

func (c *Client) queue(ctx context.Context, d Draft, in core.Queue, result chan core.Result) (string, error) {
	s, err := d.proto()
	if err != nil {
		return "", err
	}
	if d.SafetyNumber != "" && c.cipher == nil {
		return "", ErrNoEncryption
	}
	setSafetyNumber(s, d.SafetyNumber)
	if c.cipher != nil { // for a plaintext message, the server sets the lifetime
		setLifetime(s, d.Lifetime)
	}
	s.KnownDevice = d.knownDevice
	in.Send, in.After = s, strings.ToLower(d.After)
	e, err := c.request(ctx, request{in: in, result: result})
	if err != nil {
		return "", err
	}
	if q, ok := e.(core.Queued); ok && q.Err != nil {
		return "", c.translate(q.Err)
	}
	return s.GetId(), nil
}
