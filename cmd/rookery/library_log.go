package main

import (
	"bytes"
	"fmt"
	"io"
)

// unsolicited is the start of the log line in which net/http quotes data that a server sent after its response.
const unsolicited = "Unsolicited response received on idle HTTP channel"

// libraryLog is the output of package log, which libraries write to. It removes the quote from the line
// about an unsolicited response, because a hook or a webhook receiver may repeat a user's message there.
type libraryLog struct{ out io.Writer }

func (l libraryLog) Write(line []byte) (int, error) {
	timestamp, _, found := bytes.Cut(line, []byte(unsolicited))
	if !found {
		return l.out.Write(line)
	}
	_, err := fmt.Fprintf(l.out, "%s%s\n", timestamp, unsolicited)
	return len(line), err
}
