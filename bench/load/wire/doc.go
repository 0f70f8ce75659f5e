// Package wire encodes client frames and decodes server frames of the protobuf subprotocol as
// cheaply as possible, to leave the CPU to the node. It follows client.proto without generated
// code; its tests compare the two.
package wire
