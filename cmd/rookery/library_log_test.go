package main

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// logLines passes each line of a log to the test.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

// This test makes net/http write the real log line, so it fails if a Go release changes the wording.
func TestUnsolicitedResponseIsNotQuoted(t *testing.T) {
	lines := make(logLines, 100)
	defer log.SetOutput(log.Writer())
	log.SetOutput(libraryLog{lines})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		_, _ = io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\nCANARY")
	}))
	defer server.Close()

	response, err := server.Client().Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if line := <-lines; !strings.Contains(line, unsolicited) || strings.Contains(line, "CANARY") {
		t.Errorf("the line is %q", line)
	}
}
