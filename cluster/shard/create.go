package shard

import "errors"

// Create does for a running Set without groups what Config.InitialGroups does for a
// new one. It waits for the disk.
func (s *Set) Create(groups []uint32) error {
	if len(s.config.Log.Groups()) > 0 {
		return errors.New("shard: cannot create groups in a log that has some")
	}
	s.config.InitialGroups = groups
	if err := s.openGroups(); err != nil {
		return err
	}
	return s.campaignSingletons()
}

// openGroups creates the initial groups, and opens all that the log has.
func (s *Set) openGroups() error {
	if err := bootstrap(&s.config); err != nil {
		return err
	}
	for _, id := range s.config.Log.Groups() {
		g, err := open(s, id)
		if err != nil {
			return err
		}
		if g != nil {
			s.add(g)
		}
	}
	return nil
}
