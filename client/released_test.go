package client

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/rookery-im/rookery/client/internal/core"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// A program that upgrades the SDK keeps its device, its cursor and its queue.
//
// testdata/db1db47.store was written by that release's SDK, against a throwaway
// node of the same release. Alice took two messages from Bob, and queued a1 and
// a2 without fetching their results. Then the node stopped, and she marked Bob's
// messages as read and queued a3 and a4. Never write the file again.
func TestReleasedStoreOpens(t *testing.T) {
	const id = "01935b3e-7c1a-7000-8000-0000000000"
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServer(t)
		c := connectTo(t, server, Config{Store: openFixture(t, "db1db47.store")})
		defer c.Close()

		if self := c.Status().Self; self != (Device{User: "alice", Device: 1}) {
			t.Errorf("the device is %v", self)
		}
		unsent := []Draft{
			{ID: id + "a3", To: With("bob"), Kind: KindText, Payload: []byte("first unsent")},
			{ID: id + "a4", To: With("bob"), Kind: KindImage, Payload: []byte{0, 1, 255}, ReplyTo: id + "b2", TTL: time.Hour, Push: PushUrgent},
		}
		if got := c.Unsent(); !reflect.DeepEqual(got, unsent) {
			t.Errorf("unsent:\n got %+v\nwant %+v", got, unsent)
		}
		if e := nextOf[*Settled](t, c); e.ID != id+"a1" || e.Err != nil || e.Sent.Order != 1 {
			t.Errorf("the first result is %+v", e)
		}
		if e := nextOf[*Settled](t, c); e.ID != id+"a2" || !errors.Is(e.Err, ErrNotFound) {
			t.Errorf("the second result is %+v", e)
		}

		conn := server.greet()
		if conn.hello.GetAcked() != 2 || conn.hello.GetToken() == "" {
			t.Errorf("hello is %v, want the stored token and cursor 2", conn.hello)
		}
		var sends []string
		var read uint64
		for range 3 {
			f := conn.receive()
			if f.GetSend() != nil {
				sends = append(sends, f.GetSend().GetId())
			}
			read = max(read, f.GetRead().GetOrder())
		}
		if !reflect.DeepEqual(sends, []string{id + "a3", id + "a4"}) || read != 2 {
			t.Errorf("the client sent %v and read up to %d", sends, read)
		}

		// The store also remembers which ids were shown.
		conn.send(deliverFrame(3, id+"b2"), deliverFrame(4, "new"))
		if m := nextOf[*Message](t, c); m.ID != "new" {
			t.Errorf("message %s was shown again", m.ID)
		}
	})
}

// testdata/576f06d.store has the records that db1db47 lacks. It was written against a throwaway
// node: Alice logged in, subscribed to a channel, and took its posts up to order 3.
func TestStoreWithChannelOpens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServer(t)
		c := connectTo(t, server, Config{Store: openFixture(t, "576f06d.store")})
		defer c.Close()
		if s := server.greet().receive().GetSubscribe(); s.GetGroup() != "g_d6bbp7gdiwboc24mncspyy47et" || s.GetAfter() != 3 {
			t.Errorf("the client subscribed with %v", s)
		}
	})
}

// testdata/e651a98.store has keys. It was written against a throwaway node: Alice exchanged messages
// with Bob, and verified their safety number. e651a98.deliver.json is what Bob sent next.
func TestStoreWithKeysOpens(t *testing.T) {
	frame := fixtureFrame(t, "e651a98.deliver.json")
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServer(t)
		c := connectTo(t, server, Config{Store: openFixture(t, "e651a98.store")})
		defer c.Close()
		server.greet().send(frame)
		if m := nextOf[*Message](t, c); m.Protection != Encrypted || string(m.Payload) != "after the upgrade" {
			t.Errorf("the message is %q, with protection %q", m.Payload, m.Protection)
		}
		const number = "39599 69647 47941 74374 95602 61625 39826 24901 48045 98184 88704 24939"
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		// The server has no directory, so Safety gives up, and returns what is stored.
		if s, _ := c.Safety(ctx, "bob"); s.Number != number || !s.Verified {
			t.Errorf("the safety number is %+v", s)
		}
	})
}

// testdata/8b306c5.store has a record for each sender key. Alice read one message of Bob in a group,
// and 8b306c5.deliver.json is his next.
func TestStoreWithSenderKeysOpens(t *testing.T) {
	frame := fixtureFrame(t, "8b306c5.deliver.json")
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServer(t)
		c := connectTo(t, server, Config{Store: openFixture(t, "8b306c5.store")})
		defer c.Close()
		server.greet().send(frame)
		if m := nextOf[*Message](t, c); m.Protection != Encrypted || string(m.Payload) != "after the upgrade" {
			t.Errorf("the message is %q, with protection %q", m.Payload, m.Protection)
		}
	})
}

// testdata/7ab47eab.store has a record for an entry that was finished beyond the cursor. Against the
// fake server, a bot handled the entries 1 and 3, and was stopped in the handler of entry 2.
func TestStoreWithFinishedEntryOpens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServer(t)
		c := connectTo(t, server, Config{Store: openFixture(t, "7ab47eab.store")})
		defer c.Close()
		conn := server.greet()
		if acked := conn.hello.GetAcked(); acked != 1 {
			t.Errorf("the cursor is %d", acked)
		}

		// Entry 3 comes with another id, so that only its record can hide it.
		conn.send(deliverFrame(2, "slow"), deliverFrame(3, "finished"), deliverFrame(4, "new"))
		for _, want := range []string{"slow", "new"} {
			if m := nextOf[*Message](t, c); m.ID != want {
				t.Errorf("the message is %s, want %s", m.ID, want)
			}
		}
	})
}

func fixtureFrame(t *testing.T, name string) *clientpb.ServerFrame {
	t.Helper()
	frame := &clientpb.ServerFrame{}
	data, err := os.ReadFile(filepath.Join("testdata", name))
	if err := errors.Join(err, protojson.Unmarshal(data, frame)); err != nil {
		t.Fatal(err)
	}
	return frame
}

// openFixture opens a copy of a store in testdata.
func openFixture(t *testing.T, name string) *FileStore {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "store")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	store, err := OpenFileStore(path)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// The records are a fixture of a device that is gone: unlinked, or replaced by another account's. Never write them again.
func TestStoreOfAFormerDeviceOpens(t *testing.T) {
	for record, disowned := range map[string]bool{
		`{"user":"alice","serverId":"a","former":3,"erasures":2}`:                 false,
		`{"user":"alice","serverId":"a","former":3,"disowned":true,"erasures":2}`: true,
	} {
		m, err := core.New(core.Config{HasPassword: true}, []core.Record{{Key: "device", Value: []byte(record)}})
		if err != nil {
			t.Fatal(err)
		}
		if last, _ := m.SpareToken(); last.Former != 3 || m.Disowned() != disowned || m.Status().Erasures != 2 {
			t.Errorf("%s opens with the former device %d, disowned %t, and %d erasures", record, last.Former, m.Disowned(), m.Status().Erasures)
		}
	}
}
