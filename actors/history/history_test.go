package history

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const deletion = `{"delete":{}}`

func edit(text string) string   { return `{"edit":{"text":"` + text + `"}}` }
func react(emoji string) string { return `{"reaction":{"emoji":"` + emoji + `"}}` }

// Pages agree with a plain list under late copies, resends, expiry, clearing and a lagging store.
// When everything has expired, only the head is left.
func TestAgainstAList(t *testing.T) {
	for seed := range uint64(4) {
		t.Log("seed", seed)
		w, r := newWorld(t), rand.New(rand.NewPCG(seed, 0))
		w.ctx.History.For = 400
		var kept, copies []Item
		for i := range 1500 {
			item := w.message([]string{"alice", "bob"}[r.IntN(2)], strconv.Itoa(i))
			if item.Entry.GetMessage().Id[0] = byte(r.IntN(256)); r.IntN(3) == 0 {
				item.Entry.Expires = w.ctx.Now + r.Uint64N(200)
			}
			kept = slices.DeleteFunc(kept, func(x Item) bool {
				return reached(x.Entry.GetExpires(), w.ctx.Now) || x.Position>>17 <= w.ctx.Now-400
			})
			switch n := r.IntN(1000); {
			case n < 1:
				kept = nil
				w.step((*Writer).ClearAll)
			case n < 3:
				kept = nil
				w.step(func(x *Writer) { x.Clear("bob") })
			case n < 15:
				w.step()
				slices.SortFunc(kept, func(a, b Item) int { return int(a.Position - b.Position) })
				var want []string
				for _, x := range kept {
					want = append(want, string(x.Entry.GetMessage().GetPayload()))
				}
				w.equal(w.all("bob"), want...)
			case n < 60:
				w.step((*Writer).Expire)
			case n < 200:
				w.commit()
			case n < 260 && len(kept) > 0:
				w.add("bob", kept[r.IntN(len(kept))])
			case n < 330:
				w.add("bob", copies...)
				kept, copies = append(kept, copies...), nil
			case n < 380:
				w.add("carol", item)
			case item.Copy:
				copies = append(copies, item)
			default:
				w.add("bob", item)
				kept = append(kept, item)
			}
		}
		w.ctx.Now += 1000
		w.drain()
		w.equal(w.keys, "O")
		if h := w.log.head; h.GetAnswered().GetBlocks()+h.GetUnanswered().GetBlocks() != 0 {
			t.Fatalf("an empty history uses %v", h)
		}
	}
}

// Only the author edits and deletes, even if another sender takes the message's id or the author's name.
func TestControls(t *testing.T) {
	w := newWorld(t)
	own, other := w.message("alice", "secret"), w.message("bob", "same id")
	other.Entry.GetMessage().Id = own.Entry.GetMessage().GetId()
	w.add("bob", w.message("bob", react("early"), own), w.message("bob", deletion, own), other)
	w.equal(w.all("bob"), "same id")
	w.add("bob", own, w.message("alice", edit("secret 1"), own), w.message("alice", edit("secret 2"), own))
	w.equal(w.all("bob"), "secret", react("early"), edit("secret 2"), "same id")

	heir := w.message("bob", edit("forged"), own)
	heir.Entry.GetMessage().Generation = 3
	w.add("bob", heir, w.message("bob", react("late"), own))
	w.equal(w.all("bob"), "secret", edit("secret 2"), react("late"), "same id")
	w.add("bob", w.message("bob", deletion, own))
	w.reload()
	last, _ := w.log.View("alice", &w.ctx).Latest(w, "bob")
	w.equal([]string{string(last.GetMessage().GetPayload())}, "secret 2")

	w.add("bob", w.message("alice", deletion, own), own, w.message("alice", edit("secret 3"), own))
	if w.equal(w.all("bob"), deletion, deletion); w.stores("secret") {
		t.Error("a deleted text is still stored")
	}
}

// A removal that overtakes the author's copy still removes it.
func TestEarlyRemoval(t *testing.T) {
	w := newWorld(t)
	own := w.message("alice", "secret")
	removal := w.message("alice", deletion, own)
	removal.Entry.GetMessage().RemovedBy = "*"
	w.add("bob", removal, own)
	if w.equal(w.all("bob"), deletion); w.stores("secret") || len(own.Entry.GetMessage().GetPayload()) == 0 {
		t.Error("the text is stored, or the caller's message has changed")
	}
}

