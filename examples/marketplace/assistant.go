package main

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// assistant is the bot. It gets the messages of its groups by webhook, and answers those that mention it.
type assistant struct {
	api    rookery
	secret []byte
}

func (a assistant) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event struct{ Data message }
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	if err != nil || !a.signed(r.Header, body) || json.Unmarshal(body, &event) != nil {
		http.Error(w, "not a signed event", http.StatusUnauthorized)
	} else if m := event.Data; m.To.Group != "" && slices.Contains(m.Mentions, bot) {
		if err := a.answer(r.Context(), m.To.Group, idFor(r.Header.Get("Webhook-Id"))); err != nil {
			log.Print(err)
			w.WriteHeader(http.StatusServiceUnavailable) // Rookery repeats the event
		}
	}
}

// signed checks a request as Standard Webhooks specifies.
func (a assistant) signed(header http.Header, body []byte) bool {
	seconds, _ := strconv.ParseInt(header.Get("Webhook-Timestamp"), 10, 64)
	h := hmac.New(sha256.New, a.secret)
	fmt.Fprintf(h, "%s.%d.%s", header.Get("Webhook-Id"), seconds, body)
	want := []byte("v1," + base64.StdEncoding.EncodeToString(h.Sum(nil)))
	return time.Since(time.Unix(seconds, 0)).Abs() < 5*time.Minute &&
		slices.ContainsFunc(strings.Fields(header.Get("Webhook-Signature")), func(got string) bool { return hmac.Equal([]byte(got), want) })
}

// answer streams a fixed text, in place of a language model's. Each draft has the whole text so far.
func (a assistant) answer(ctx context.Context, group, id string) error {
	var c chat
	if err := a.api.call(ctx, "GET", "/groups/"+group, nil, &c); err != nil {
		return err
	}
	text := fmt.Sprintf("Order %s stands at €%d. We hold the payment until the item arrives.", c.Data.Number, c.Data.Price)
	draft, pace := "", time.Tick(time.Second/10)
	for word := range strings.SplitAfterSeq(text, " ") {
		draft += word
		// A lost draft needs no repair.
		_ = a.api.call(ctx, "POST", "/typing", object{"from": bot, "conversation": object{"group": group}, "on": true, "id": id, "draft": draft}, nil)
		<-pace
	}
	return say(ctx, a.api, group, id, text)
}

func say(ctx context.Context, api rookery, group, id, text string) error {
	return api.call(ctx, "POST", "/messages", object{"from": bot, "to": object{"group": group}, "id": id, "payload": []byte(text)}, nil)
}

// idFor derives a message's UUID from its cause, so that a repeated event makes no second message.
func idFor(cause string) string {
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(cause)))
	return fmt.Sprintf("%s-%s-8%s-8%s-%s", sum[:8], sum[8:12], sum[12:15], sum[15:18], sum[18:30])
}
