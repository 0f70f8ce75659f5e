package fault

// Reasons narrow a code. Each line of a comment is a row of docs/reference/errors.md, in the form
// "code: What it means. What a client does."
const (
	// invalid_argument: The server is older than the client, and does not recognise a field. Omit the field that the error message identifies.
	ReasonUnknownField = "unknown_field"

	// unauthenticated: The token has expired. Get a new token.
	ReasonTokenExpired = "token_expired"
	// unauthenticated: The token's device is not linked to the account. Log in again to get a new token.
	ReasonDeviceUnlinked = "device_unlinked"
	// unauthenticated: The server unlinked the device for inactivity, or was restored from a backup that does not include the device. Log in again to get a new token.
	ReasonDeviceLost = "device_lost"
	// unauthenticated: The device was linked on a different server, or this server was started without its data. Check the URL, or get a new token.
	ReasonOtherServer = "other_server"
	// unauthenticated: The token is valid, but does not identify a device. Get a token for a device.
	ReasonNoDevice = "no_device"
	// unauthenticated: The credentials are valid, but the account is banned. Get a new token after the ban ends.
	ReasonBanned = "banned"

	// permission_denied: Registration is closed on this server. Do not retry.
	ReasonClosed = "registration_closed"
	// permission_denied: Registration requires a valid invitation. Retry only with a valid invitation.
	ReasonInvite = "invite_required"
	// permission_denied: The registration webhook refused the registration. Do not retry.
	ReasonRefused = "registration_refused"
	// permission_denied: An external identity provider manages the accounts. Do not retry.
	ReasonOutsideIssuer = "outside_issuer"
	// permission_denied: The token is valid, but the password or proof in the request body is wrong. Do not retry.
	ReasonWrongPassword = "wrong_password"
	// permission_denied: The before-send hook refused the message (docs/developers/before-send.md). Display the error's `message` field, which contains the hook's reason. The refusal does not block subsequent sends.
	ReasonSendRefused = "refused"
	// permission_denied: The user's `privacy.groups` setting does not allow you to add them to a group. Send the user an invite link.
	ReasonPrivacy = "privacy"

	// failed_precondition: An earlier send to this conversation was not accepted (retryable). Resend, in order, every message that has not been acknowledged with `sent`.
	ReasonOutOfOrder = "out_of_order"
	// failed_precondition: The per-device payloads do not match the devices that the message is for (retryable if `keepOrder` is set). Correct `payloads`.
	ReasonDevicesMismatch = "devices_mismatch"
	// failed_precondition: The device encrypts with version 0.2 of the SDK, and that version could send plaintext by mistake. Update the app.
	ReasonAppOutdated = "app_outdated"
	// failed_precondition: The epoch in the send is not the group's current epoch (retryable on a WebSocket). Get the current epoch (docs/reference/groups.md), then resend the outbox with that epoch.
	ReasonMembersChanged = "members_changed"
	// failed_precondition: The account has too many devices. Unlink a device, or log in with `replaceOldest`.
	ReasonDeviceLimit = "too_many_devices"
	// failed_precondition: The group is full. Remove a member.
	ReasonMemberLimit = "too_many_members"
	// failed_precondition: The user is in too many groups. Leave a group.
	ReasonGroupLimit = "too_many_groups"
	// permission_denied: The message was sent to a closed group. Drop the message.
	// failed_precondition: The group is closed. Use the group as read-only: you can still get the group, its members and its history.
	ReasonGroupClosed = "group_closed"
	// failed_precondition: There are too many channel subscriptions. Unsubscribe from a channel.
	ReasonSubscriptionLimit = "too_many_subscriptions"
	// failed_precondition: The device already has a different identity key (docs/reference/prekeys.md). Upload the device's original identity, or link a new device.
	ReasonIdentityChanged = "identity_changed"
	// failed_precondition: The device would have too many prekeys. Upload fewer keys, or fewer kinds of key.
	ReasonPrekeyLimit = "too_many_prekeys"
	// failed_precondition: Another device has updated the vault since you read it. Get the vault, merge your changes, and write it again.
	ReasonVaultChanged = "vault_changed"

	// payload_too_large: The file is larger than the entire daily upload quota. Do not retry the upload.
	// rate_limited: The user's daily upload quota is used up. Upload after midnight UTC, or delete unfinished uploads.
	ReasonMediaQuota = "media_quota"
	// payload_too_large: The total size of the files listed in the vault is too large. List fewer files in the vault.
	ReasonVaultFull = "vault_full"

	// mailbox_full: Your messages have reached the per-sender limit in the recipient's mailbox. Retry later, keeping the messages in order.
	ReasonSenderShare = "sender_share"
	// mailbox_full: Too many copies of your messages are queued for another of your devices. Acknowledge the messages that you have received. Alternatively, connect or unlink the other device.
	ReasonOwnCopies = "own_copies"

	// rate_limited: The user has made too many reports today, or too many reports are open. Retry after midnight UTC.
	ReasonReports = "reports"
	// rate_limited: The user has too many unfinished uploads. Finish or delete an upload.
	ReasonUploadLimit = "too_many_uploads"
	// rate_limited: The user has reached the daily limit on messaging strangers (not retryable; docs/reference/moderation.md). Drop the message, and tell the user to wait `retryAfterMs`.
	ReasonStrangers = "strangers"
	// rate_limited: The user has looked up too many ids today (docs/reference/contacts.md). Look up fewer new ids, or wait until midnight UTC.
	ReasonLookupLimit = "too_many_lookups"

	// unavailable: The request had no effect, because its shard is changing leader. Retry with backoff.
	ReasonLeaderChanged = "shard_moved"
	// unavailable: The before-send hook failed to return a decision. Resend the outbox with backoff.
	ReasonUnchecked = "unchecked"
	// unavailable: The cluster is overloaded, and cannot accept this send now. Stay connected, and resend the outbox after `retryAfterMs`.
	ReasonOverloaded = "overloaded"
	// unavailable: One user or group is out of service after a server error. Retry after `retryAfterMs`. Meanwhile, continue with other conversations.
	ReasonQuarantined = "quarantined"
	// unavailable: The server's disks are nearly full. Retry later, and resend the outbox after `retryAfterMs`. Uploads are refused first; deliveries and downloads continue.
	ReasonDiskFull = "disk_full"
	// unavailable: Every copy of a file is missing or damaged. Retrying does not help. Ask the sender to send the file again.
	ReasonFileLost = "file_lost"
	// unavailable: A REST request may or may not have succeeded. If the request sent a message, resend it with the same id. Retry a request to remove a device.
	ReasonOutcomeUnknown = "outcome_unknown"
)
