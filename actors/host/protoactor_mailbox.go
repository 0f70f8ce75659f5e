package host

import protoactor "github.com/asynkron/protoactor-go/actor"

// inlineMailbox is a protoactor mailbox that runs a message in the goroutine that posts
// it. It queues only the few lifecycle messages that the library posts during a step;
// inputs wait in activation.waiting, which is bounded. The library's own mailboxes cost
// two queues, a closure and eight atomic operations for each message.
type inlineMailbox struct {
	invoker   protoactor.MessageInvoker
	system    []any
	inline    [1]any // for system
	user      []any
	runs      bool
	suspended bool
}

// PostUserMessage implements protoactor.Mailbox.
func (p *inlineMailbox) PostUserMessage(m any) {
	if p.runs || p.suspended || len(p.user) > 0 {
		p.user = append(p.user, m)
		p.run()
		return
	}
	p.runs = true
	p.invoke(m)
	if len(p.system)+len(p.user) > 0 {
		p.drain()
	}
	p.runs = false
}

// PostSystemMessage implements protoactor.Mailbox.
func (p *inlineMailbox) PostSystemMessage(m any) {
	p.system = appendInline(p.system, p.inline[:], m)
	p.run()
}

// RegisterHandlers implements protoactor.Mailbox. There is nothing to dispatch.
func (p *inlineMailbox) RegisterHandlers(invoker protoactor.MessageInvoker, _ protoactor.Dispatcher) {
	p.invoker = invoker
}

// Start implements protoactor.Mailbox.
func (p *inlineMailbox) Start() {}

// UserMessageCount implements protoactor.Mailbox.
func (p *inlineMailbox) UserMessageCount() int { return len(p.user) }

func (p *inlineMailbox) run() {
	if p.runs {
		return
	}
	p.runs = true
	p.drain()
	p.runs = false
}

// drain handles the queued messages, system messages first.
func (p *inlineMailbox) drain() {
	for {
		switch {
		case len(p.system) > 0:
			p.control(shift(&p.system))
		case len(p.user) > 0 && !p.suspended:
			p.invoke(shift(&p.user))
		default:
			return
		}
	}
}

func (p *inlineMailbox) control(m any) {
	switch m.(type) {
	case *protoactor.SuspendMailbox:
		p.suspended = true
	case *protoactor.ResumeMailbox:
		p.suspended = false
	default:
		defer p.escalate(m)
		p.invoker.InvokeSystemMessage(m)
	}
}

func (p *inlineMailbox) invoke(m any) {
	defer p.escalate(m)
	p.invoker.InvokeUserMessage(m)
}

// escalate reports a panic to the actor's supervisor. It must be deferred.
func (p *inlineMailbox) escalate(m any) {
	if r := recover(); r != nil {
		p.invoker.EscalateFailure(r, m)
	}
}

// shift removes and returns the first element. An empty queue keeps no memory.
func shift[T any](queue *[]T) T {
	q := *queue
	m := q[0]
	clear(q[:1])
	if *queue = q[1:]; len(q) == 1 {
		*queue = nil
	}
	return m
}

// appendInline appends to a queue that is mostly short. An empty one starts again in its owner's inline space.
func appendInline[T any](queue, inline []T, v T) []T {
	if len(queue) == 0 {
		return append(inline[:0], v)
	}
	longer := append(queue, v) // the capacities are compared
	if cap(longer) != cap(queue) {
		clear(inline) // the queue has moved
	}
	return longer
}
