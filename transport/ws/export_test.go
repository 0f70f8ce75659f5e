package ws

// WireCase is an Autobahn case for the external tests, which may import package conns.
type WireCase struct {
	Name string
	Send []byte
	Want []string
}

func WireCases() (all []WireCase) {
	for _, c := range autobahnCases() {
		all = append(all, WireCase{c.cases, wire(c.send...), c.want})
	}
	return all
}

func Brief(b []byte) string { return brief(b) }
