package client

import (
	"errors"
	"net/http"
	"slices"
	"time"
)

// deviceCheckPause separates two requests for the list of devices. It also gives a device that has
// just been linked the time to connect.
const deviceCheckPause = time.Second

// requireBacklog refuses to run on a new device that does not get the messages which wait for an earlier one.
func (b *bot) requireBacklog() error {
	c, own := b.client, b.client.Status().Self.Device
	if !c.noBacklog || own == 1 {
		return nil
	}
	devices, err := c.Devices(b.accepting)
	for isTransient(err) && !b.ending() {
		b.pause(probeInterval)
		devices, err = c.Devices(b.accepting)
	}
	if !slices.ContainsFunc(devices, func(d DeviceInfo) bool { return d.Device < own }) {
		return err
	}

	refusal := &Error{Code: ErrFailedPrecondition, Message: "the bot would skip the messages that wait for its user's earlier devices; open the client with the option backlog"}
	if len(c.Unsent()) == 0 {
		err = b.logOut(own) // or the next start would run with this device
	}
	return wrap("run", errors.Join(refusal, err))
}

// logOut unlinks the bot's device, and waits until the client has noted that in its store.
func (b *bot) logOut(own uint32) error {
	err := b.client.Unlink(b.accepting, own)
	for err == nil && !b.ending() {
		b.pause(botBackoff)
	}
	return err
}

// checkDevicesAfter asks for a check after an event that may come from another copy of the bot.
func (b *bot) checkDevicesAfter(event Event) {
	switch e := event.(type) {
	case *DevicesChanged, *StateChanged:
		b.requestDeviceCheck()
	case *Message:
		isFromBackend := e.From.Device == 0
		if e.From.User == b.client.Status().Self.User && !isFromBackend {
			b.requestDeviceCheck()
		}
	}
}

func (b *bot) requestDeviceCheck() {
	select {
	case b.deviceChecks <- struct{}{}:
	default:
	}
}

// watchDevices warns once of each other device that is connected.
func (b *bot) watchDevices() {
	c, warned := b.client, map[uint32]bool{}
	for !b.ending() {
		if c.Status().State != StateOnline {
			b.pause(botBackoff)
			continue
		}
		others, _ := b.otherDevices() // after an error, the next event repeats the check
		for device, isConnected := range others {
			if isConnected && !warned[device] {
				warned[device] = true
				c.log().Warn("another device of the bot's user is connected; if that is another copy of the bot, both handle every message, so stop one", "device", device)
			}
		}

		select {
		case <-b.deviceChecks:
			b.pause(deviceCheckPause)
		case <-b.accepting.Done():
		}
	}
}

// otherDevices says for each other device of the user whether it is connected. The server gives all
// connected devices, and so this one, the present time as lastSeen.
func (b *bot) otherDevices() (map[uint32]bool, error) {
	type device struct {
		Device   uint32    `json:"device"`
		LastSeen time.Time `json:"lastSeen"`
		Current  bool      `json:"current"`
	}
	var list struct {
		Devices []device `json:"devices"`
	}
	err := b.client.call(b.accepting, "devices", http.MethodGet, "/v1/devices", nil, &list)
	own := slices.IndexFunc(list.Devices, func(d device) bool { return d.Current })
	if err != nil || own < 0 {
		return nil, err
	}
	now, others := list.Devices[own].LastSeen, map[uint32]bool{}
	for _, d := range slices.Delete(list.Devices, own, own+1) {
		others[d.Device] = !now.IsZero() && !d.LastSeen.Before(now)
	}
	return others, nil
}
