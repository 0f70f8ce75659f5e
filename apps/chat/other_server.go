package chat

import (
	"context"
	"os"

	"github.com/rookery-im/rookery/apps/chat/history"
)

// abandonDevice removes a device that the server does not know, if the user agrees. Only a person
// can tell whether the server's data will come back.
func (d *loginFlow) abandonDevice(ctx context.Context, a account, cause error) error {
	kept := &loginError{"this server does not have the data of your login. Try again later; if the data was erased permanently, remove " + a.dir, cause}
	if !d.console.interactive() {
		return kept
	}
	d.say("This server does not have the data of your login. The server's operator may be able to restore the data.")
	agreed, err := d.console.yes(ctx, "Delete this device's keys, history and unsent messages, and log in again?", false)
	if err != nil {
		return err
	}
	if !agreed {
		return kept
	}
	if err := history.Remove(a.history()); err != nil { // the name may have another owner there
		return err
	}
	return os.Remove(a.store())
}
