// Code generated from sdk/schema/schema.yaml by make sdk-generate. DO NOT EDIT.

package im.rookery

import java.time.Instant
import kotlin.time.Duration

/** The calls of a [Client]. Each can be cancelled, and fails with a [RookeryException]. */
public sealed class Calls {
    internal abstract val session: Session

    /**
     * Returns the state of the connection.
     */
    public suspend fun status(): Status =
        session.call("status", Fields()) { v -> asStatus(v) }

    /**
     * Returns the time by the server's clock, once the client has been online.
     */
    public suspend fun serverTime(): Instant? =
        session.call("serverTime", Fields()) { v -> v?.let { asTime(it) } }

    /**
     * Tells the client that the network has changed or the machine has woken up.
     */
    public suspend fun wake(): Unit =
        session.call("wake", Fields()) {}

    /**
     * Stores a message, and waits until the server has it on disk. If the wait is cancelled, the message is still sent, and its result arrives as a Settled event.
     * @param to A user's or a group's id.
     * @param replyTo The id of another message.
     * @param id A UUID. The server accepts each id once.
     * @param ttl How long the message may wait for a device.
     * @param mentions The users to notify even if they have muted the group.
     * @param media The ids of further files that must live as long as the message.
     * @param payloads A payload for each device, for raw content without one.
     * @param after The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
     * @param lifetime The conversation's last timer, which an encrypted message repeats for devices that have missed it.
     */
    public suspend fun send(to: String, content: Content, replyTo: String? = null, id: String? = null, ttl: Duration? = null, push: Push? = null, mentions: List<String> = emptyList(), media: List<String> = emptyList(), payloads: List<DevicePayload> = emptyList(), after: String? = null, lifetime: TimerChange? = null): Sent =
        session.call("send", Fields().with("to", to).with("content", content).with("replyTo", replyTo).with("id", id).with("ttl", ttl).with("push", push).unlessEmpty("mentions", mentions).unlessEmpty("media", media).unlessEmpty("payloads", payloads).with("after", after).with("lifetime", lifetime)) { v -> asSent(v) }

    /**
     * Stores a message, and waits until the server has it on disk. If the wait is cancelled, the message is still sent, and its result arrives as a Settled event.
     * @param to A user's or a group's id.
     * @param replyTo The id of another message.
     * @param id A UUID. The server accepts each id once.
     * @param ttl How long the message may wait for a device.
     * @param mentions The users to notify even if they have muted the group.
     * @param media The ids of further files that must live as long as the message.
     * @param payloads A payload for each device, for raw content without one.
     * @param after The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
     * @param lifetime The conversation's last timer, which an encrypted message repeats for devices that have missed it.
     */
    public suspend fun send(to: String, content: String, replyTo: String? = null, id: String? = null, ttl: Duration? = null, push: Push? = null, mentions: List<String> = emptyList(), media: List<String> = emptyList(), payloads: List<DevicePayload> = emptyList(), after: String? = null, lifetime: TimerChange? = null): Sent =
        session.call("send", Fields().with("to", to).with("content", content).with("replyTo", replyTo).with("id", id).with("ttl", ttl).with("push", push).unlessEmpty("mentions", mentions).unlessEmpty("media", media).unlessEmpty("payloads", payloads).with("after", after).with("lifetime", lifetime)) { v -> asSent(v) }

    /**
     * Stores a message and returns its id. Its result arrives as a Settled event.
     * @param to A user's or a group's id.
     * @param replyTo The id of another message.
     * @param id A UUID. The server accepts each id once.
     * @param ttl How long the message may wait for a device.
     * @param mentions The users to notify even if they have muted the group.
     * @param media The ids of further files that must live as long as the message.
     * @param payloads A payload for each device, for raw content without one.
     * @param after The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
     * @param lifetime The conversation's last timer, which an encrypted message repeats for devices that have missed it.
     */
    public suspend fun queue(to: String, content: Content, replyTo: String? = null, id: String? = null, ttl: Duration? = null, push: Push? = null, mentions: List<String> = emptyList(), media: List<String> = emptyList(), payloads: List<DevicePayload> = emptyList(), after: String? = null, lifetime: TimerChange? = null): String =
        session.call("queue", Fields().with("to", to).with("content", content).with("replyTo", replyTo).with("id", id).with("ttl", ttl).with("push", push).unlessEmpty("mentions", mentions).unlessEmpty("media", media).unlessEmpty("payloads", payloads).with("after", after).with("lifetime", lifetime)) { v -> asString(v) }

