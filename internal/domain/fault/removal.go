package fault

import nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"

// NoSuchMessage is the error for removing a message of which the server has no record.
func NoSuchMessage() *nodepb.Fault {
	return New(NotFound, "", "message: the server has no such message in this conversation")
}

// NotRemovable is the error for removing somebody else's message.
func NotRemovable() *nodepb.Fault {
	return New(PermissionDenied, "", "message: only its author or a group's admin may remove it")
}
