package words

import "testing"

// People type the start of any part of a name, without its accents.
func TestNameBegins(t *testing.T) {
	name := NameOf("m.Ruiz5@example.org", "Marta Núñez-Öz 山田太郎")
	for query, want := range map[string]bool{"MAR": true, "nun mar": true, "oz": true, "ruiz5@": true, "m.r": true, "太郎": true, "arta": false, "5": false, "marta x": false} {
		if name.Begins(Of(query)) != want {
			t.Errorf("%q: want %v", query, want)
		}
	}
}