    /**
     * Stores a message and returns its id. Its result arrives as a Settled event.
     * @param to A user's or a group's id.
     * @param replyTo The id of another message.
     * @param id A UUID. The server accepts each id once.
     * @param ttl How long the message may wait for a device.
     * @param mentions The users to notify even if they have muted the group.
     * @param media The ids of further files that must live as long as the message.
     * @param payloads A payload for each device, for raw content without one.
     * @param after The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
     * @param lifetime The conversation's last timer, which an encrypted message repeats for devices that have missed it.
     */
    public suspend fun queue(to: String, content: String, replyTo: String? = null, id: String? = null, ttl: Duration? = null, push: Push? = null, mentions: List<String> = emptyList(), media: List<String> = emptyList(), payloads: List<DevicePayload> = emptyList(), after: String? = null, lifetime: TimerChange? = null): String =
        session.call("queue", Fields().with("to", to).with("content", content).with("replyTo", replyTo).with("id", id).with("ttl", ttl).with("push", push).unlessEmpty("mentions", mentions).unlessEmpty("media", media).unlessEmpty("payloads", payloads).with("after", after).with("lifetime", lifetime)) { v -> asString(v) }

    /**
     * Returns the messages that have no result yet.
     */
    public suspend fun unsent(): List<Unsent> =
        session.call("unsent", Fields()) { v -> asList(v) { e -> asUnsent(e) } }

    /**
     * Returns the content to send for a forward, and renews its file. It does not mark it as forwarded.
     */
    public suspend fun forward(content: Content): Content =
        session.call("forward", Fields().with("content", content)) { v -> asContent(v) }

    /**
     * Marks a conversation as read up to an order.
     */
    public suspend fun read(conversation: String, order: Long): Unit =
        session.call("read", Fields().with("conversation", conversation).with("order", order)) {}

    /**
     * Takes deleted messages out of the unread count.
     */
    public suspend fun dismiss(conversation: String, orders: List<Long>): Unit =
        session.call("dismiss", Fields().with("conversation", conversation).with("orders", orders)) {}

    /**
     * Says that the user has started or stopped typing.
     */
    public suspend fun typing(conversation: String, active: Boolean): Unit =
        session.call("typing", Fields().with("conversation", conversation).with("active", active)) {}

    /**
     * Shows the whole text so far of the message that will have this UUID. An encrypted conversation shows only typing.
     */
    public suspend fun stream(conversation: String, id: String, text: String): Unit =
        session.call("stream", Fields().with("conversation", conversation).with("id", id).with("text", text)) {}

    /**
     * Sends bytes to a user's connected devices at most once.
     */
    public suspend fun signal(to: String, payload: ByteArray): Unit =
        session.call("signal", Fields().with("to", to).with("payload", payload)) {}

    /**
     * Sends a signal that also wakes the user's other devices.
     */
    public suspend fun ring(to: String, payload: ByteArray): Unit =
        session.call("ring", Fields().with("to", to).with("payload", payload)) {}

    /**
     * Replaces the set of users whose presence arrives as events.
     */
    public suspend fun watch(users: List<String>): Unit =
        session.call("watch", Fields().with("users", users)) {}

    /**
     * Returns the user's chats and groups, newest first.
     */
    public suspend fun conversations(): List<ConversationSummary> =
        session.call("conversations", Fields()) { v -> asList(v) { e -> asConversationSummary(e) } }

    /**
     * Returns the user's chats and groups with their names, pictures and data, newest first.
     * @param unread Leaves out those without unread messages.
     * @param limit Returns only so many. The total still covers all.
     */
    public suspend fun inbox(unread: Boolean = false, limit: Long? = null): Inbox =
        session.call("inbox", Fields().unlessEmpty("unread", unread).with("limit", limit)) { v -> asInbox(v) }

    /**
     * Stops a conversation's notifications.
     */
    public suspend fun mute(conversation: String, until: Instant? = null): Unit =
        session.call("mute", Fields().with("conversation", conversation).with("until", until)) {}

    /**
     * Ends a mute.
     */
    public suspend fun unmute(conversation: String): Unit =
        session.call("unmute", Fields().with("conversation", conversation)) {}

    /**
     * Returns the changes of a conversation's disappearing timer.
     */
    public suspend fun timers(conversation: String): Timers =
        session.call("timers", Fields().with("conversation", conversation)) { v -> asTimers(v) }

