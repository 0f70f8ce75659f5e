// Package traffic keeps many clients talking while a test injects faults, and has package history check
// what they saw. A [Director] owns the clients. An [Upgrade] is a Director whose cluster began as a release.
package traffic
