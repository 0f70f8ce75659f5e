package bridge

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/rookery-im/rookery/client"
)

// attempt is one call of the host's handler.
type attempt struct {
	message *client.Incoming
	outcome chan error // has room for its one value
	streams []*stream  // under the session's lock
}

// stream is a streamed reply.
type stream struct {
	mu    sync.Mutex
	reply *client.Reply
}

// Run replaces the events with calls of the host's handler.
func (s *session) Run(ctx context.Context, timeout *time.Duration) error {
	var options []client.RunOption
	if timeout != nil {
		options = append(options, client.WithTimeout(*timeout))
	}
	if s.isBot.Swap(true) {
		return fmt.Errorf("%w: a client can run only once", client.ErrFailedPrecondition)
	}
	s.endEvents()
	err := s.connect(ctx, client.OpenOrRegister)
	if err == nil {
		s.receiving.Wait()
		err = s.client.Load().Run(ctx, s.handle, options...)
	}

	switch {
	case s.ctx.Err() != nil:
		return client.ErrClosed
	case errors.Is(ctx.Err(), context.Canceled):
		return nil
	}
	return err
}

// handle asks the host to handle a message, and waits for the outcome.
func (s *session) handle(ctx context.Context, m *client.Incoming) error {
	a := &attempt{message: m, outcome: make(chan error, 1)}
	s.mu.Lock()
	s.counter++
	number := s.counter
	s.attempts[number] = a
	s.mu.Unlock()

	var event client.Event = m.Message
	item := appendInt([]byte(`{"handle":`), number)
	deadline, _ := ctx.Deadline()
	item = appendInt(append(item, `,"timeout":`...), time.Until(deadline).Milliseconds()+1)
	if m.Quiet {
		item = append(item, `,"quiet":true`...)
	}
	item = append(item, `,"message":`...)
	s.items.add(append(s.bindings.event.encode(item, reflect.ValueOf(&event).Elem()), '}'), false)
	select {
	case err := <-a.outcome:
		return err
	case <-ctx.Done():
	case <-s.ctx.Done():
	}
	s.Handled(number, "the handler is cancelled", "", "")
	return <-a.outcome // the host's, if that came first
}

// Handled ignores an outcome that comes too late.
func (s *session) Handled(number int64, failure, reason, code string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.attempts[number]
	delete(s.attempts, number)
	switch {
	case a == nil:
	case failure == "":
		a.outcome <- nil
	case code != "" || reason != "":
		a.outcome <- &client.Error{Code: client.Code(code), Reason: reason, Message: failure}
	default:
		a.outcome <- errors.New(failure)
	}
}

func (s *session) attempt(number int64) (*attempt, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.attempts[number]; a != nil {
		return a, nil
	}
	return nil, fmt.Errorf("%w: the message's handler has ended, so it cannot reply", client.ErrFailedPrecondition)
}

// Reply lets the next ordered call begin only once its message is stored, as Send does.
func (a api) Reply(ctx context.Context, number int64, d draft) (client.Sent, error) {
	handler, err := a.call.session.attempt(number)
	if err != nil {
		return client.Sent{}, err
	}
	reply := handler.message.NewReply()
	d.ID, d.To = reply.ID, handler.message.Conversation
	if _, isReaction := d.Content.(reactionContent); isReaction && d.ReplyTo == "" {
		d.ReplyTo = handler.message.ID
	}
	sent, err := a.sendWith(ctx, d, reply.StartSend)
	if errors.Is(err, client.ErrAlreadyExists) { // an earlier attempt has left it in the queue
		sent, err = client.Sent{ID: d.ID, To: d.To, Duplicate: true}, nil
	}
	if sent.Duplicate && !handler.message.Quiet {
		a.call.session.log().Warn("a reply is dropped as a duplicate, because an earlier attempt has sent one in its place", "conversation", d.To, "id", handler.message.ID)
	}
	return sent, err
}

func (a api) StartReply(number int64) (int, error) {
	handler, err := a.call.session.attempt(number)
	if err != nil {
		return 0, err
	}
	s := a.call.session
	s.mu.Lock()
	defer s.mu.Unlock()
	handler.streams = append(handler.streams, &stream{reply: handler.message.NewReply()})
	return len(handler.streams), nil
}

func (a api) AddToReply(ctx context.Context, number int64, reply int, text string) error {
	return a.withStream(number, reply, func(r *client.Reply) error { return r.Add(ctx, text) })
}

func (a api) FinishReply(ctx context.Context, number int64, reply int) (sent client.Sent, err error) {
	err = a.withStream(number, reply, func(r *client.Reply) error {
		if sent, err = r.Send(ctx); errors.Is(err, client.ErrStillQueued) {
			return queuedError{err, r.ID}
		}
		return err
	})
	return sent, err
}

func (a api) withStream(number int64, reply int, use func(*client.Reply) error) error {
	handler, err := a.call.session.attempt(number)
	if err != nil {
		return err
	}
	a.call.session.mu.Lock()
	streams := handler.streams
	a.call.session.mu.Unlock()
	if reply < 1 || reply > len(streams) {
		return invalid("reply: %d is not from startReply", reply)
	}
	s := streams[reply-1]
	s.mu.Lock()
	defer s.mu.Unlock()
	return use(s.reply)
}
