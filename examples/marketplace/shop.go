package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"
)

const buyer, seller, support, bot = "maya", "tom", "sam", "assistant"

// order is the data of its chat. Only admins may write a group's data, so the bot owns the group.
type order struct {
	Number string `json:"number"`
	Item   string `json:"item"`
	Price  int    `json:"price"`
	Agreed bool   `json:"agreed"`
}

type chat struct {
	Group  string `json:"group"`
	Data   order  `json:"data"`
	Unread int    `json:"unread"`
}

var orders = []order{{"1042", "Steel road bike, 56 cm", 420, false}, {"1043", "Oak writing desk", 180, false}}

type shop struct {
	api       rookery
	sessions  sync.Map    // the user of each session token
	accepting sync.Mutex  // an order takes one offer
	abandoned chan string // the paths of devices to unlink
}

// seed makes the users, and a chat for each order. Every call is safe to repeat.
func (s *shop) seed(ctx context.Context) error {
	for user, name := range map[string]string{buyer: "Maya", seller: "Tom", bot: "Assistant"} {
		if err := s.api.call(ctx, "PUT", "/users/"+user, object{"name": name, "bot": user == bot}, nil); err != nil {
			return err
		}
	}
	for _, o := range orders {
		group := object{"name": o.Item, "owner": bot, "members": []string{buyer, seller}, "data": o}
		if err := s.api.call(ctx, "PUT", "/group-keys/order-"+o.Number, group, nil); err != nil {
			return err
		}
	}
	return nil
}

func (s *shop) routes(mux *http.ServeMux) {
	// handle serves a call to the users that it names, or without any to everyone.
	handle := func(pattern string, serve func(*http.Request) (any, error), users ...any) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			var answer any = object{"detail": "You may not do that. Sign in again."}
			var err error
			if user, _ := s.sessions.Load(r.Header.Get("Authorization")); users != nil && !slices.Contains(users, user) {
				w.WriteHeader(http.StatusForbidden)
			} else if answer, err = serve(r); err != nil {
				w.WriteHeader(http.StatusBadRequest)
				answer = object{"detail": err.Error()}
			}
			_ = json.NewEncoder(w).Encode(answer) // the browser may have gone
		})
	}
	handle("POST /api/login/{user}", s.login)
	handle("POST /api/logout", s.logout)
	handle("POST /api/chat-token", s.link, buyer, seller)
	handle("GET /api/orders", s.list, buyer, seller, support)
	handle("POST /api/orders/{order}/accept/{id}", s.accept, seller)
	handle("GET /api/support/{group}/messages", s.moderate, support)
	handle("DELETE /api/support/{group}/messages/{id}", s.moderate, support)
}

// login believes the name that it is given: put your own authentication here. Support needs no Rookery account.
func (s *shop) login(r *http.Request) (any, error) {
	user, session := r.PathValue("user"), rand.Text()
	if user != buyer && user != seller && user != support {
		return nil, errors.New("there is no such user")
	}
	s.sessions.Store("Bearer "+session, user)
	return object{"user": user, "session": session}, nil
}

// link makes a device for the chat element, which asks once in each browser. The session says whose it is.
func (s *shop) link(r *http.Request) (device any, err error) {
	user, _ := s.sessions.Load(r.Header.Get("Authorization"))
	err = s.api.call(r.Context(), "POST", fmt.Sprintf("/users/%s/devices", user), object{"deviceName": "browser", "replaceOldest": true}, &device)
	return device, err
}

func (s *shop) find(ctx context.Context, number string) (c chat, err error) {
	err = s.api.call(ctx, "GET", "/group-keys/order-"+url.PathEscape(number), nil, &c)
	return c, err
}

// list returns the caller's orders with their unread counts, in one request.
// Users cannot create groups on this node, so every group's data is the shop's own.
func (s *shop) list(r *http.Request) (any, error) {
	user, _ := s.sessions.Load(r.Header.Get("Authorization"))
	if user == support {
		return s.openOrders(r.Context())
	}
	var inbox struct {
		Conversations []struct {
			Conversation struct{ Group string }
			Data         order
			Unread       int
		}
	}
	err := s.api.call(r.Context(), "GET", fmt.Sprintf("/users/%s/conversations?details=true", user), nil, &inbox)

	chats := []chat{}
	for _, c := range inbox.Conversations {
		if c.Conversation.Group != "" {
			chats = append(chats, chat{c.Conversation.Group, c.Data, c.Unread})
		}
	}
	slices.SortFunc(chats, func(a, b chat) int { return cmp.Compare(a.Data.Number, b.Data.Number) })
	return chats, err
}

// openOrders finds the chats of the orders that the shop's own records list. The bot is in every chat that
// the shop has ever made, so its conversation list would soon be too long.
func (s *shop) openOrders(ctx context.Context) ([]chat, error) {
	var chats []chat
	for _, o := range orders {
		c, err := s.find(ctx, o.Number)
		if err != nil {
			return nil, err
		}
		chats = append(chats, c)
	}
	return chats, nil
}

// history is the path of a chat's messages as the bot sees them, which neither party can clear.
func history(group string) string {
	return "/users/" + bot + "/conversations/" + url.PathEscape(group) + "/messages"
}

// accept takes the price from the buyer's stored message, so the seller's page cannot choose it.
func (s *shop) accept(r *http.Request) (any, error) {
	s.accepting.Lock()
	defer s.accepting.Unlock()
	ctx, id := r.Context(), r.PathValue("id")
	var page struct{ Messages []frame }
	c, err := s.find(ctx, r.PathValue("order"))
	if err == nil {
		err = s.api.call(ctx, "GET", history(c.Group)+"?limit=1&around="+url.QueryEscape(id), nil, &page)
	}
	price := openOffer(page.Messages, id)
	if price < 1 || c.Data.Agreed {
		return nil, cmp.Or(err, errors.New("that offer is no longer open"))
	}
	c.Data.Price, c.Data.Agreed = price, true
	if err := s.api.call(ctx, "PATCH", "/groups/"+c.Group, object{"data": c.Data}, nil); err != nil {
		return nil, err
	}
	return c, say(ctx, s.api, c.Group, idFor("accepted "+id), fmt.Sprintf("Tom accepted the offer of €%d.", price))
}

// openOffer returns the price of the buyer's offer with an id, or 0. A page has a message's edits behind it.
// Any edit closes the offer, so that its price cannot change under the seller's click.
func openOffer(page []frame, id string) (price int) {
	for _, f := range page {
		var content struct {
			Edit   *struct{}
			Custom struct {
				Type string
				Data struct{ Price int }
			}
		}
		switch m := f.Deliver; {
		case m.From.User != buyer || json.Unmarshal(m.Payload, &content) != nil:
		case m.ReplyTo == id && content.Edit != nil:
			return 0
		case m.ID == id && m.Kind == "CUSTOM" && content.Custom.Type == "offer":
			price = content.Custom.Data.Price
		}
	}
	return price
}

// moderate reads a page of a chat, or removes a message from it.
func (s *shop) moderate(r *http.Request) (page any, err error) {
	path := history(r.PathValue("group"))
	if r.Method == http.MethodDelete {
		return nil, s.api.call(r.Context(), "DELETE", path+"/"+url.PathEscape(r.PathValue("id")), nil, nil)
	}
	err = s.api.call(r.Context(), "GET", path+"?"+r.URL.Query().Encode(), nil, &page)
	return page, err
}
