// Package costs counts the work of a delivery, because a clock is too noisy to show that a change
// has added 5%. It holds tests only.
//
// The tests run the real sessions, actors, host and store in one goroutine, on a simulated clock.
// Sockets and Raft are left out: a proposal is committed at once. Devices behave as in
// `rookery bench phones`. TestHeapOfIdleSession in package node counts the memory of a session, and
// TestCostsOfACluster in e2e/sim the work of Raft and the links.
//
// To see the counts, and where the allocations are:
//
//	go test ./e2e/costs -v
//	go test ./e2e/costs -run 'Delivery/resident' -memprofile heap.pprof -memprofilerate 1
package costs
