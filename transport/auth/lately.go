package auth

import (
	"container/list"
	"net/netip"
	"time"
)

// lately counts how often clients, or networks, did something: the last of them.
// The zero value is ready.
type lately struct {
	of    map[netip.Prefix]*list.Element
	order list.List // of deeds, by time
}

// deeds of one, none longer than rememberedFor after the one before.
type deeds struct {
	who   netip.Prefix
	times int
	last  time.Time
}

// mostRemembered is more than one place lets guess within rememberedFor.
const (
	rememberedFor  = 5 * time.Minute
	mostRemembered = 4096
)

func (l *lately) add(who netip.Prefix, now time.Time) {
	times := l.times(who, now) + 1
	switch e := l.of[who]; {
	case e != nil:
		l.forget(e)
	case l.order.Len() >= mostRemembered:
		l.forget(l.order.Front())
	case l.of == nil:
		l.of = map[netip.Prefix]*list.Element{}
	}
	l.of[who] = l.order.PushBack(deeds{who, times, now})
}

func (l *lately) forget(e *list.Element) { delete(l.of, l.order.Remove(e).(deeds).who) }

func (l *lately) times(who netip.Prefix, now time.Time) int {
	if e := l.of[who]; e != nil && now.Sub(e.Value.(deeds).last) < rememberedFor {
		return e.Value.(deeds).times
	}
	return 0
}