    /**
     * Returns a page of a conversation, oldest first. Without a cursor or a message's id, it is the newest page.
     */
    public suspend fun history(conversation: String, before: String? = null, after: String? = null, around: String? = null, limit: Long? = null): MessagePage =
        session.call("history", Fields().with("conversation", conversation).with("before", before).with("after", after).with("around", around).with("limit", limit)) { v -> asMessagePage(v) }

    /**
     * Returns the unencrypted messages with all of the words, newest first. Repeat it while the page has a cursor.
     */
    public suspend fun search(text: String, conversation: String? = null, before: String? = null, limit: Long? = null): MessagePage =
        session.call("search", Fields().with("text", text).with("conversation", conversation).with("before", before).with("limit", limit)) { v -> asMessagePage(v) }

    /**
     * Deletes the user's own history of a conversation from the server.
     */
    public suspend fun clearHistory(conversation: String): Unit =
        session.call("clearHistory", Fields().with("conversation", conversation)) {}

    /**
     * Removes a message for everyone.
     */
    public suspend fun removeMessage(conversation: String, id: String): Unit =
        session.call("removeMessage", Fields().with("conversation", conversation).with("id", id)) {}

    /**
     * Writes a new zip file of all that the server holds about the user.
     */
    public suspend fun exportAccount(path: String): Unit =
        session.call("exportAccount", Fields().with("path", path)) {}

    /**
     * Encrypts and uploads a file, and returns the content to send. An image is reduced, and loses its metadata.
     * @param data The file's bytes, in place of a path. At most 32 MiB.
     * @param kind By default, the file's content decides. A document is sent as it is.
     * @param thumbnail A JPEG file of at most 16 KiB.
     * @param plain Does not encrypt, as profile pictures and group icons need.
     * @param onProgress Gets the bytes so far, in the caller's coroutine.
     */
    public suspend fun upload(path: String? = null, data: ByteArray? = null, kind: Kind? = null, name: String? = null, contentType: String? = null, caption: String? = null, width: Long? = null, height: Long? = null, duration: Duration? = null, thumbnail: ByteArray? = null, plain: Boolean = false, onProgress: ProgressListener? = null): MediaContent =
        session.call("upload", Fields().with("path", path).with("data", data).with("kind", kind).with("name", name).with("contentType", contentType).with("caption", caption).with("width", width).with("height", height).with("duration", duration).with("thumbnail", thumbnail).unlessEmpty("plain", plain), onProgress) { v -> asMediaContent(v) }

    /**
     * Downloads a file into a directory and returns its path.
     * @param onProgress Gets the bytes so far, in the caller's coroutine.
     */
    public suspend fun saveMedia(media: Media, directory: String, onProgress: ProgressListener? = null): String =
        session.call("saveMedia", Fields().with("media", media).with("directory", directory), onProgress) { v -> asString(v) }

    /**
     * Downloads a file to a new path.
     * @param onProgress Gets the bytes so far, in the caller's coroutine.
     */
    public suspend fun saveMediaAs(media: Media, path: String, onProgress: ProgressListener? = null): Unit =
        session.call("saveMediaAs", Fields().with("media", media).with("path", path), onProgress) {}

    /**
     * Returns a file of at most 32 MiB.
     * @param onProgress Gets the bytes so far, in the caller's coroutine.
     */
    public suspend fun readMedia(media: Media, onProgress: ProgressListener? = null): ByteArray =
        session.call("readMedia", Fields().with("media", media), onProgress) { v -> asBytes(v) }

    /**
     * Returns a plain upload, such as a profile picture. The limit is at most 32 MiB.
     * @param onProgress Gets the bytes so far, in the caller's coroutine.
     */
    public suspend fun downloadMedia(id: String, limit: Long? = null, onProgress: ProgressListener? = null): ByteArray =
        session.call("downloadMedia", Fields().with("id", id).with("limit", limit), onProgress) { v -> asBytes(v) }

    /**
     * Returns a URL for a file. An encrypted file is served encrypted.
     */
    public suspend fun mediaLink(id: String): MediaLink =
        session.call("mediaLink", Fields().with("id", id)) { v -> asMediaLink(v) }

    /**
     * Restarts a file's time to live and returns its end.
     */
    public suspend fun renewMedia(id: String): Instant =
        session.call("renewMedia", Fields().with("id", id)) { v -> asTime(v) }

