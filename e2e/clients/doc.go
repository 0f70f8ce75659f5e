// Package clients tests the server with real client programs: the terminal chat, the examples, the commands
// in the docs, and third-party libraries for WebSocket, server-sent events, tus and TLS, also behind nginx.
//
// TestChat compares two terminals with testdata/chat-session.txt, and E2E_UPDATE=1 records that file again.
package clients
