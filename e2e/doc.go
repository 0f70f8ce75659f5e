// Package e2e holds the end-to-end tests, in one package for each subject. They run the real binary,
// import no server code, and rely only on the documented protocol.
//
//   - messaging: accounts, groups, channels, push, webhooks and the server API
//   - media: uploads, downloads and takedowns
//   - clients: the terminal chat, the examples and third-party libraries
//   - openapi: REST against docs/openapi.yaml, and malformed requests
//   - operations: settings, signals, certificates and the admin API
//   - backup: backups and restores
//   - crashes: kill -9, power cuts and faulty disks on one node
//   - cluster: forming a cluster, and adding, replacing and removing nodes
//   - failover: a cluster under crashes, partitions and wrong clocks
//   - upgrade: the upgrade from the last release
//   - oldreleases: the data, clusters and SDKs of earlier releases
//   - deploy: the container image and the SDKs' packages (build tag deploy)
//
// `go test ./e2e/NAME` runs one of these packages, and builds the binary and the npm modules that the package needs. `make
// e2e` runs all of them except deploy. The tests need Linux, and are skipped under -short. CONTRIBUTING.md lists the
// programs that they use. A server's log is shown when its test fails.
//
// The test packages share internal/harness, which runs nodes and talks to them, and internal/traffic, which keeps clients
// sending during faults. Package history checks what those clients saw, package openapitest checks every REST exchange, and
// package faultfs simulates a faulty disk. The folder agents contains clients in JavaScript and Python.
//
// The packages sim, costs, formats and library run the server's code in their own process, so `make test`
// includes them. The folder mutants holds known bugs that tests must catch.
package e2e