    /**
     * Ends one of the user's uploads.
     */
    public suspend fun deleteMedia(id: String): Unit =
        session.call("deleteMedia", Fields().with("id", id)) {}

    /**
     * Creates a group or a channel that this user owns.
     */
    public suspend fun createGroup(name: String, members: List<String> = emptyList(), description: String? = null, icon: String? = null, whoMaySend: Permission? = null, whoMayAdd: Permission? = null, channel: Boolean = false, encrypted: Boolean = false, pastVisible: Boolean = false, data: JsonObject? = null, idempotencyKey: String? = null): CreatedGroup =
        session.call("createGroup", Fields().with("name", name).unlessEmpty("members", members).with("description", description).with("icon", icon).with("whoMaySend", whoMaySend).with("whoMayAdd", whoMayAdd).unlessEmpty("channel", channel).unlessEmpty("encrypted", encrypted).unlessEmpty("pastVisible", pastVisible).with("data", data).with("idempotencyKey", idempotencyKey)) { v -> asCreatedGroup(v) }

    /**
     * Changes the given settings of a group.
     */
    public suspend fun updateGroup(group: String, name: String? = null, description: String? = null, icon: String? = null, whoMaySend: Permission? = null, whoMayAdd: Permission? = null, encrypted: Boolean? = null, pastVisible: Boolean? = null, data: JsonObject? = null): Group =
        session.call("updateGroup", Fields().with("group", group).with("name", name).with("description", description).with("icon", icon).with("whoMaySend", whoMaySend).with("whoMayAdd", whoMayAdd).with("encrypted", encrypted).with("pastVisible", pastVisible).with("data", data)) { v -> asGroup(v) }

    /**
     * Returns a group.
     */
    public suspend fun group(group: String): Group =
        session.call("group", Fields().with("group", group)) { v -> asGroup(v) }

    /**
     * Returns the user's groups.
     */
    public suspend fun groups(): List<Group> =
        session.call("groups", Fields()) { v -> asList(v) { e -> asGroup(e) } }

    /**
     * Deletes a group for all members.
     */
    public suspend fun deleteGroup(group: String): Unit =
        session.call("deleteGroup", Fields().with("group", group)) {}

    /**
     * Joins a group by invitation.
     */
    public suspend fun joinGroup(group: String, code: String): Unit =
        session.call("joinGroup", Fields().with("group", group).with("code", code)) {}

    /**
     * Leaves a group.
     */
    public suspend fun leaveGroup(group: String): Unit =
        session.call("leaveGroup", Fields().with("group", group)) {}

    /**
     * Returns a group's members.
     */
    public suspend fun members(group: String): List<Member> =
        session.call("members", Fields().with("group", group)) { v -> asList(v) { e -> asMember(e) } }

    /**
     * Adds a user to a group.
     */
    public suspend fun addMember(group: String, user: String): Unit =
        session.call("addMember", Fields().with("group", group).with("user", user)) {}

    /**
     * Adds up to 256 users to a group with one event, and returns those who were refused.
     */
    public suspend fun addMembers(group: String, users: List<String>): List<NotAdded> =
        session.call("addMembers", Fields().with("group", group).with("users", users)) { v -> asList(v) { e -> asNotAdded(e) } }

    /**
     * Removes a member.
     */
    public suspend fun removeMember(group: String, user: String): Unit =
        session.call("removeMember", Fields().with("group", group).with("user", user)) {}

    /**
     * Changes a member's role.
     */
    public suspend fun setRole(group: String, user: String, role: Role): Unit =
        session.call("setRole", Fields().with("group", group).with("user", user).with("role", role)) {}

    /**
     * Removes a member and keeps them out.
     */
    public suspend fun banMember(group: String, user: String): Unit =
        session.call("banMember", Fields().with("group", group).with("user", user)) {}

    /**
     * Lets a user join a group again.
     */
    public suspend fun liftBan(group: String, user: String): Unit =
        session.call("liftBan", Fields().with("group", group).with("user", user)) {}

    /**
     * Returns the users who are banned from a group.
     */
    public suspend fun bans(group: String): List<String> =
        session.call("bans", Fields().with("group", group)) { v -> asList(v) { e -> asString(e) } }

    /**
     * Makes an invitation to a group.
     */
    public suspend fun createInvite(group: String, ttl: Duration? = null): Invite =
        session.call("createInvite", Fields().with("group", group).with("ttl", ttl)) { v -> asInvite(v) }

