package host

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// storedFile is a media id with a time to live of one hour.
type storedFile struct {
	chat *chat
	id   string
}

// upload adds the actors of media to a chat, and stores an id.
func (c *chat) upload(id string) storedFile {
	adjust := c.adjust
	c.adjust = func(cfg *Config) {
		adjust(cfg)
		cfg.Kinds = slices.Concat(cfg.Kinds, media.Kinds(media.Settings{TimeToLive: time.Hour}))
	}
	for _, r := range c.each() {
		c.adjust(&r.cfg)
	}

	f := storedFile{c, id}
	reserve := &nodepb.FileRequest_Reserve{File: &storepb.MediaFile{Name: "name"}, Row: &storepb.MediaRow{Owner: "alice"}}
	c.must(f.ask(&nodepb.FileRequest{Body: &nodepb.FileRequest_Reserve_{Reserve: reserve}}))
	c.must(f.ask(&nodepb.FileRequest{Body: &nodepb.FileRequest_Confirm_{Confirm: &nodepb.FileRequest_Confirm{}}}))
	return f
}

func (f storedFile) ask(q *nodepb.FileRequest) *nodepb.Answer {
	q.Id = f.id
	return f.chat.ask(ident.ActorOfMedia(f.id), &nodepb.Ask{Body: &nodepb.Ask_File{File: q}})
}

func (f storedFile) exists() bool {
	return f.ask(&nodepb.FileRequest{Body: &nodepb.FileRequest_Get_{Get: &nodepb.FileRequest_Get{}}}).GetFault() == nil
}

// review drops the holds whose holders say that their messages are gone, as the sweep does.
func (f storedFile) review() {
	list := f.ask(&nodepb.FileRequest{Body: &nodepb.FileRequest_ListMessages_{ListMessages: &nodepb.FileRequest_ListMessages{}}}).GetMedia()
	drop := &nodepb.FileRequest_DropMessages{First: list.GetRow().GetNextMessage()}
	for _, m := range list.GetMessages() {
		question := &storepb.MediaStep{Id: f.id, Body: &storepb.MediaStep_Hold{Hold: m.GetHold()}}
		answer := f.chat.ask(m.GetHold().GetHolder(), &nodepb.Ask{Body: &nodepb.Ask_HoldsMedia{HoldsMedia: question}})
		if answer.GetFault().GetCode() == string(fault.NotFound) {
			drop.Numbers = append(drop.Numbers, m.GetNumber())
		} else {
			drop.First = min(drop.GetFirst(), m.GetNumber())
		}
	}
	f.ask(&nodepb.FileRequest{Body: &nodepb.FileRequest_DropMessages_{DropMessages: drop}})
}

// after lets time go by, and reports whether the id survives a review.
func (f storedFile) after(d time.Duration) (exists bool) {
	f.chat.jump(d)
	f.review()
	return f.exists()
}

// A file that is sent again shortly before its end lasts another time to live, and without history no longer.
func TestSendRenewsItsFiles(t *testing.T) {
	const image = uint32(clientpb.Kind_IMAGE)
	id := ident.NewMediaID(make([]byte, 32))
	payload := fmt.Appendf(nil, `{"media":{"id":%q}}`, id)
	inPayload := func(m *nodepb.Send) { m.Kind, m.Payload = image, payload }
	named := func(m *nodepb.Send) { m.Media = []string{id} }

	for name, send := range map[string]func(alice, bob *phone){
		"in the payload": func(alice, _ *phone) { alice.sendTo("bob2", inPayload) },
		"named":          func(alice, _ *phone) { alice.sendTo("bob2", named) },
		"blocked":        func(alice, bob *phone) { bob.block("alice"); alice.sendTo("bob2", named) },
		"to a group": func(alice, _ *phone) {
			ask := alice.message("", 0)
			inPayload(ask.GetSend())
			alice.chat.must(alice.chat.ask(team, ask))
		},
		"as a status": func(alice, _ *phone) {
			post := &nodepb.PostStatus{Row: &storepb.StatusRow{Kind: image}, Payload: payload}
			alice.chat.must(alice.request(&nodepb.Ask{Body: &nodepb.Ask_PostStatus{PostStatus: post}}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newChat(t, 40)
			phones := c.team("alice", "bob2")
			f := c.upload(id)

			c.jump(50 * time.Minute)
			send(phones[0], phones[1])
			c.rest()
			if c.jump(50 * time.Minute); !f.exists() {
				t.Error("the file has expired before its message")
			}
			if c.jump(20 * time.Minute); f.exists() {
				t.Error("the file outlives its time to live")
			}
		})
	}
}

// The parked copy of a sent message keeps its file for the sender's history and other devices, and no longer than those need it.
func TestParkedCopyKeepsItsFile(t *testing.T) {
	for _, history := range []time.Duration{0, oneDay} {
		for _, end := range []string{"repair", "deletion"} {
			t.Run(fmt.Sprint("history ", history, ", ", end), func(t *testing.T) {
				c := chatKeeping(t, uint64(history.Milliseconds()))
				alice, bob := c.register("alice"), c.register("bob2")
				c.link("bob2")
				f := c.upload(ident.NewMediaID(make([]byte, 32)))
				repair := c.damage(2, "bob2", mailbox.Mailbox, nil, garbage)
				bob.sendTo("alice", func(m *nodepb.Send) { m.Media, m.Copy = []string{f.id}, true })
				c.must(alice.request(&nodepb.Ask{Body: &nodepb.Ask_ClearHistory{ClearHistory: &nodepb.ClearHistory{Conversation: "bob2"}}}))
				c.rest()
				if !f.after(3 * time.Hour) {
					t.Fatal("the file has expired while the copy is parked")
				}

				if end == "repair" {
					repair()
				} else {
					c.must(c.ask("bob2", operatorsDeletion()))
				}
				c.rest()
				c.expectQuarantined()
				if f.after(50*time.Minute) != (end == "repair") {
					t.Fatal("only a copy that has arrived must renew the file")
				}
				if f.after(20*time.Minute) != (end == "repair" && history > 0) {
					t.Fatal("only the history must keep the file beyond its time to live")
				}
				if c.jump(oneDay); f.after(time.Hour) {
					t.Error("the file outlives its message")
				}
			})
		}
	}
}

// A quarantined file takes the renewals that were parked for it before it expires, however many pages they fill.
func TestParkedRenewalKeepsItsFile(t *testing.T) {
	c := newChat(t, 1000)
	alice := c.team("alice", "bob2")[0]
	sum := make([]byte, 32)
	sent, often, unsent := c.upload(ident.NewMediaID(sum)), c.upload(ident.NewMediaID(sum)), c.upload(ident.NewMediaID(sum))
	file := ident.ActorOfMedia(sent.id)
	repair := c.damage(shardOf(file), file, 'F', nil, garbage)

	c.jump(50 * time.Minute)
	for _, f := range append(slices.Repeat([]storedFile{often}, limits.ParkedPage), sent) {
		alice.sendTo("bob2", func(m *nodepb.Send) { m.Media = []string{f.id} })
	}
	c.rest()
	c.jump(20 * time.Minute)
	c.expectQuarantined(file)

	repair()
	c.rest()
	if !sent.exists() || unsent.exists() {
		t.Errorf("the id that was sent exists: %v; the other exists: %v", sent.exists(), unsent.exists())
	}
}
