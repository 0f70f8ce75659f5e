package settings

import "slices"

// ignored holds the values of deprecated settings, so that `rookery config` can print them.
type ignored struct{ heapFloor int64 }

// deprecated lists released settings that no longer have an effect.
func deprecated() []Setting {
	return []Setting{{
		Name: "heap-floor", Scope: Machine, Doc: "Ignored. To trade memory for CPU, use Go's GOGC and GOMEMLIMIT variables",
		kind: scalar(func(c *Config) *int64 { return &c.ignored.heapFloor }, within(size[int64](), 1<<20, 1<<40)),
	}}
}

// Ignored returns the deprecated settings that differ from their defaults. A file
// printed by `rookery config` names all settings, so being given is not enough.
func (e *Effective) Ignored() []Setting {
	return slices.DeleteFunc(deprecated(), func(s Setting) bool { return lines(s, &e.Config) == s.Default() })
}
