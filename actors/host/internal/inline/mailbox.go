// Package inline lets protoactor run an actor on the event loop.
package inline

import (
	protoactor "github.com/asynkron/protoactor-go/actor"

	"github.com/rookery-im/rookery/actors/host/internal/fifo"
)

// Mailbox is a protoactor mailbox that runs a message in the goroutine that posts
// it. It queues only the few lifecycle messages that the library posts during a step;
// inputs wait in the host's own bounded queue. The library's own mailboxes cost
// two queues, a closure and eight atomic operations for each message.
type Mailbox struct {
	invoker   protoactor.MessageInvoker
	system    []any
	inline    [1]any // for system
	user      []any
	runs      bool
	suspended bool
}

// PostUserMessage implements protoactor.Mailbox.
func (p *Mailbox) PostUserMessage(m any) {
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
func (p *Mailbox) PostSystemMessage(m any) {
	p.system = fifo.AppendInline(p.system, p.inline[:], m)
	p.run()
}

// RegisterHandlers implements protoactor.Mailbox. There is nothing to dispatch.
func (p *Mailbox) RegisterHandlers(invoker protoactor.MessageInvoker, _ protoactor.Dispatcher) {
	p.invoker = invoker
}

// Start implements protoactor.Mailbox.
func (p *Mailbox) Start() {}

// UserMessageCount implements protoactor.Mailbox.
func (p *Mailbox) UserMessageCount() int { return len(p.user) }

func (p *Mailbox) run() {
	if p.runs {
		return
	}
	p.runs = true
	p.drain()
	p.runs = false
}

// drain handles the queued messages, system messages first.
func (p *Mailbox) drain() {
	for {
		switch {
		case len(p.system) > 0:
			p.control(fifo.Shift(&p.system))
		case len(p.user) > 0 && !p.suspended:
			p.invoke(fifo.Shift(&p.user))
		default:
			return
		}
	}
}

func (p *Mailbox) control(m any) {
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

func (p *Mailbox) invoke(m any) {
	defer p.escalate(m)
	p.invoker.InvokeUserMessage(m)
}

// escalate reports a panic to the actor's supervisor. It must be deferred.
func (p *Mailbox) escalate(m any) {
	if r := recover(); r != nil {
		p.invoker.EscalateFailure(r, m)
	}
}
