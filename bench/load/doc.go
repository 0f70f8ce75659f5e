// Package load generates load: many connections on one epoll loop, each a
// device that sends, acks and keeps account.
//
// # Parts
//
//	endpoint  where clients reach a server
//	wire      frame codec                                       pure
//	ledger    the account of every message                      pure
//	pace      when an open loop sends                           pure
//	people    who talks to whom in the phones scenario          pure
//	latency   histograms                                        pure
//	Engine    one loop on one goroutine: connections, flows
//	Fleet     engines in this process, or in others that it starts where one
//	          process may not open enough descriptors
//
// An engine takes orders, each of which returns at once, and reports its progress in a [Status].
// Both are plain data, so an engine in another process takes the same orders on its standard input.
//
// # What a device does
//
// A device acks with its next send, or after Setup.AckDelay, and answers pings. It times out, backs
// off, obeys goAway, tries the next address and renews its token, as the SDKs do. After a retryable
// error or a lost connection, it resends its unanswered messages in order, with the same ids.
// A message's latency counts from its scheduled time, not from when it
// could be sent.
//
// # One message in the engine
//
//	schedule or window  →  Ledger.Send      number, id, intended time
//	pump                →  frames of the connection's round, masked, one write
//	Data                →  Split, Next, Decode, Ledger.Sent / Deliver / Receipt
//	end of the round    →  ack, one write for each connection that has something
package load