// A crowd cannot grow a row without bound, nor keep its author from editing it.
func TestControlsAreBounded(t *testing.T) {
	w := newWorld(t)
	target := w.message("bob", "hi")
	w.add("alice", target)
	for i := range limits.HistoryControls + 5 {
		w.add("alice", w.message(strconv.Itoa(i), react("x"), target))
	}
	w.add("alice", w.message("bob", edit("hello"), target))
	w.equal(w.all("alice")[limits.HistoryControls:], react("x"), edit("hello"))
}

// A reader that pages forwards misses no copy that arrives behind its cursor, and sees none twice.
func TestCopyBehindACursor(t *testing.T) {
	w := newWorld(t)
	first, late, later := w.message("alice", "1"), w.message("alice", "2"), w.message("alice", "3")
	w.add("bob", first, w.message("bob", "4"), w.message("bob", "5"))
	texts, page := w.page(&nodepb.ReadHistory{Conversation: "bob", Limit: 3, Around: first.Entry.GetMessage().GetId()})
	w.add("bob", late, later)
	w.equal(append(texts, w.after("bob", page.GetAfter(), 1)...), "1", "4", "2", "3", "5")
}

// A flood displaces its own messages, and a lower quota only stops the growth.
func TestQuota(t *testing.T) {
	w := newWorld(t)
	fill := func(conversation, from string, n int) {
		for range n {
			w.add(conversation, w.message(from, strings.Repeat("x", 1000)))
			w.commit()
		}
	}
	expect := func(conversation string, least, most int) {
		t.Helper()
		if n := len(w.all(conversation)); n < least || n > most {
			t.Errorf("%s has %d messages, want %d to %d", conversation, n, least, most)
		}
	}
	w.quota = 64 << 10
	fill("bob", "alice", 40)
	fill("mallory", "mallory", 200)
	fill("buyer", "buyer", 10)
	fill("bob", "bob", 10)
	expect("bob", 50, 50)
	expect("buyer", 10, 10)
	expect("mallory", 40, 60)
	w.quota = 8 << 10
	fill("bob", "bob", 3)
	expect("bob", 47, 50)
}

// Writes, memory and the reads of a page do not grow with the history, even if its marks expire.
func TestCosts(t *testing.T) {
	const n = 3000
	w := newWorld(t)
	mutations, size := 0, 0
	for i := range n {
		item := w.message("bob", strings.Repeat("x", 100))
		if i%markWeight == 0 {
			item.Entry.Expires = w.ctx.Now
		}
		w.add("bob", item)
		mutations += len(w.open)
		w.commit()
	}
	for key, value := range w.values {
		size += 9 + len("alice") + len(key) + len(value) + 4 // with the actor's prefix and the store's checksum
	}
	if held := len(w.log.written.newer) + len(w.log.written.older); size/n > 250 || mutations > 3.2*n || held > 20 || w.reads > n {
		t.Errorf("%d messages take %d bytes, %d mutations and %d reads, and %d rows are in memory", n, size, mutations, w.reads, held)
	}
	w.equal(slices.DeleteFunc(slices.Clone(w.keys), func(key string) bool { return SeldomRead([]byte(key)) }), "H\x00cbob", "O")
	w.drain()
	w.reads = 0
	if texts, _ := w.page(&nodepb.ReadHistory{Conversation: "bob"}); len(texts) != 50 || w.reads > 100 {
		t.Errorf("a page of %d messages reads %d rows", len(texts), w.reads)
	}
	w.step((*Writer).ClearAll)
	w.drain()
	w.equal(w.keys, "O")
}

// At the quota, large chats that have gone quiet make space for a new one.
func TestQuotaFindsQuietChats(t *testing.T) {
	w := newWorld(t)
	w.quota = 400 << 10
	for chat := range 14 {
		for range 40 {
			w.add(strconv.Itoa(chat), w.message("alice", strings.Repeat("x", 1000)))
			w.commit()
		}
	}
	if oldest, newest := len(w.all("0")), len(w.all("13")); newest < 20 {
		t.Errorf("the oldest chat has %d messages, and the newest %d", oldest, newest)
	}
}

