package client

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// The refresh token outlasts the process and a renewal, so that no password is needed. The
// password is the fallback if the server refuses it.
func TestRefreshTokenReplacesThePassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var bodies []string
		status, answer := 201, `{"user":"alice","device":1,"token":"second"}`
		calls := &http.Client{Transport: fakeREST{
			"POST /v1/devices": func(string) (int, string) {
				return 201, `{"user":"alice","device":1,"token":"first","refreshToken":"r"}`
			},
			"POST /v1/tokens": func(body string) (int, string) {
				if bodies = append(bodies, body); strings.Contains(body, "password") {
					return 201, `{"user":"alice","device":1,"token":"third"}`
				}
				return status, answer
			},
		}}
		store := NewMemoryStore()
		expire := func(password string) (*Client, *fakeServer) {
			server := newFakeServer(t)
			c := connectTo(t, server, Config{Store: store, HTTPClient: calls, Password: password})
			server.greet().closeBy(4101, "expired")
			return c, server
		}
		for _, password := range []string{"correct horse", ""} {
			c, server := expire(password)
			if token := server.greet().hello.GetToken(); token != "second" {
				t.Errorf("with password %q the next token is %q", password, token)
			}
			c.Close()
		}
		if want := slices.Repeat([]string{`{"refreshToken":"r"}`}, 2); !slices.Equal(bodies, want) {
			t.Errorf("the client sent %v", bodies)
		}

		status, answer = 401, `{"code":"unauthenticated"}`
		c, server := expire("correct horse")
		defer c.Close()
		if token := server.greet().hello.GetToken(); token != "third" {
			t.Errorf("after a refused refresh the token is %q", token)
		}
	})
}

// A flood of typing notices displaces other events that may be lost, but not this one.
func TestSkippedReachesASlowProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newFakeServer(t)
		c := connectTo(t, server, Config{})
		defer c.Close()
		conn := server.greet()
		conn.send(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Drained{Drained: &clientpb.Drained{Skipped: 3}}})
		conn.send(slices.Repeat([]*clientpb.ServerFrame{{Body: &clientpb.ServerFrame_Typing{Typing: &clientpb.TypingNotice{On: true}}}}, 2000)...)
		synctest.Wait()
		for {
			if e := nextOf[*Drained](t, c); e.Skipped == 3 {
				return
			}
		}
	})
}

// A hello that a stalled network or node has delayed says nothing about its token.
func TestLateHelloKeepsTheToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := &http.Client{Transport: fakeREST{
			"POST /v1/devices": func(string) (int, string) { return 201, `{"user":"alice","device":1,"token":"first"}` },
			"POST /v1/tokens":  func(string) (int, string) { return 201, `{"user":"alice","device":1,"token":"second"}` },
		}}
		server := newFakeServer(t)
		c := connectTo(t, server, Config{Store: NewMemoryStore(), HTTPClient: calls, Password: "correct horse"})
		defer c.Close()

		server.greet().closeBy(4101, "no hello in time; the first frame must be hello")
		if token := server.greet().hello.GetToken(); token != "first" {
			t.Errorf("the next token is %q", token)
		}
	})
}
