// Code generated from sdk/schema/schema.yaml by make sdk-generate. DO NOT EDIT.

package im.rookery

import java.time.Instant
import kotlin.time.Duration

/** The type of a payload. */
public enum class Kind(internal val wire: String) {
    TEXT("text"),
    IMAGE("image"),
    VIDEO("video"),
    AUDIO("audio"),
    DOCUMENT("document"),
    LOCATION("location"),
    CONTACT("contact"),
    STATUS("status"),
    ENCRYPTED("encrypted"),
    CONTROL("control"),
    CUSTOM("custom"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** The urgency of a notification. */
public enum class Push(internal val wire: String) {
    NONE("none"),
    NORMAL("normal"),
    URGENT("urgent"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** How far to trust a message. Warn of unverified and downgraded ones, and do not let them change others. An unreadable one has no content. */
public enum class Protection(internal val wire: String) {
    PLAIN("plain"),
    ENCRYPTED("encrypted"),
    UNVERIFIED("unverified"),
    DOWNGRADED("downgraded"),
    UNREADABLE("unreadable"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** The state of the connection. Only stopped is final. */
public enum class ClientState(internal val wire: String) {
    CONNECTING("connecting"),
    ONLINE("online"),
    WAITING("waiting"),
    STOPPED("stopped"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** What a member may do in a group. */
public enum class Role(internal val wire: String) {
    OWNER("owner"),
    ADMIN("admin"),
    MEMBER("member"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** The members who may do something. */
public enum class Permission(internal val wire: String) {
    EVERYONE("everyone"),
    ADMINS("admins"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** The users who may see or do something. */
public enum class Privacy(internal val wire: String) {
    EVERYONE("everyone"),
    CONTACTS("contacts"),
    NOBODY("nobody"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** What has happened to a group. */
public enum class GroupChange(internal val wire: String) {
    CREATED("created"),
    MEMBERS_ADDED("membersAdded"),
    MEMBERS_REMOVED("membersRemoved"),
    ROLES_CHANGED("rolesChanged"),
    UPDATED("updated"),
    DELETED("deleted"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** What has happened to a device's keys. */
public enum class TrustChange(internal val wire: String) {
    SAFETY_NUMBER_CHANGED("safetyNumberChanged"),
    UNAPPROVED_DEVICE("unapprovedDevice"),
    APPROVED("approved"),
    HISTORY_RECEIVED("historyReceived"),
    CERTIFICATE_REPLACED("certificateReplaced"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** How this device knows of a reader. Warn of unannounced ones. */
public enum class ReaderSource(internal val wire: String) {
    LISTED("listed"),
    ANNOUNCED("announced"),
    UNANNOUNCED("unannounced"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** What has happened to the vault. */
public enum class VaultChange(internal val wire: String) {
    CREATED("created"),
    KEY_REPLACED("keyReplaced"),
    DELETED("deleted"),

    /** A value that is newer than this SDK. */
    UNKNOWN("unknown"),
}

/** Where and as whom to connect. */
public data class Config(
    /** The server, such as https://chat.example.org. */
    val url: String,
    val user: String = "",
    /** Links a device if the store has none, and is checked otherwise. Leave it out to start offline. */
    val password: String = "",
    /** The file that holds the device, its keys and its unsent messages. Without one, or with :memory:, each run is a new device. */
    val store: String = "",
    /** Encrypts end to end wherever the other side has keys. It needs a store. */
    val encrypt: Boolean = false,
    val deviceName: String = "",
    /** The program's name and version, in at most 64 bytes. */
    val clientName: String = "",
    /** At the limit of devices, unlinks the one that was seen least recently. */
    val replaceOldest: Boolean = false,
    /** The invitation that registering may need. */
    val invite: String = "",
    /** A PEM file of the certificate authorities to trust in place of the system's. */
    val caFile: String = "",
    val heartbeat: Duration? = null,
    /** How many messages may wait for a result. The default is 1,024. */
    val queueLimit: Long = 0,
    val ackDelay: Duration? = null,
    val backoff: Duration? = null,
    val maxBackoff: Duration? = null,
    /** Lets a client without encryption write into conversations that others encrypt. The server can read those messages. */
    val allowPlaintext: Boolean = false,
) {
    override fun toString(): String = "Config(url=$url, user=$user, store=$store, encrypt=$encrypt, deviceName=$deviceName, clientName=$clientName, replaceOldest=$replaceOldest, caFile=$caFile, heartbeat=$heartbeat, queueLimit=$queueLimit, ackDelay=$ackDelay, backoff=$backoff, maxBackoff=$maxBackoff, allowPlaintext=$allowPlaintext)"
}

/** An error. */
public data class Failure(
    val code: String,
    val message: String,
    /** Narrows the code. */
    val reason: String = "",
    val retryable: Boolean = false,
    val retryAfter: Duration? = null,
    /** The id of a message that stays queued. Do not send it again. Its result arrives as a Settled event. */
    val queuedId: String? = null,
    /** The devices that a send with payloads has left out. */
    val missing: List<Device> = emptyList(),
    val extra: List<Device> = emptyList(),
)

/** One device of one user. */
public data class Device(
    val user: String,
    val device: Long,
)

/** One of the user's devices. */
public data class DeviceInfo(
    val device: Long,
    val name: String,
    val current: Boolean,
    val linkedAt: Instant? = null,
)

/** The payload for one device. */
public data class DevicePayload(
    val device: Device,
    val payload: ByteArray,
) {
    override fun toString(): String = "DevicePayload(device=$device)"
    override fun equals(other: Any?): Boolean = other is DevicePayload && values().contentDeepEquals(other.values())
    override fun hashCode(): Int = values().contentDeepHashCode()
    private fun values(): Array<Any?> = arrayOf(device, payload)
}

/** The state of a client. */
public data class Status(
    val state: ClientState,
    val me: Device,
    val node: String,
    val unsent: Long,
    val limits: Limits,
    /** Whether the server keeps delivered messages. */
    val history: Boolean,
    val cannot: Rules,
    /** Why there is no connection. */
    val error: Failure? = null,
    val retryAt: Instant? = null,
    /** Grows when the device is unlinked, or another account takes over the store. The application then erases its chats. */
    val erasures: Long = 0,
)

/** What the server allows on a connection. Sizes are bytes. */
public data class Limits(
    val payload: Long,
    val devicePayloads: Long,
    val signal: Long,
    val inFlightPerConversation: Long,
    val inFlight: Long,
    val watched: Long,
)

/** What the server's users cannot do. */
public data class Rules(
    val startChats: Boolean,
    val createGroups: Boolean,
    val editProfile: Boolean,
    val lookUp: Boolean,
    val encrypt: Boolean,
)

/** The server's confirmation that a message is on disk. */
public data class Sent(
    val id: String,
    val to: String,
    /** The position in the conversation, to which receipts refer. */
    val order: Long,
    val time: Instant,
    /** The server's full clock, which sorts a conversation alike on every device. */
    val clock: Long,
    val duplicate: Boolean = false,
    val encrypted: Boolean = false,
    /** What the server's hook has put in the message's place. */
    val rewritten: Content? = null,
    /** The one that was sent, if the message is encrypted. */
    val lifetime: TimerChange? = null,
)

/** A queued message. */
public data class Unsent(
    val id: String,
    val to: String,
    val content: Content,
    val replyTo: String? = null,
    val mentions: List<String> = emptyList(),
)

/** A pointer to an uploaded file. */
public data class Media(
    val id: String,
    val sha256: String,
    /** Decrypts the file. Without it, the file is not encrypted. */
    val key: ByteArray = ByteArray(0),
    val contentType: String = "",
    val size: Long = 0,
    val name: String = "",
    val width: Long = 0,
    val height: Long = 0,
    val durationMs: Long = 0,
    /** A JPEG file. */
    val thumbnail: ByteArray = ByteArray(0),
    val caption: String = "",
) {
    override fun toString(): String = "Media(id=$id, sha256=$sha256, contentType=$contentType, size=$size, name=$name, width=$width, height=$height, durationMs=$durationMs, caption=$caption)"
    override fun equals(other: Any?): Boolean = other is Media && values().contentDeepEquals(other.values())
    override fun hashCode(): Int = values().contentDeepHashCode()
    private fun values(): Array<Any?> = arrayOf(id, sha256, key, contentType, size, name, width, height, durationMs, thumbnail, caption)
}

/** A URL that serves a file without a token. */
public data class MediaLink(
    val url: String,
    val expiresAt: Instant,
) {
    override fun toString(): String = "MediaLink(expiresAt=$expiresAt)"
}

/** A range of orders with both ends. */
public data class OrderRange(
    val first: Long,
    val last: Long,
)

/** One line of the conversation list. */
public data class ConversationSummary(
    val conversation: String,
    val time: Instant,
    val unread: Long,
    val order: Long,
    val muted: Boolean,
    val mutedUntil: Instant? = null,
    val last: Event? = null,
)

/** One line of the conversation list, with the details of its user or group. Those that the user may not see are empty. */
public data class InboxItem(
    val conversation: String,
    val time: Instant,
    val unread: Long,
    val order: Long,
    val muted: Boolean,
    val name: String,
    val picture: String,
    val mutedUntil: Instant? = null,
    val last: Event? = null,
    val data: JsonObject? = null,
    val receipt: ListedReceipt? = null,
)

/** What the last receipt said of the user's own messages. A new device learns their ticks from it. */
public data class ListedReceipt(
    val deliveredUpTo: Long,
    val readUpTo: Long,
    val undelivered: List<OrderRange> = emptyList(),
)

/** The conversation list with details. */
public data class Inbox(
    val conversations: List<InboxItem>,
    /** The unread messages of all conversations, muted ones too. */
    val unreadTotal: Long,
)

/** A part of the server's history, in which encrypted messages are unreadable. Merge it with received messages by sender and id. */
public data class MessagePage(
    val events: List<Event>,
    /** The cursor of older messages, if there may be any. */
    val before: String? = null,
    /** The cursor of newer messages, if there may be any. */
    val after: String? = null,
)

/** A part of a group's log. */
public data class HistoryPage(
    val events: List<Event>,
    val next: Long,
    val end: Boolean,
)

/** A change of a disappearing timer. */
public data class TimerChange(
    val seconds: Long,
    val clock: Long,
)

/** What the server knows of a conversation's disappearing timer. */
public data class Timers(
    val changes: List<TimerChange>,
    /** The clock at which a direct chat became encrypted. The server sees no later change. */
    val encryptedAt: Long? = null,
)

/** A user in a group. */
public data class Member(
    val user: String,
    val role: Role? = null,
)

/** What a group's admins can change. */
public data class GroupSettings(
    val name: String,
    val description: String,
    val icon: String,
    val whoMaySend: Permission,
    val whoMayAdd: Permission,
)

/** A group or a channel. */
public data class Group(
    val id: String,
    val name: String,
    val description: String,
    val icon: String,
    val whoMaySend: Permission,
    val whoMayAdd: Permission,
    val memberCount: Long,
    /** The order of the newest message or change. */
    val order: Long,
    /** This user's role. */
    val role: Role,
    val channel: Boolean,
    val encrypted: Boolean,
    val pastVisible: Boolean,
    val data: JsonObject? = null,
    /** A backend has closed the group, which can now only be read. */
    val closed: Boolean = false,
)

/** A new group. */
public data class CreatedGroup(
    val group: Group,
    val notAdded: List<NotAdded>,
)

/** A user who could not be added. */
public data class NotAdded(
    val user: String,
    val code: String,
    val reason: String,
)

/** The members who have received and read a message. */
public data class GroupReceipts(
    val delivered: List<String>,
    val read: List<String>,
)

/** A new invitation to a group. Pass its token on, which joinGroup takes as the code. */
public data class Invite(
    val code: String,
    val expiresAt: Instant,
    val token: String = "",
) {
    override fun toString(): String = "Invite(expiresAt=$expiresAt)"
}

/** An invitation that still works. */
public data class OpenInvite(
    val id: String,
    val by: String,
    val expiresAt: Instant,
)

/** The visible part of an account. */
public data class Profile(
    val user: String,
    val name: String,
    val picture: String,
    val about: String,
    val online: Boolean,
    val bot: Boolean,
    val lastSeen: Instant? = null,
    val lastSeenFor: Privacy? = null,
    val whoMayAdd: Privacy? = null,
    val data: JsonObject? = null,
    val readReceiptsFor: Privacy? = null,
)

/** An entry of the directory. */
public data class FoundUser(
    val user: String,
    val name: String,
)

/** A copy of a message for a report. */
public data class ReportedMessage(
    val id: String,
    val content: Content,
)

/** A post that lasts 24 hours. */
public data class StatusPost(
    val id: String,
    val user: String,
    val content: Content,
    val time: Instant,
    val expiresAt: Instant,
    val protection: Protection,
)

/** A subscription's keys in base64url. */
public data class WebPushKeys(
    val p256dh: String,
    val auth: String,
) {
    override fun toString(): String = "WebPushKeys(p256dh=$p256dh)"
}

/** A Web Push or UnifiedPush subscription. */
public data class WebPushTarget(
    val endpoint: String,
    val keys: WebPushKeys,
) {
    override fun toString(): String = "WebPushTarget(keys=$keys)"
}

/** An app on an Apple device. The token is hexadecimal. */
public data class ApnsTarget(
    val token: String,
    val sandbox: Boolean = false,
) {
    override fun toString(): String = "ApnsTarget(sandbox=$sandbox)"
}

/** An app's registration with Firebase Cloud Messaging. */
public data class FcmTarget(
    val token: String,
) {
    override fun toString(): String = "FcmTarget()"
}

/** The state of this device's encryption. */
public data class EncryptionStatus(
    val approved: Boolean,
    val waiting: List<WaitingDevice>,
    /** The code to show while this device is not approved. */
    val code: String? = null,
    val problem: String? = null,
)

/** A device that awaits approval. */
public data class WaitingDevice(
    val device: Long,
    val code: String,
)

/** What this device knows of another user's keys. */
public data class Safety(
    val number: String,
    val verified: Boolean,
    /** A verified number has changed, and sends are refused until the user accepts that. */
    val changed: Boolean,
    /** The devices that cannot read. */
    val excluded: List<Long>,
)

/** What a recovery key has brought back. */
public data class Recovered(
    val history: ByteArray,
    val messages: Long,
    val lost: Long,
    val approved: Boolean,
) {
    override fun toString(): String = "Recovered(messages=$messages, lost=$lost, approved=$approved)"
    override fun equals(other: Any?): Boolean = other is Recovered && values().contentDeepEquals(other.values())
    override fun hashCode(): Int = values().contentDeepHashCode()
    private fun values(): Array<Any?> = arrayOf(history, messages, lost, approved)
}

/** The state of the account's vault. */
public data class VaultStatus(
    val exists: Boolean,
    val active: Boolean,
    val pending: Long,
    val messages: Long,
    val size: Long,
    val limit: Long,
    val dropped: Long,
    val offline: Boolean,
    val savedAt: Instant? = null,
    val problem: String? = null,
)

/** What a message holds. A reaction, an edit or a deletion applies to the message that it replies to. */
public sealed class Content

/** A variant of [Content] that is newer than this SDK. */
public data class UnknownContent(val type: String, val fields: JsonObject) : Content() {
    override fun toString(): String = "UnknownContent(type=$type)"
}

/** A text. */
public data class TextContent(
    val text: String,
) : Content()

/** An uploaded file. */
public data class MediaContent(
    val kind: Kind,
    val media: Media,
    val forwarded: Boolean = false,
) : Content()

/** A place in degrees. */
public data class LocationContent(
    val latitude: Double,
    val longitude: Double,
    val accuracyMeters: Long = 0,
    val name: String = "",
    val address: String = "",
    val forwarded: Boolean = false,
) : Content()

/** A contact card. */
public data class ContactContent(
    val name: String = "",
    val user: String = "",
    val phones: List<String> = emptyList(),
    val emails: List<String> = emptyList(),
    val forwarded: Boolean = false,
) : Content()

/** The sender's reaction. An empty emoji removes it. */
public data class ReactionContent(
    val emoji: String,
) : Content()

/** A new text or caption. With a custom type, it replaces all of a custom message. Apply it only to a message of the same user and conversation. */
public data class EditContent(
    val text: String,
    val customType: String = "",
    val data: JsonObject? = null,
) : Content()

/** A deletion. Apply it only to a message of the same user and conversation, unless it is encrypted and names who removed it. */
public data object DeleteContent : Content()

/** How long devices keep later messages. Zero turns the timer off. */
public data class TimerContent(
    val seconds: Long,
) : Content()

/** An application's own message. Other clients show the text. Numbers in its data are doubles. */
public data class CustomContent(
    val customType: String,
    val data: JsonObject? = null,
    val text: String = "",
    val forwarded: Boolean = false,
) : Content()

/** A payload as it is: unreadable, malformed, or of a newer format. */
public data class RawContent(
    val kind: Kind,
    val payload: ByteArray = ByteArray(0),
) : Content() {
    override fun toString(): String = "RawContent(kind=$kind)"
    override fun equals(other: Any?): Boolean = other is RawContent && values().contentDeepEquals(other.values())
    override fun hashCode(): Int = values().contentDeepHashCode()
    private fun values(): Array<Any?> = arrayOf(kind, payload)
}

/** Something that has happened. The list may grow. */
public sealed class Event

/** A variant of [Event] that is newer than this SDK. */
public data class UnknownEvent(val type: String, val fields: JsonObject) : Event() {
    override fun toString(): String = "UnknownEvent(type=$type)"
}

/** A message for this user, or from another of this user's devices. */
public data class Message(
    val id: String,
    val sender: Device,
    /** The user or group to which a reply goes. */
    val conversation: String,
    val content: Content,
    val seq: Long,
    val order: Long,
    val time: Instant,
    /** The server's full clock, which sorts a conversation alike on every device. */
    val clock: Long,
    val protection: Protection,
    /** The text, if the content is one. */
    val text: String? = null,
    val replyTo: String? = null,
    /** This message has arrived as unreadable before. */
    val replaces: Boolean = false,
    val mentions: List<String> = emptyList(),
    /** In a deletion, the user who removed the target, or * for the backend. */
    val removedBy: String? = null,
    /** The disappearing timer under which the message was written. */
    val lifetime: TimerChange? = null,
) : Event()

/** A message in a subscribed channel. */
public data class Post(
    val id: String,
    val sender: Device,
    val group: String,
    val content: Content,
    val order: Long,
    val time: Instant,
    val text: String? = null,
    val replyTo: String? = null,
    val mentions: List<String> = emptyList(),
    val removedBy: String? = null,
    val lifetime: TimerChange? = null,
) : Event()

/** The orders up to which a conversation is delivered and read. */
public data class Receipt(
    val conversation: String,
    val by: String,
    val seq: Long,
    val deliveredUpTo: Long,
    val readUpTo: Long,
    val undelivered: List<OrderRange> = emptyList(),
) : Event()

/** The result of a message for which no call waits. */
public data class Settled(
    val id: String,
    val to: String,
    val sent: Sent? = null,
    val error: Failure? = null,
) : Event()

/** The server has refused a message for now. The client sends it again. */
public data class Delayed(
    val id: String,
    val to: String,
    val error: Failure,
    val retryAt: Instant,
) : Event()

/** A change of a group, in the order of its messages. A deleted group that is closed can still be read. */
public data class GroupChanged(
    val group: String,
    val change: GroupChange,
    val by: String,
    val members: List<Member>,
    val seq: Long,
    val order: Long,
    val time: Instant,
    val channel: Boolean,
    val settings: GroupSettings? = null,
    val data: JsonObject? = null,
    val pastVisible: Boolean = false,
    val closed: Boolean = false,
) : Event()

/** A user has started or stopped typing. A draft is the whole text so far of the message with the id. */
public data class Typing(
    val sender: Device,
    val conversation: String,
    val active: Boolean,
    val id: String? = null,
    val draft: String? = null,
) : Event()

/** Whether a watched user is online. */
public data class Presence(
    val user: String,
    val online: Boolean,
    val lastSeen: Instant? = null,
) : Event()

/** Bytes that arrive at most once. */
public data class Signal(
    val sender: Device,
    val payload: ByteArray,
    val protection: Protection,
) : Event() {
    override fun toString(): String = "Signal(sender=$sender, protection=$protection)"
    override fun equals(other: Any?): Boolean = other is Signal && values().contentDeepEquals(other.values())
    override fun hashCode(): Int = values().contentDeepHashCode()
    private fun values(): Array<Any?> = arrayOf(sender, payload, protection)
}

/** The connection has changed. */
public data class StateChanged(
    val status: Status,
) : Event()

/** All that waited when the connection began has arrived. */
public data class Drained(
    val seq: Long,
    val skipped: Long,
) : Event()

/** Devices of this user were linked or unlinked. */
public data class DevicesChanged(
    val seq: Long,
    val linked: List<DeviceInfo>,
    val unlinked: List<Long>,
) : Event()

/** The server has refused a frame for which no call waits. */
public data class Refused(
    val what: String,
    val error: Failure,
) : Event()

/** The server has ended or refused a subscription. */
public data class Unsubscribed(
    val group: String,
    val error: Failure,
) : Event()

/** A device or its keys have changed. */
public data class TrustChanged(
    val change: TrustChange,
    val device: Device,
    val history: ByteArray = ByteArray(0),
) : Event() {
    override fun toString(): String = "TrustChanged(change=$change, device=$device)"
    override fun equals(other: Any?): Boolean = other is TrustChanged && values().contentDeepEquals(other.values())
    override fun hashCode(): Int = values().contentDeepHashCode()
    private fun values(): Array<Any?> = arrayOf(change, device, history)
}

/** Whether users can read a message of this user. It overrules receipts. */
public data class Readability(
    val id: String,
    val conversation: String,
    val users: List<String>,
    val readable: Boolean,
) : Event()

/** This device now encrypts a group or its status posts for these users. */
public data class ReadersAdded(
    val users: List<String>,
    val source: ReaderSource,
    val group: String? = null,
    val by: String? = null,
) : Event()

/** Another device has changed the vault. */
public data class VaultChanged(
    val change: VaultChange,
) : Event()
