package files

import "os"

// writeBackStep is how much of one file is on its way to the disk at a time.
const writeBackStep = 512 << 10

// writeBackInSteps passes a file to the disk in small steps. Call it whenever the file has grown from
// one size to another. Otherwise its sync would queue all of it at once, and the syncs of the Raft
// log would wait behind that. It makes nothing durable. After an error the caller must give up
// the unsynced bytes, because a sync would not report that error again.
func writeBackInSteps(f *os.File, from, to int64) error {
	if from/writeBackStep == to/writeBackStep {
		return nil
	}
	return writeBack(f, to-to%writeBackStep)
}