// The quota also holds if each chat has one large message, whatever their sizes, and among many small chats.
func TestQuotaBoundsManyChats(t *testing.T) {
	for name, size := range map[string]func(chat int) int{
		"equal":   func(int) int { return 60_000 },
		"growing": func(chat int) int { return 20_000 + 200*chat },
		"falling": func(chat int) int { return 60_000 - 200*chat },
		"sparse":  func(chat int) int { return map[bool]int{true: 60_000, false: 10}[chat%20 == 19] },
	} {
		w := newWorld(t)
		w.quota = 256 << 10
		kept := 0
		for chat := range 200 {
			peer := strconv.Itoa(chat)
			w.add(peer, w.message(peer, strings.Repeat("x", size(chat))))
			if w.commit(); len(w.all(peer)) != 1 {
				t.Fatalf("%s: message %d has displaced itself", name, chat)
			}
		}
		for chat := range 200 {
			kept += len(w.all(strconv.Itoa(chat))) * size(chat)
		}
		if kept > 2*int(w.quota) || kept < int(w.quota)/4 {
			t.Errorf("%s: %d bytes are kept", name, kept)
		}
	}
}

// An edit or a reaction that is resent beyond the idempotency window does not replace a newer one.
func TestLateResendOfAControl(t *testing.T) {
	for _, control := range []func(string) string{edit, react} {
		w := newWorld(t)
		target := w.message("bob", "hi")
		old, newer, resent := w.message("bob", control("1"), target), w.message("bob", control("2"), target), w.message("bob", control("1"), target)
		resent.Entry.GetMessage().Id = old.Entry.GetMessage().GetId()
		w.add("bob", target, old, newer, resent)
		w.equal(w.all("bob"), "hi", control("2"))
	}
}

// The next owner of a name can read the former's ids in a group, and use one for a message that it then removes.
func TestRemovalSparesAFormerOwner(t *testing.T) {
	w := newWorld(t)
	former, first, second := w.message("bob", "former"), w.message("bob", "secret 1"), w.message("bob", "secret 2")
	for _, item := range []Item{first, second} {
		m := item.Entry.GetMessage()
		m.Id, m.Generation = former.Entry.GetMessage().GetId(), 3
	}
	removal := w.message("bob", `{"delete":{}}`, second)
	m := removal.Entry.GetMessage()
	m.RemovedBy, m.Erases = "bob", []uint64{second.Position}
	w.add("g_team", former, first, second, removal)
	if w.reload(); !w.stores("former") || w.stores("secret") {
		t.Errorf("the history has %q", w.all("g_team"))
	}
}

// An offer is withdrawn by replacing it. A later edit of its text must not bring the offer back.
func TestEditsOfACustomMessage(t *testing.T) {
	w := newWorld(t)
	offer, text := w.message("bob", `{"custom":{"type":"offer","data":{"price":380},"text":"bicycle"},"forwarded":true}`), w.message("bob", "hello")
	offer.Entry.GetMessage().Kind = uint32(clientpb.Kind_CUSTOM)
	w.add("bob", text, offer)
	expect := func(word, payload string) {
		t.Helper()
		_, page := w.page(&nodepb.ReadHistory{Conversation: "bob", Limit: 5, Search: &nodepb.Search{Words: []string{word}, Latest: w.ctx.Now << 16, Effort: 100}})
		var found string
		for _, hit := range page.GetFound().GetHits() {
			found += string(hit.GetEntry().GetMessage().GetPayload())
		}
		w.equal([]string{found}, payload)
	}

	w.add("bob", w.message("bob", edit("tandem"), offer))
	expect("bicycle", "")
	expect("tandem", `{"custom":{"data":{"price":380},"text":"tandem","type":"offer"},"forwarded":true}`)

	const withdrawal = `{"edit":{"text":"withdrawn","custom":{"type":"closed","data":{"id":9007199254740993}}}}`
	w.add("bob", w.message("bob", withdrawal, offer), w.message("alice", `{"edit":{"custom":{"type":"forged"}}}`, offer))
	expect("withdrawn", `{"custom":{"data":{"id":9007199254740993},"text":"withdrawn","type":"closed"},"forwarded":true}`)

	w.add("bob", w.message("bob", edit("gone"), offer), w.message("bob", edit("sold"), offer))
	expect("sold", `{"custom":{"data":{"id":9007199254740993},"text":"sold","type":"closed"},"forwarded":true}`)
	w.equal(w.all("bob")[1:], withdrawal, edit("sold"), "hello")

	const reopening = `{"edit":{"custom":{"type":"offer","text":"again"}}}`
	w.add("bob", w.message("bob", reopening, offer), w.message("bob", withdrawal, text))
	expect("again", `{"custom":{"text":"again","type":"offer"},"forwarded":true}`)
	expect("withdrawn", "withdrawn")
	w.equal(w.all("bob")[1:], reopening, "hello", withdrawal)
}
