package history

// The events of the key directory. Their devices need not be among the Checker's.
type (
	// Uploading is recorded before each attempt to upload one-time prekeys.
	Uploading struct {
		Device Device
		Keys   []string
	}
	// Claimed means that Device was given a one-time prekey of Owner.
	Claimed struct {
		Device, Owner Device
		Key           string
	}
)

func (e Uploading) device() Device { return e.Device }
func (e Claimed) device() Device   { return e.Device }

type prekey struct {
	owner Device
	key   string
}

func (j *Checker) uploading(e Uploading) {
	for _, key := range e.Keys {
		if _, repeated := j.prekeys[prekey{e.Device, key}]; !repeated {
			j.prekeys[prekey{e.Device, key}] = nil
		}
	}
}

func (j *Checker) claimed(e Claimed) {
	j.counts.Ran(PrekeyOnce)
	switch first, uploaded := j.prekeys[prekey{e.Owner, e.Key}]; {
	case !uploaded:
		j.fault("%s got the prekey %q of %s, which never uploaded it", e.Device, e.Key, e.Owner)
	case first != nil:
		j.fault("the prekey %q of %s was handed out twice: to %s, and to %s", e.Key, e.Owner, first.Device, e.Device)
	default:
		j.prekeys[prekey{e.Owner, e.Key}] = &e
	}
}
