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
// Each e2e test package runs in its own process, and several run at once. So take ports from [FreeAddress], and include
// the process id in any other name that must be unique on the machine. Code that only one test package uses belongs in
// that package.
package harness