    /**
     * Returns a group's invitations.
     */
    public suspend fun invites(group: String): List<OpenInvite> =
        session.call("invites", Fields().with("group", group)) { v -> asList(v) { e -> asOpenInvite(e) } }

    /**
     * Ends an invitation by its code or id.
     */
    public suspend fun revokeInvite(group: String, code: String): Unit =
        session.call("revokeInvite", Fields().with("group", group).with("code", code)) {}

    /**
     * Returns a group's log after an order. It does not decrypt.
     */
    public suspend fun groupHistory(group: String, after: Long = 0, limit: Long? = null): HistoryPage =
        session.call("groupHistory", Fields().with("group", group).unlessEmpty("after", after).with("limit", limit)) { v -> asHistoryPage(v) }

    /**
     * Returns who has received and read one of the user's messages.
     */
    public suspend fun groupReceipts(group: String, order: Long): GroupReceipts =
        session.call("groupReceipts", Fields().with("group", group).with("order", order)) { v -> asGroupReceipts(v) }

    /**
     * Follows a channel's posts after an order. The store keeps the subscription.
     */
    public suspend fun subscribe(channel: String, after: Long = 0): Unit =
        session.call("subscribe", Fields().with("channel", channel).unlessEmpty("after", after)) {}

    /**
     * Stops following a channel.
     */
    public suspend fun unsubscribe(channel: String): Unit =
        session.call("unsubscribe", Fields().with("channel", channel)) {}

    /**
     * Waits until the application has handled the posts that waited.
     */
    public suspend fun drainChannels(): Unit =
        session.call("drainChannels", Fields()) {}

    /**
     * Returns a user's profile.
     */
    public suspend fun profile(user: String): Profile =
        session.call("profile", Fields().with("user", user)) { v -> asProfile(v) }

    /**
     * Changes the given parts of the user's profile. Read receipts are for everyone or nobody, and groups always get them.
     */
    public suspend fun updateProfile(name: String? = null, picture: String? = null, about: String? = null, lastSeenFor: Privacy? = null, whoMayAdd: Privacy? = null, readReceiptsFor: Privacy? = null): Profile =
        session.call("updateProfile", Fields().with("name", name).with("picture", picture).with("about", about).with("lastSeenFor", lastSeenFor).with("whoMayAdd", whoMayAdd).with("readReceiptsFor", readReceiptsFor)) { v -> asProfile(v) }

    /**
     * Returns the user's devices.
     */
    public suspend fun devices(): List<DeviceInfo> =
        session.call("devices", Fields()) { v -> asList(v) { e -> asDeviceInfo(e) } }

    /**
     * Removes one of the user's devices. Removing this one logs out.
     */
    public suspend fun unlink(device: Long): Unit =
        session.call("unlink", Fields().with("device", device)) {}

    /**
     * Sends what is queued, saves the vault, unlinks this device and empties the store. It fails with the reason unsent if something would be lost.
     * @param discard Logs out even if that loses messages.
     */
    public suspend fun logout(discard: Boolean = false): Unit =
        session.call("logout", Fields().unlessEmpty("discard", discard)) {}

    /**
     * Replaces the password.
     */
    public suspend fun changePassword(old: String, replacement: String): Unit =
        session.call("changePassword", Fields().with("old", old).with("replacement", replacement)) {}

    /**
     * Replaces the password and unlinks the other devices.
     */
    public suspend fun changePasswordAndLogoutOthers(old: String, replacement: String): Unit =
        session.call("changePasswordAndLogoutOthers", Fields().with("old", old).with("replacement", replacement)) {}

    /**
     * Deletes the account.
     */
    public suspend fun deleteAccount(password: String): Unit =
        session.call("deleteAccount", Fields().with("password", password)) {}

    /**
     * Deletes an account of an identity provider.
     */
    public suspend fun deleteAccountWithIssuerToken(token: String): Unit =
        session.call("deleteAccountWithIssuerToken", Fields().with("token", token)) {}

    /**
     * Returns the user's contacts.
     */
    public suspend fun contactList(): List<String> =
        session.call("contactList", Fields()) { v -> asList(v) { e -> asString(e) } }

    /**
     * Adds a contact.
     */
    public suspend fun addContact(user: String): Unit =
        session.call("addContact", Fields().with("user", user)) {}

