// Package harness runs the real binary for the end-to-end tests, and gives them clients of it.
//
//   - [Main] builds the binary. [Make], [NodeProject] and [Release] build whatever else a test needs.
//   - [Server] is one process, and [Cluster] several. A Server also runs `rookery ctl` and reads metrics.
//   - [REST], [Listener], [GroupDevice], [MediaClient] and [Backend] are clients that know only the
//     documented protocol. [Pane] and [Talker] drive the terminal chat and the Go SDK.
//   - [Network], [FaultDisk] and [WallClock] inject faults. They need root.
//   - [S3Server], [Issuer] and [EventReceiver] are the services around a node.
//   - [Eventually] waits for a condition.
//
// Several subjects run at once, each in its own process. So take ports from [FreeAddress], and put the
// process id into any other name that the whole machine shares. Code that only one subject uses belongs
// in that subject.
package harness
