package fault

// Reasons narrow a code. Each line of a comment is a row of docs/reference/errors.md, in the form
// "code: What it means. What a client does."
const (
	// invalid_argument: The server is older than the client, and does not know a field. Leave out the field that the message names.
	ReasonUnknownField = "unknown_field"

	// unauthenticated: The token has expired. Get a new token.
	ReasonTokenExpired = "token_expired"
	// unauthenticated: The token's device is not linked. Log in for a new token.
	ReasonDeviceUnlinked = "device_unlinked"
	// unauthenticated: The server has unlinked the device for lack of use, or was restored from a backup that lacks it. Log in for a new token.
	ReasonDeviceLost = "device_lost"
	// unauthenticated: The device is from another server, or this server has started without its data. Check the URL, or get a new token.
	ReasonOtherServer = "other_server"
	// unauthenticated: The token is valid, but names no device. Get a token for a device.
	ReasonNoDevice = "no_device"
	// unauthenticated: The credentials are right, but the account is banned. Get a new token when the ban has ended.
	ReasonBanned = "banned"

	// permission_denied: The server takes no registrations. Do not repeat the request.
	ReasonClosed = "registration_closed"
	// permission_denied: Registration needs a valid invitation. Do not repeat the request without one.
	ReasonInvite = "invite_required"
	// permission_denied: The registration webhook has refused. Do not repeat the request.
	ReasonRefused = "registration_refused"
	// permission_denied: An external identity provider manages the accounts. Do not repeat the request.
	ReasonOutsideIssuer = "outside_issuer"
	// permission_denied: The token is valid, but the password or proof in the body is not. Do not repeat the request.
	ReasonWrongPassword = "wrong_password"
	// permission_denied: The before-send hook has refused (docs/developers/before-send.md). Show `message`, which is the backend's reason; later sends go on.
	ReasonSendRefused = "refused"
	// permission_denied: The user's `privacy.groups` does not let you add them. Send the user an invite link.
	ReasonPrivacy = "privacy"

	// failed_precondition: An earlier send to this conversation was not accepted (retryable). Resend, in order, every message without a `sent`.
	ReasonOutOfOrder = "out_of_order"
	// failed_precondition: The payloads do not match the devices (retryable with `keepOrder`). Correct `payloads`.
	ReasonDevicesMismatch = "devices_mismatch"
	// failed_precondition: The device encrypts with the SDK of release 0.2, which could send plaintext by mistake. Update the app.
	ReasonAppOutdated = "app_outdated"
	// failed_precondition: The send names another epoch than the group's (retryable on a WebSocket). Get the epoch (docs/reference/groups.md), then resend the outbox with it.
	ReasonMembersChanged = "members_changed"
	// failed_precondition: The account has too many devices. Unlink a device, or log in with `replaceOldest`.
	ReasonDeviceLimit = "too_many_devices"
	// failed_precondition: The group is full. Remove a member.
	ReasonMemberLimit = "too_many_members"
	// failed_precondition: The user is in too many groups. Leave a group.
	ReasonGroupLimit = "too_many_groups"
	// permission_denied: The send is to a closed group. Drop the message.
	// failed_precondition: The group is closed. Only get the group, its members and its history.
	ReasonGroupClosed = "group_closed"
	// failed_precondition: There are too many subscriptions to channels. Unsubscribe from a channel.
	ReasonSubscriptionLimit = "too_many_subscriptions"
	// failed_precondition: The device already has another identity (docs/reference/prekeys.md). Upload its first identity, or link a new device.
	ReasonIdentityChanged = "identity_changed"
	// failed_precondition: The device would have too many prekeys. Upload fewer keys or kinds.
	ReasonPrekeyLimit = "too_many_prekeys"
	// failed_precondition: Another device wrote the vault first. Get the vault, merge, and write it again.
	ReasonVaultChanged = "vault_changed"

	// payload_too_large: The file exceeds a whole day's upload quota. Do not repeat the upload.
	// rate_limited: The user's daily upload quota is used up. Upload after midnight UTC, or delete unfinished uploads.
	ReasonMediaQuota = "media_quota"
	// payload_too_large: The files that a vault lists are too large together. List fewer files in the vault.
	ReasonVaultFull = "vault_full"

	// mailbox_full: Only your share of the recipient's mailbox is full. Retry later, in order.
	ReasonSenderShare = "sender_share"
	// mailbox_full: Too many copies of your messages wait for another device of yours. Ack what you have received, or connect or unlink that device.
	ReasonOwnCopies = "own_copies"

	// rate_limited: The user has made too many reports today, or too many are open. Report after midnight UTC.
	ReasonReports = "reports"
	// rate_limited: The user has too many unfinished uploads. Finish or delete one.
	ReasonUploadLimit = "too_many_uploads"
	// rate_limited: The user has reached the daily limit on strangers (not retryable; docs/reference/moderation.md). Drop the message, and tell the user to wait `retryAfterMs`.
	ReasonStrangers = "strangers"
	// rate_limited: The user has looked up too many ids today (docs/reference/contacts.md). Look up fewer new ids, or wait until midnight UTC.
	ReasonLookupLimit = "too_many_lookups"

	// unavailable: The request changed nothing, because its shard is changing leader. Retry with backoff.
	ReasonLeaderChanged = "shard_moved"
	// unavailable: The before-send hook gave no verdict. Resend the outbox with backoff.
	ReasonUnchecked = "unchecked"
	// unavailable: The cluster has no capacity for this send now. Stay connected, and resend the outbox after `retryAfterMs`.
	ReasonOverloaded = "overloaded"
	// unavailable: One user or group is out of service after a fault of the server. Retry after `retryAfterMs`, and go on with other conversations meanwhile.
	ReasonQuarantined = "quarantined"
	// unavailable: The server's disks are nearly full. Retry later, and resend the outbox after `retryAfterMs`. Uploads are refused first; deliveries and downloads continue.
	ReasonDiskFull = "disk_full"
	// unavailable: Every copy of a file is missing or damaged. Waiting does not help; ask for the file to be sent again.
	ReasonFileLost = "file_lost"
	// unavailable: A REST request may or may not have succeeded. Resend a message with the same id. Repeat a call that removes a device.
	ReasonOutcomeUnknown = "outcome_unknown"
)
