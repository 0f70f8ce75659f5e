package core

import "slices"

// Rules says what the server's users cannot do.
type Rules struct{ StartChats, CreateGroups, EditProfile, LookUp, Encrypt bool }

func rulesOf(cannot []string) Rules {
	has := func(rule string) bool { return slices.Contains(cannot, rule) }
	return Rules{StartChats: has("start-chats"), CreateGroups: has("create-groups"), EditProfile: has("edit-profile"), LookUp: has("look-up"), Encrypt: has("encrypt")}
}