    /**
     * Removes a contact.
     */
    public suspend fun removeContact(user: String): Unit =
        session.call("removeContact", Fields().with("user", user)) {}

    /**
     * Returns those of the ids that are registered.
     */
    public suspend fun lookupUsers(users: List<String>): List<String> =
        session.call("lookupUsers", Fields().with("users", users)) { v -> asList(v) { e -> asString(e) } }

    /**
     * Returns the accounts with these ids in any case.
     */
    public suspend fun lookupUsersAnyCase(users: List<String>): List<String> =
        session.call("lookupUsersAnyCase", Fields().with("users", users)) { v -> asList(v) { e -> asString(e) } }

    /**
     * Finds users by the start of a name. The server needs the setting directory.
     */
    public suspend fun searchUsers(text: String): List<FoundUser> =
        session.call("searchUsers", Fields().with("text", text)) { v -> asList(v) { e -> asFoundUser(e) } }

    /**
     * Hides this user from another and drops that user's messages.
     */
    public suspend fun block(user: String): Unit =
        session.call("block", Fields().with("user", user)) {}

    /**
     * Ends a block.
     */
    public suspend fun unblock(user: String): Unit =
        session.call("unblock", Fields().with("user", user)) {}

    /**
     * Reports a user to the operator and returns the report's id. Up to 20 messages go along in plaintext.
     */
    public suspend fun report(user: String, reason: String, conversation: String? = null, messages: List<ReportedMessage> = emptyList()): String =
        session.call("report", Fields().with("user", user).with("reason", reason).with("conversation", conversation).unlessEmpty("messages", messages)) { v -> asString(v) }

    /**
     * Shows a post to the user's contacts and returns its id.
     */
    public suspend fun postStatus(content: Content, only: List<String>? = null, exclude: List<String>? = null): String =
        session.call("postStatus", Fields().with("content", content).with("only", only).with("exclude", exclude)) { v -> asString(v) }

    /**
     * Shows a post to the user's contacts and returns its id.
     */
    public suspend fun postStatus(content: String, only: List<String>? = null, exclude: List<String>? = null): String =
        session.call("postStatus", Fields().with("content", content).with("only", only).with("exclude", exclude)) { v -> asString(v) }

    /**
     * Returns the status posts that the user may see.
     */
    public suspend fun statusPosts(): List<StatusPost> =
        session.call("statusPosts", Fields()) { v -> asList(v) { e -> asStatusPost(e) } }

    /**
     * Tells a post's author that the user has seen it.
     */
    public suspend fun viewStatus(id: String): Unit =
        session.call("viewStatus", Fields().with("id", id)) {}

    /**
     * Returns who has seen one of the user's posts.
     */
    public suspend fun statusViewers(id: String): List<String> =
        session.call("statusViewers", Fields().with("id", id)) { v -> asList(v) { e -> asString(e) } }

    /**
     * Deletes one of the user's posts.
     */
    public suspend fun deleteStatus(id: String): Unit =
        session.call("deleteStatus", Fields().with("id", id)) {}

    /**
     * Sets where this device gets notifications. Call it at every start, with one target.
     * @param shared Lets other accounts keep this token.
     * @param badges Asks for notifications that only change the badge.
     */
    public suspend fun setPushTarget(webPush: WebPushTarget? = null, apns: ApnsTarget? = null, fcm: FcmTarget? = null, shared: Boolean = false, badges: Boolean = false): Unit =
        session.call("setPushTarget", Fields().with("webPush", webPush).with("apns", apns).with("fcm", fcm).unlessEmpty("shared", shared).unlessEmpty("badges", badges)) {}

    /**
     * Stops this device's notifications.
     */
    public suspend fun deletePushTarget(): Unit =
        session.call("deletePushTarget", Fields()) {}

    /**
     * Returns the server's key for Web Push.
     */
    public suspend fun vapidKey(): String =
        session.call("vapidKey", Fields()) { v -> asString(v) }

    /**
     * Waits until the device has published its keys and returns its state.
     */
    public suspend fun encryptionStatus(): EncryptionStatus =
        session.call("encryptionStatus", Fields()) { v -> asEncryptionStatus(v) }

    /**
     * Says whether a message to a conversation would be encrypted.
     */
    public suspend fun isEncrypted(conversation: String): Boolean =
        session.call("isEncrypted", Fields().with("conversation", conversation)) { v -> asBool(v) }

