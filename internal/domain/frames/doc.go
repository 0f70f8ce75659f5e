// Package frames encodes and decodes the frames of the client protocol. It is pure. The
// session layer and the REST API both use it, so that both show the same objects.
//
// A WebSocket message is a list of frames. With rookery.v1.protobuf each frame is preceded by
// its length as a varint. With rookery.v1.json frames are separated by a newline, and blank
// lines are ignored.
//
// Decoding has three outcomes:
//
//	the message is not a list of frames     *MalformedError; the connection is closed with 4100
//	a frame breaks the schema               an invalid_argument fault that names the field; the connection stays open
//	a frame fits the schema                 the frame; the caller validates its values (see NewSend)
//
// A frame breaks the schema by an unknown field, a value of the wrong type, bad
// UTF-8, a JSON field given twice, or nesting past limits.JSONDepth. Such a
// frame changes nothing, and later frames of the same message still count.
//
// # Adding a frame or a field
//
// Decoding follows client.proto after "make proto". A new kind of mailbox entry
// needs a case in EntryFrame. A new field of sent, deliver or receipt must also
// be added to the fast paths in write.go and writejson.go.
package frames
