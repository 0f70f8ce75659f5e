package actor

import (
	"strings"
	"testing"
)

func loadNothing(string, Rows, []Attachment) (Core, error) { return nil, nil }

// Users have the empty prefix, so the order of the table must not decide.
func TestLongestPrefixWins(t *testing.T) {
	kinds := Kinds{{Name: "channel", Prefix: "g_c"}, {Name: "user"}, {Name: "group", Prefix: "g_"}}
	for id, want := range map[string]string{"alice": "user", "g": "user", "g_1": "group", "g_c1": "channel"} {
		if got := kinds.Of(id).Name; got != want {
			t.Errorf("%s is a %s, want %s", id, got, want)
		}
	}
	if k := kinds[2:].Of("alice"); k != nil {
		t.Errorf("alice is a %s", k.Name)
	}
}

func TestValidateNamesEveryFault(t *testing.T) {
	if err := (Kinds{{Name: "a", Load: loadNothing}}).Validate(); err != nil {
		t.Error(err)
	}
	if (Kinds{}).Validate() == nil {
		t.Error("an empty table is accepted")
	}
	err := Kinds{{Name: "a", Load: loadNothing}, {Name: "b"}}.Validate()
	for _, want := range []string{`"a" and "b" have the same prefix`, `"b" has no Load`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v lacks %q", err, want)
		}
	}
}
