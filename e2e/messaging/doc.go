// Package messaging tests the features that users and backends see: accounts, devices, contacts, groups,
// channels, long polls and streams, push notifications, webhooks, moderation and the server API.
package messaging