    /**
     * Says whether another user has an approved device.
     */
    public suspend fun hasReader(user: String): Boolean =
        session.call("hasReader", Fields().with("user", user)) { v -> asBool(v) }

    /**
     * Approves the user's device that shows this code and returns its number.
     */
    public suspend fun approve(code: String): Long =
        session.call("approve", Fields().with("code", code)) { v -> asInt(v) }

    /**
     * Passes up to 16 KiB to an approved device of this user.
     */
    public suspend fun sendHistory(device: Long, pointer: ByteArray): Unit =
        session.call("sendHistory", Fields().with("device", device).with("pointer", pointer)) {}

    /**
     * Returns the safety number with a user.
     */
    public suspend fun safety(user: String): Safety =
        session.call("safety", Fields().with("user", user)) { v -> asSafety(v) }

    /**
     * Marks a safety number as verified or not. Either accepts a change.
     */
    public suspend fun setVerified(user: String, number: String, verified: Boolean): Unit =
        session.call("setVerified", Fields().with("user", user).with("number", number).with("verified", verified)) {}

    /**
     * Sends a message again to a user who has reset the account key. Ask the person first.
     */
    public suspend fun sendAgain(id: String, user: String): Unit =
        session.call("sendAgain", Fields().with("id", id).with("user", user)) {}

    /**
     * Makes a new account key and unlinks the devices of the old one.
     */
    public suspend fun resetAccountKey(): Unit =
        session.call("resetAccountKey", Fields()) {}

    /**
     * Allows plaintext in a conversation or in status posts while the server forbids encryption. Ask the person first.
     */
    public suspend fun allowPlaintext(conversation: String? = null): Unit =
        session.call("allowPlaintext", Fields().with("conversation", conversation)) {}

    /**
     * Returns the contacts that no approved device has added.
     */
    public suspend fun unannouncedContacts(): List<String> =
        session.call("unannouncedContacts", Fields()) { v -> asList(v) { e -> asString(e) } }

    /**
     * Waits until the encryption's own messages are sent.
     */
    public suspend fun flushKeys(): Unit =
        session.call("flushKeys", Fields()) {}

    /**
     * Makes the account's vault or gives it a new key. The client does not keep the key.
     * @param history The application's history file so far.
     * @param overwrite Allows destroying a vault that this device cannot open.
     * @param key A key from newRecoveryKey that the user has saved.
     */
    public suspend fun createRecoveryKey(history: ByteArray? = null, overwrite: Boolean = false, key: String = ""): String =
        session.call("createRecoveryKey", Fields().with("history", history).unlessEmpty("overwrite", overwrite).unlessEmpty("key", key)) { v -> asString(v) }

    /**
     * Returns a key that opens nothing until createRecoveryKey gets it.
     */
    public suspend fun newRecoveryKey(): String =
        session.call("newRecoveryKey", Fields()) { v -> asString(v) }

    /**
     * Adds the messages of a history file that the vault lacks.
     */
    public suspend fun addToVault(history: ByteArray): Unit =
        session.call("addToVault", Fields().with("history", history)) {}

    /**
     * Restores the account key and the history from the vault.
     */
    public suspend fun recover(key: String): Recovered =
        session.call("recover", Fields().with("key", key)) { v -> asRecovered(v) }

    /**
     * Returns the state of the vault.
     */
    public suspend fun vaultStatus(): VaultStatus =
        session.call("vaultStatus", Fields()) { v -> asVaultStatus(v) }

    /**
     * Saves what is pending.
     */
    public suspend fun flushVault(): Unit =
        session.call("flushVault", Fields()) {}

    /**
     * Deletes the vault and ends its recovery key.
     */
    public suspend fun deleteVault(): Unit =
        session.call("deleteVault", Fields()) {}

    /**
     * Removes messages from the vault.
     */
    public suspend fun forgetMessages(conversation: String, ids: List<String>): Unit =
        session.call("forgetMessages", Fields().with("conversation", conversation).with("ids", ids)) {}

    /**
     * Removes a conversation from the vault.
     */
    public suspend fun forgetConversation(conversation: String): Unit =
        session.call("forgetConversation", Fields().with("conversation", conversation)) {}

    /**
     * Makes the vault obey a timer whose message this device never got.
     */
    public suspend fun adoptTimer(conversation: String, timer: TimerChange): Unit =
        session.call("adoptTimer", Fields().with("conversation", conversation).with("timer", timer)) {}
}
