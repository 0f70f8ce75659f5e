// Command backend is an application's backend: it logs users in, and runs a bot that answers
// their messages. docs/developers/backend.md shows how to run it.
package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

// bot is the user id of the bot.
const bot = "bot"

type backend struct {
	api    rookery
	secret []byte // of the webhook
}

func main() {
	address := flag.String("rookery", "http://127.0.0.1:8080", "the URL of a Rookery node")
	listen := flag.String("listen", "127.0.0.1:8090", "the address of this backend")
	keyFile := flag.String("api-key-file", "api.key", "the file with the API key")
	secretFile := flag.String("webhook-secret-file", "webhook.secret", "the file with the webhook secret")
	flag.Parse()

	secret, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(readSecret(*secretFile), "whsec_"))
	if err != nil {
		log.Fatalf("%s: %v", *secretFile, err)
	}
	b := &backend{rookery{strings.TrimSuffix(*address, "/"), readSecret(*keyFile)}, secret}
	err = b.api.do(context.Background(), request{Method: http.MethodPut, Path: userPath(bot), Body: map[string]string{"name": "Echo bot"}})
	if err != nil {
		log.Fatal(err)
	}

	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", b.login)
	mux.HandleFunc("POST /webhook", b.webhook)
	log.Printf("listening on %s", *listen)
	log.Fatal((&http.Server{Addr: *listen, Handler: mux, ReadTimeout: 10 * time.Second}).ListenAndServe())
}

func readSecret(file string) string {
	data, err := os.ReadFile(file)
	if err != nil {
		log.Fatal(err)
	}
	return strings.TrimSpace(string(data))
}

func userPath(user string) string { return "/v1/server/users/" + url.PathEscape(user) }

// login gives the caller a new device. It believes any user id: a real backend takes the id from
// its own session.
func (b *backend) login(w http.ResponseWriter, r *http.Request) {
	ctx, user := r.Context(), r.FormValue("user")
	if user == "" || user == bot {
		http.Error(w, "user: give your own user id", http.StatusBadRequest)
		return
	}
	var device json.RawMessage
	err := b.api.do(ctx, request{Method: http.MethodPut, Path: userPath(user)})
	if err == nil { // the key keeps a second login from repeating the welcome
		err = b.say(ctx, user, "Welcome, "+user+"!", "welcome-"+user)
	}
	if err == nil {
		options := map[string]any{"deviceName": "example", "replaceOldest": true}
		err = b.api.do(ctx, request{Method: http.MethodPost, Path: userPath(user) + "/devices", Body: options, Out: &device})
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, "%s\n", device)
}

// say sends a text from the bot. Repeating it with the same key sends nothing.
func (b *backend) say(ctx context.Context, user, text, key string) error {
	return b.api.do(ctx, request{Method: http.MethodPost, Path: "/v1/server/messages", IdempotencyKey: key, Body: map[string]any{
		"from": bot, "to": map[string]string{"user": user}, "payload": []byte(text), // encoding/json writes bytes as base64
	}})
}

// webhook answers each text that is sent to the bot.
func (b *backend) webhook(w http.ResponseWriter, r *http.Request) {
	var event struct {
		Type string
		Data struct {
			From, To struct{ User string }
			Kind     string
			Payload  []byte
		}
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	if err != nil || !signed(b.secret, r.Header, body) {
		http.Error(w, "the signature is not valid", http.StatusUnauthorized)
		return
	}
	m := &event.Data
	if json.Unmarshal(body, &event) != nil || event.Type != "message.accepted" || m.To.User != bot || m.From.User == bot || m.Kind != "TEXT" {
		return
	}
	// An event may come twice, but its id stays the same.
	err = b.say(r.Context(), m.From.User, "You said: "+string(m.Payload), r.Header.Get("Webhook-Id"))
	if err != nil {
		log.Print(err)
		if refused := (*refusal)(nil); !errors.As(err, &refused) || refused.Retryable {
			http.Error(w, "try again", http.StatusServiceUnavailable) // Rookery repeats the event
		}
	}
}
