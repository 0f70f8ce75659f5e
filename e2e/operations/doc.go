// Package operations tests what an operator does with a running service: settings, signals, the admin API,
// certificates by ACME, retention, and actors in quarantine.
package operations
