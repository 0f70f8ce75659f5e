package main

import (
	"bytes"
	"fmt"
)

// newMUC returns XMPP clients that are all occupants of one room (XEP-0045).
func newMUC(host string, users int) *xmpp {
	p := newXMPP(host, users)
	p.room = "bench@conference." + host
	return p
}

func (p *xmpp) join(f *fleet, i int) {
	f.conns[i].step = xmppJoined
	p.stanza(f, i, 0, fmt.Appendf(nil, "<presence xmlns='jabber:client' to='%s/%s'>"+
		"<x xmlns='http://jabber.org/protocol/muc'><history maxstanzas='0'/></x></presence>", p.room, user(i)))
}

// sendToRoom asks for no <a/>, because the room returns the message to its sender.
func (p *xmpp) sendToRoom(f *fleet, i int, number uint64) {
	b := fmt.Appendf(p.text[:0], "<message xmlns='jabber:client' type='groupchat' to='%s'><body>", p.room)
	p.text = append(f.appendPayload(b, i, number), "</body></message>"...)
	p.stanza(f, i, 0, p.text)
}

func (p *xmpp) fromRoom(f *fleet, i int, b []byte) error {
	_, body, hasBody := bytes.Cut(b, bodyFrom)
	switch {
	case !bytes.Equal(attribute(b, "type"), []byte("groupchat")):
		return fmt.Errorf("%w: not a message of the room: %.300q", errXMPP, b)
	case hasBody:
		payload, _, _ := bytes.Cut(body, []byte("<"))
		f.fromGroup(i, payload)
	case f.conns[i].step == xmppJoined && bytes.Contains(b, []byte("<subject")):
		f.ready(i)
	}
	return nil
}
