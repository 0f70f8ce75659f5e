// Package events serves server-sent event streams. To the sessions a stream is a
// connection like a WebSocket, except that the client sends nothing.
//
// The loop queues a stream's events (Send, Close). The request's goroutine writes
// them (Serve) and reports back to the loop. The queue between them is bounded, and
// its lock is never held during I/O.
//
//	opening --first event--> streaming --Close--> ending --last event--> gone
//	   |                         |                   |
//	   | Close                   | lost              | lost, or lingered too long
//	   v                         v                   v
//	HTTP error                  gone                gone
//
// Nothing is written before the first event, so a refused session can still get an
// HTTP status. After Close the loop sends nothing more, and Round calls
// Sessions.Closed once.
//
// Back-pressure works as for a WebSocket: sessions stop pushing while much is
// queued, and get Drained when it has shrunk. A client is disconnected if it reads
// less than 16 KiB in Config.Slow or has Config.PendingMax bytes queued; its mailbox
// keeps every message. A comment line at each heartbeat keeps proxies from timing
// out and detects a client that has gone.
package events
