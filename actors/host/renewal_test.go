package host

import (
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/internal/ident"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A file that is sent again shortly before its end lasts another time to live, and without history no longer.
func TestSendRenewsItsFiles(t *testing.T) {
	const image = uint32(clientpb.Kind_IMAGE)
	sum := make([]byte, 32)
	id := ident.NewMediaID(sum)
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
			for _, r := range c.each() {
				r.cfg.Kinds = append(media.Kinds(media.Settings{TimeToLive: time.Hour}), r.cfg.Kinds...)
			}
			file := func(q *nodepb.FileRequest) *nodepb.Answer {
				q.Id = id
				return c.ask(ident.ActorOfMedia(id), &nodepb.Ask{Body: &nodepb.Ask_File{File: q}})
			}
			exists := func() bool {
				return file(&nodepb.FileRequest{Body: &nodepb.FileRequest_Get_{Get: &nodepb.FileRequest_Get{}}}).GetFault() == nil
			}
			phones := c.team("alice", "bob2")
			reserve := &nodepb.FileRequest_Reserve{File: &storepb.MediaFile{Name: "name", Sha256: sum}, Row: &storepb.MediaRow{Owner: "alice"}}
			c.must(file(&nodepb.FileRequest{Body: &nodepb.FileRequest_Reserve_{Reserve: reserve}}))
			c.must(file(&nodepb.FileRequest{Body: &nodepb.FileRequest_Confirm_{Confirm: &nodepb.FileRequest_Confirm{}}}))

			c.jump(50 * time.Minute)
			send(phones[0], phones[1])
			c.rest()
			if c.jump(50 * time.Minute); !exists() {
				t.Error("the file has expired before its message")
			}
			if c.jump(20 * time.Minute); exists() {
				t.Error("the file outlives its time to live")
			}
		})
	}
}
