package limits

import "time"

// The key directory.
const (
	KeyBytes    = 2 << 10 // an identity, certificate, prekey or signature
	KeyName     = 64      // bytes of a suite, and of a prekey's kind and id
	Prekeys     = 256     // of one device
	PrekeyKinds = 8       // of one device
	PrekeysLow  = 20      // a device is told when a claim leaves fewer one-time keys of a kind
	UsedPrekeys = 1024    // keys of one device that are remembered as handed out

	// One user gets one-time keys of a device in PrekeyClaims claims per PrekeyWindow, and all
	// users together in PrekeyClaimsAll.
	PrekeyClaims    = 10
	PrekeyClaimsAll = 512
	PrekeyWindow    = time.Hour

	KeyLookups = 100 // users or devices in one request
)
