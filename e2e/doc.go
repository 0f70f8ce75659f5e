// Package e2e tests the real binary with third-party clients: npm's ws, Python's websockets, a
// browser, and github.com/coder/websocket. It imports no server code, and relies only on
// docs/protocol.md.
//
// The tests have the build tag e2e; `make e2e` builds and installs what they need. They wait for
// conditions rather than for fixed times, and every wait has a timeout. The server's log goes to a
// file and is shown when a test fails.
//
//   - TestForeignClients: one scenario, written in Go and run by the processes
//     in agents/, with each library in each role.
//   - TestExamples: the programs in examples/, started as a new user would.
//   - TestChat, TestChatByLines: two users in two terminals (tmux), compared
//     with a recorded session; and the same in line mode through pipes.
//   - TestOpenAPIWalk, TestOpenAPIFuzz, TestHTTPFuzz, TestHandshakeFuzz: REST as
//     docs/openapi.yaml specifies it, and malformed requests. Package openapitest
//     checks these, and the REST exchanges of the other tests.
//   - TestCrashes: repeated kill -9 while devices send, read, ack and
//     reconnect; package history checks what the clients saw.
//   - TestPowerCuts, TestDiskFails, TestSlowDisk, TestPausedProcess, TestFlips:
//     the same checks on a disk that loses unsynced data, fills up, fails, stalls
//     and flips bits (package faultfs, using FUSE), and on a paused process.
//   - TestCluster...: the same checks on several nodes that are killed, paused,
//     partitioned, replaced and removed. TestClusterCampaign combines these faults.
//   - TestUpgradeFrom...: the same checks while a cluster of each release in .ci/releases.txt
//     is upgraded, and one of the last release also rolled back. TestClusterUpgrade adds what finalize refuses.
//   - TestPackage...: each SDK's package of `make release` is installed outside the checkout,
//     and its README's bot answers. `make release-check` runs these.
//
// `make torture` and `make torture-cluster` run the tests with faults for much longer.
package e2e
