package user

import "github.com/rookery-im/rookery/actors/actor"

// Rows is actor.Rows.
type Rows = actor.Rows

// Attachment is actor.Attachment.
type Attachment = actor.Attachment

// Load reads a user's rows with the default settings.
func Load(id string, rows Rows, attachments []Attachment) (*State, error) {
	return DefaultSettings().Load(id, rows, attachments)
}

// Load reads a user's rows.
func (set Settings) Load(id string, rows Rows, attachments []Attachment) (*State, error) {
	return newKind(set, features()).load(id, rows, attachments)
}
