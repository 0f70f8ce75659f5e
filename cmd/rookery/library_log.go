package main

import (
	"bytes"
	"fmt"
	"io"
)

// unsolicited is the start of the log line in which net/http quotes data that a server sent after its response.
const unsolicited = "Unsolicited response received on idle HTTP channel"

// libraryLog is the writer for the standard log package, which libraries use. When net/http logs an unsolicited
// response, libraryLog removes the quoted data, because a hook or a webhook receiver may have echoed a user's message
// in that data.
type libraryLog struct{ out io.Writer }

func (l libraryLog) Write(line []byte) (int, error) {
	timestamp, _, found := bytes.Cut(line, []byte(unsolicited))
	if !found {
		return l.out.Write(line)
	}
	_, err := fmt.Fprintf(l.out, "%s%s\n", timestamp, unsolicited)
	return len(line), err
}
