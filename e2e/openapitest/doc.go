// Package openapitest checks HTTP exchanges with a running server against docs/openapi.yaml. It
// also generates requests from that spec: valid ones, and ones that are invalid in one place.
//
// The spec is read with kin-openapi, as a third-party tool would read it, and is then applied more
// strictly than a client should. A response member that the spec does not list is an error, and so
// is a status that the call does not list, even if it has a default response. The package also
// checks the rules that the spec gives in prose because no schema can express them; see Broken.
//
// The package imports no other Rookery package, so it knows only what the spec states.
package openapitest
