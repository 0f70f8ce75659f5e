// Package openapi tests the REST API against docs/openapi.yaml. TestOpenAPIWalk produces every response that
// the file lists. The fuzz tests send generated and malformed requests.
package openapi
