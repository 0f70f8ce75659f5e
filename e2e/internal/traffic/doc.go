// Package traffic keeps many clients sending while a test injects faults, and uses package history to check what they saw. A
// [Director] owns the clients. An [Upgrade] is a Director whose cluster started on an earlier release.
package traffic
