package limits

import "time"

// Limits of push targets, and of the requests to push services.
const (
	PushEndpoint   = 2048                // bytes of a Web Push endpoint
	PushAPNsToken  = 200                 // hexadecimal digits
	PushFCMToken   = 4096                // bytes
	PushTimeout    = 10 * time.Second    // for one attempt
	PushAnswer     = 16 << 10            // bytes that are read of an answer's header, and of its body
	PushRetryAfter = time.Hour           // the longest Retry-After that is obeyed in full
	PushUnresolved = 3 * 24 * time.Hour  // after which a target whose host does not exist is dropped
	PushTokenUsers = 32                  // accounts that share one token; a further one replaces the oldest
	PushTimeToLive = 28 * 24 * time.Hour // the longest that FCM keeps a notification
)
