// Package api is the REST API, which docs/openapi.yaml describes. Package rest has what all
// handlers share, and each other package below this one serves one area. New gives each area its
// dependencies. A feature is a file with its routes, which API.routes lists.
//
// The API decides nothing about users or groups. Each call becomes a few requests
// (nodepb.Ask) to their actors, or one for each member of a new group. It does only what
// must not run in an actor: reading and validating bodies, checking tokens and passwords,
// drawing random ids, and rate limiting.
//
// A call goes through these steps, cheapest first:
//
//	address rate limit
//	token
//	device rate limit
//	body                 whole, bounded and strict
//	deadline             limits.AnswerTimeout starts, for all that follows
//	device is linked     checked by the caller's actor, with an extra request if
//	                     the main one goes to another actor
//	the main request
//
// Login and registration have no device token. An external issuer's token is
// checked in place of the password, after the body. The registration webhook runs
// after the cheap checks and before the password hash.
//
// The server API (server.go in accounts, groups and messages) takes an API key in place of
// the token, and runs the same handlers without a device.
//
// Every error is application/problem+json with the protocol's code. If a request
// that can change state gets no answer, the error is unavailable with the reason
// outcome_unknown. A send can then be repeated with the same id.
package api
