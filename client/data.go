package client

import "cmp"

// Data is an application's own JSON object on a user or a group, or empty. It is a string so that the
// structs that hold it can be compared.
type Data string

// MarshalJSON returns the object, which is {} for empty Data.
func (d Data) MarshalJSON() ([]byte, error) { return []byte(cmp.Or(d, "{}")), nil }

// UnmarshalJSON keeps the text as it is.
func (d *Data) UnmarshalJSON(text []byte) error {
	if string(text) != "null" {
		*d = Data(text)
	}
	return nil
}
