// Package chat implements `rookery chat`, a terminal client built on the Go SDK,
// with a line mode and a full-screen mode.
//
//	plain    makes untrusted text safe to print                 pure
//	talk     the model: conversations, states, drafts           pure
//	screen   a talk.Model as rows of text                        pure
//	history  the scrollback, a file of talk.Events
//	chat     accounts, logging in, and the loops that join these with the SDK
//
// One goroutine owns the model and the history: the line mode's loop, or Bubble
// Tea's. Events from the server reach it through controller.receive, which tells the
// SDK that an event is taken only once it is in the history. Only then does the SDK
// acknowledge it. Typed text is in the history and in the SDK's stored queue before
// it leaves the input. So after a crash at any moment, the next start shows the same
// messages and sends the unsent ones.
//
// The SDK encrypts. trust.go shows its state and has its commands, and share.go passes
// the history to a new device. recovery.go has the recovery key, which never reaches the model.
//
// Each upload and download runs in a goroutine that reports to the loop. A file becomes
// a message only when its upload has ended.
package chat
