// Code generated from sdk/schema/schema.yaml by make sdk-generate. DO NOT EDIT.

package im.rookery

internal fun asKind(v: Any?): Kind = Kind.entries.find { it.wire == v } ?: Kind.UNKNOWN

internal fun asPush(v: Any?): Push = Push.entries.find { it.wire == v } ?: Push.UNKNOWN

internal fun asProtection(v: Any?): Protection = Protection.entries.find { it.wire == v } ?: Protection.UNKNOWN

internal fun asClientState(v: Any?): ClientState = ClientState.entries.find { it.wire == v } ?: ClientState.UNKNOWN

internal fun asRole(v: Any?): Role = Role.entries.find { it.wire == v } ?: Role.UNKNOWN

internal fun asPermission(v: Any?): Permission = Permission.entries.find { it.wire == v } ?: Permission.UNKNOWN

internal fun asPrivacy(v: Any?): Privacy = Privacy.entries.find { it.wire == v } ?: Privacy.UNKNOWN

internal fun asGroupChange(v: Any?): GroupChange = GroupChange.entries.find { it.wire == v } ?: GroupChange.UNKNOWN

internal fun asTrustChange(v: Any?): TrustChange = TrustChange.entries.find { it.wire == v } ?: TrustChange.UNKNOWN

internal fun asReaderSource(v: Any?): ReaderSource = ReaderSource.entries.find { it.wire == v } ?: ReaderSource.UNKNOWN

internal fun asVaultChange(v: Any?): VaultChange = VaultChange.entries.find { it.wire == v } ?: VaultChange.UNKNOWN

internal fun asConfig(v: Any?): Config {
    val o = asJson(v)
    return Config(
        asString(o["url"]),
        asString(o["user"]),
        asString(o["password"]),
        asString(o["store"]),
        asBool(o["encrypt"]),
        asString(o["deviceName"]),
        asString(o["clientName"]),
        asBool(o["replaceOldest"]),
        asString(o["invite"]),
        asString(o["caFile"]),
        o["heartbeat"]?.let { asDuration(it) },
        asInt(o["queueLimit"]),
        o["ackDelay"]?.let { asDuration(it) },
        o["backoff"]?.let { asDuration(it) },
        o["maxBackoff"]?.let { asDuration(it) },
        asBool(o["allowPlaintext"]),
    )
}

internal fun asFailure(v: Any?): Failure {
    val o = asJson(v)
    return Failure(
        asString(o["code"]),
        asString(o["message"]),
        asString(o["reason"]),
        asBool(o["retryable"]),
        o["retryAfter"]?.let { asDuration(it) },
        o["queuedId"]?.let { asString(it) },
        asList(o["missing"]) { e -> asDevice(e) },
        asList(o["extra"]) { e -> asDevice(e) },
    )
}

internal fun asDevice(v: Any?): Device {
    val o = asJson(v)
    return Device(
        asString(o["user"]),
        asInt(o["device"]),
    )
}

internal fun asDeviceInfo(v: Any?): DeviceInfo {
    val o = asJson(v)
    return DeviceInfo(
        asInt(o["device"]),
        asString(o["name"]),
        asBool(o["current"]),
        o["linkedAt"]?.let { asTime(it) },
    )
}

internal fun asDevicePayload(v: Any?): DevicePayload {
    val o = asJson(v)
    return DevicePayload(
        asDevice(o["device"]),
        asBytes(o["payload"]),
    )
}

internal fun asStatus(v: Any?): Status {
    val o = asJson(v)
    return Status(
        asClientState(o["state"]),
        asDevice(o["me"]),
        asString(o["node"]),
        asInt(o["unsent"]),
        asLimits(o["limits"]),
        asBool(o["history"]),
        asRules(o["cannot"]),
        o["error"]?.let { asFailure(it) },
        o["retryAt"]?.let { asTime(it) },
        asInt(o["erasures"]),
    )
}

internal fun asLimits(v: Any?): Limits {
    val o = asJson(v)
    return Limits(
        asInt(o["payload"]),
        asInt(o["devicePayloads"]),
        asInt(o["signal"]),
        asInt(o["inFlightPerConversation"]),
        asInt(o["inFlight"]),
        asInt(o["watched"]),
    )
}

internal fun asRules(v: Any?): Rules {
    val o = asJson(v)
    return Rules(
        asBool(o["startChats"]),
        asBool(o["createGroups"]),
        asBool(o["editProfile"]),
        asBool(o["lookUp"]),
        asBool(o["encrypt"]),
    )
}

internal fun asSent(v: Any?): Sent {
    val o = asJson(v)
    return Sent(
        asString(o["id"]),
        asString(o["to"]),
        asInt(o["order"]),
        asTime(o["time"]),
        asInt(o["clock"]),
        asBool(o["duplicate"]),
        asBool(o["encrypted"]),
        o["rewritten"]?.let { asContent(it) },
        o["lifetime"]?.let { asTimerChange(it) },
    )
}

internal fun asUnsent(v: Any?): Unsent {
    val o = asJson(v)
    return Unsent(
        asString(o["id"]),
        asString(o["to"]),
        asContent(o["content"]),
        o["replyTo"]?.let { asString(it) },
        asList(o["mentions"]) { e -> asString(e) },
    )
}

internal fun asMedia(v: Any?): Media {
    val o = asJson(v)
    return Media(
        asString(o["id"]),
        asString(o["sha256"]),
        asBytes(o["key"]),
        asString(o["contentType"]),
        asInt(o["size"]),
        asString(o["name"]),
        asInt(o["width"]),
        asInt(o["height"]),
        asInt(o["durationMs"]),
        asBytes(o["thumbnail"]),
        asString(o["caption"]),
    )
}

internal fun asMediaLink(v: Any?): MediaLink {
    val o = asJson(v)
    return MediaLink(
        asString(o["url"]),
        asTime(o["expiresAt"]),
    )
}

internal fun asOrderRange(v: Any?): OrderRange {
    val o = asJson(v)
    return OrderRange(
        asInt(o["first"]),
        asInt(o["last"]),
    )
}

internal fun asConversationSummary(v: Any?): ConversationSummary {
    val o = asJson(v)
    return ConversationSummary(
        asString(o["conversation"]),
        asTime(o["time"]),
        asInt(o["unread"]),
        asInt(o["order"]),
        asBool(o["muted"]),
        o["mutedUntil"]?.let { asTime(it) },
        o["last"]?.let { asEvent(it) },
    )
}

internal fun asInboxItem(v: Any?): InboxItem {
    val o = asJson(v)
    return InboxItem(
        asString(o["conversation"]),
        asTime(o["time"]),
        asInt(o["unread"]),
        asInt(o["order"]),
        asBool(o["muted"]),
        asString(o["name"]),
        asString(o["picture"]),
        o["mutedUntil"]?.let { asTime(it) },
        o["last"]?.let { asEvent(it) },
        o["data"]?.let { asJson(it) },
        o["receipt"]?.let { asListedReceipt(it) },
    )
}

internal fun asListedReceipt(v: Any?): ListedReceipt {
    val o = asJson(v)
    return ListedReceipt(
        asInt(o["deliveredUpTo"]),
        asInt(o["readUpTo"]),
        asList(o["undelivered"]) { e -> asOrderRange(e) },
    )
}

internal fun asInbox(v: Any?): Inbox {
    val o = asJson(v)
    return Inbox(
        asList(o["conversations"]) { e -> asInboxItem(e) },
        asInt(o["unreadTotal"]),
    )
}

internal fun asMessagePage(v: Any?): MessagePage {
    val o = asJson(v)
    return MessagePage(
        asList(o["events"]) { e -> asEvent(e) },
        o["before"]?.let { asString(it) },
        o["after"]?.let { asString(it) },
    )
}

internal fun asHistoryPage(v: Any?): HistoryPage {
    val o = asJson(v)
    return HistoryPage(
        asList(o["events"]) { e -> asEvent(e) },
        asInt(o["next"]),
        asBool(o["end"]),
    )
}

internal fun asTimerChange(v: Any?): TimerChange {
    val o = asJson(v)
    return TimerChange(
        asInt(o["seconds"]),
        asInt(o["clock"]),
    )
}

internal fun asTimers(v: Any?): Timers {
    val o = asJson(v)
    return Timers(
        asList(o["changes"]) { e -> asTimerChange(e) },
        o["encryptedAt"]?.let { asInt(it) },
    )
}

internal fun asMember(v: Any?): Member {
    val o = asJson(v)
    return Member(
        asString(o["user"]),
        o["role"]?.let { asRole(it) },
    )
}

internal fun asGroupSettings(v: Any?): GroupSettings {
    val o = asJson(v)
    return GroupSettings(
        asString(o["name"]),
        asString(o["description"]),
        asString(o["icon"]),
        asPermission(o["whoMaySend"]),
        asPermission(o["whoMayAdd"]),
    )
}

internal fun asGroup(v: Any?): Group {
    val o = asJson(v)
    return Group(
        asString(o["id"]),
        asString(o["name"]),
        asString(o["description"]),
        asString(o["icon"]),
        asPermission(o["whoMaySend"]),
        asPermission(o["whoMayAdd"]),
        asInt(o["memberCount"]),
        asInt(o["order"]),
        asRole(o["role"]),
        asBool(o["channel"]),
        asBool(o["encrypted"]),
        asBool(o["pastVisible"]),
        o["data"]?.let { asJson(it) },
        asBool(o["closed"]),
    )
}

internal fun asCreatedGroup(v: Any?): CreatedGroup {
    val o = asJson(v)
    return CreatedGroup(
        asGroup(o["group"]),
        asList(o["notAdded"]) { e -> asNotAdded(e) },
    )
}

internal fun asNotAdded(v: Any?): NotAdded {
    val o = asJson(v)
    return NotAdded(
        asString(o["user"]),
        asString(o["code"]),
        asString(o["reason"]),
    )
}

internal fun asGroupReceipts(v: Any?): GroupReceipts {
    val o = asJson(v)
    return GroupReceipts(
        asList(o["delivered"]) { e -> asString(e) },
        asList(o["read"]) { e -> asString(e) },
    )
}

internal fun asInvite(v: Any?): Invite {
    val o = asJson(v)
    return Invite(
        asString(o["code"]),
        asTime(o["expiresAt"]),
        asString(o["token"]),
    )
}

internal fun asOpenInvite(v: Any?): OpenInvite {
    val o = asJson(v)
    return OpenInvite(
        asString(o["id"]),
        asString(o["by"]),
        asTime(o["expiresAt"]),
    )
}

internal fun asProfile(v: Any?): Profile {
    val o = asJson(v)
    return Profile(
        asString(o["user"]),
        asString(o["name"]),
        asString(o["picture"]),
        asString(o["about"]),
        asBool(o["online"]),
        asBool(o["bot"]),
        o["lastSeen"]?.let { asTime(it) },
        o["lastSeenFor"]?.let { asPrivacy(it) },
        o["whoMayAdd"]?.let { asPrivacy(it) },
        o["data"]?.let { asJson(it) },
        o["readReceiptsFor"]?.let { asPrivacy(it) },
    )
}

internal fun asFoundUser(v: Any?): FoundUser {
    val o = asJson(v)
    return FoundUser(
        asString(o["user"]),
        asString(o["name"]),
    )
}

internal fun asReportedMessage(v: Any?): ReportedMessage {
    val o = asJson(v)
    return ReportedMessage(
        asString(o["id"]),
        asContent(o["content"]),
    )
}

internal fun asStatusPost(v: Any?): StatusPost {
    val o = asJson(v)
    return StatusPost(
        asString(o["id"]),
        asString(o["user"]),
        asContent(o["content"]),
        asTime(o["time"]),
        asTime(o["expiresAt"]),
        asProtection(o["protection"]),
    )
}

internal fun asWebPushKeys(v: Any?): WebPushKeys {
    val o = asJson(v)
    return WebPushKeys(
        asString(o["p256dh"]),
        asString(o["auth"]),
    )
}

internal fun asWebPushTarget(v: Any?): WebPushTarget {
    val o = asJson(v)
    return WebPushTarget(
        asString(o["endpoint"]),
        asWebPushKeys(o["keys"]),
    )
}

internal fun asApnsTarget(v: Any?): ApnsTarget {
    val o = asJson(v)
    return ApnsTarget(
        asString(o["token"]),
        asBool(o["sandbox"]),
    )
}

internal fun asFcmTarget(v: Any?): FcmTarget {
    val o = asJson(v)
    return FcmTarget(
        asString(o["token"]),
    )
}

internal fun asEncryptionStatus(v: Any?): EncryptionStatus {
    val o = asJson(v)
    return EncryptionStatus(
        asBool(o["approved"]),
        asList(o["waiting"]) { e -> asWaitingDevice(e) },
        o["code"]?.let { asString(it) },
        o["problem"]?.let { asString(it) },
    )
}

internal fun asWaitingDevice(v: Any?): WaitingDevice {
    val o = asJson(v)
    return WaitingDevice(
        asInt(o["device"]),
        asString(o["code"]),
    )
}

internal fun asSafety(v: Any?): Safety {
    val o = asJson(v)
    return Safety(
        asString(o["number"]),
        asBool(o["verified"]),
        asBool(o["changed"]),
        asList(o["excluded"]) { e -> asInt(e) },
    )
}

internal fun asRecovered(v: Any?): Recovered {
    val o = asJson(v)
    return Recovered(
        asBytes(o["history"]),
        asInt(o["messages"]),
        asInt(o["lost"]),
        asBool(o["approved"]),
    )
}

internal fun asVaultStatus(v: Any?): VaultStatus {
    val o = asJson(v)
    return VaultStatus(
        asBool(o["exists"]),
        asBool(o["active"]),
        asInt(o["pending"]),
        asInt(o["messages"]),
        asInt(o["size"]),
        asInt(o["limit"]),
        asInt(o["dropped"]),
        asBool(o["offline"]),
        o["savedAt"]?.let { asTime(it) },
        o["problem"]?.let { asString(it) },
    )
}

internal fun asTextContent(v: Any?): TextContent {
    val o = asJson(v)
    return TextContent(
        asString(o["text"]),
    )
}

internal fun asMediaContent(v: Any?): MediaContent {
    val o = asJson(v)
    return MediaContent(
        asKind(o["kind"]),
        asMedia(o["media"]),
        asBool(o["forwarded"]),
    )
}

internal fun asLocationContent(v: Any?): LocationContent {
    val o = asJson(v)
    return LocationContent(
        asFloat(o["latitude"]),
        asFloat(o["longitude"]),
        asInt(o["accuracyMeters"]),
        asString(o["name"]),
        asString(o["address"]),
        asBool(o["forwarded"]),
    )
}

internal fun asContactContent(v: Any?): ContactContent {
    val o = asJson(v)
    return ContactContent(
        asString(o["name"]),
        asString(o["user"]),
        asList(o["phones"]) { e -> asString(e) },
        asList(o["emails"]) { e -> asString(e) },
        asBool(o["forwarded"]),
    )
}

internal fun asReactionContent(v: Any?): ReactionContent {
    val o = asJson(v)
    return ReactionContent(
        asString(o["emoji"]),
    )
}

internal fun asEditContent(v: Any?): EditContent {
    val o = asJson(v)
    return EditContent(
        asString(o["text"]),
        asString(o["customType"]),
        o["data"]?.let { asJson(it) },
    )
}

internal fun asTimerContent(v: Any?): TimerContent {
    val o = asJson(v)
    return TimerContent(
        asInt(o["seconds"]),
    )
}

internal fun asCustomContent(v: Any?): CustomContent {
    val o = asJson(v)
    return CustomContent(
        asString(o["customType"]),
        o["data"]?.let { asJson(it) },
        asString(o["text"]),
        asBool(o["forwarded"]),
    )
}

internal fun asRawContent(v: Any?): RawContent {
    val o = asJson(v)
    return RawContent(
        asKind(o["kind"]),
        asBytes(o["payload"]),
    )
}

internal fun asContent(v: Any?): Content = when (val type = asString(asJson(v)["type"])) {
    "text" -> asTextContent(v)
    "media" -> asMediaContent(v)
    "location" -> asLocationContent(v)
    "contact" -> asContactContent(v)
    "reaction" -> asReactionContent(v)
    "edit" -> asEditContent(v)
    "delete" -> DeleteContent
    "timer" -> asTimerContent(v)
    "custom" -> asCustomContent(v)
    "raw" -> asRawContent(v)
    else -> UnknownContent(type, asJson(v))
}

internal fun asMessage(v: Any?): Message {
    val o = asJson(v)
    return Message(
        asString(o["id"]),
        asDevice(o["sender"]),
        asString(o["conversation"]),
        asContent(o["content"]),
        asInt(o["seq"]),
        asInt(o["order"]),
        asTime(o["time"]),
        asInt(o["clock"]),
        asProtection(o["protection"]),
        o["text"]?.let { asString(it) },
        o["replyTo"]?.let { asString(it) },
        asBool(o["replaces"]),
        asList(o["mentions"]) { e -> asString(e) },
        o["removedBy"]?.let { asString(it) },
        o["lifetime"]?.let { asTimerChange(it) },
    )
}

internal fun asPost(v: Any?): Post {
    val o = asJson(v)
    return Post(
        asString(o["id"]),
        asDevice(o["sender"]),
        asString(o["group"]),
        asContent(o["content"]),
        asInt(o["order"]),
        asTime(o["time"]),
        o["text"]?.let { asString(it) },
        o["replyTo"]?.let { asString(it) },
        asList(o["mentions"]) { e -> asString(e) },
        o["removedBy"]?.let { asString(it) },
        o["lifetime"]?.let { asTimerChange(it) },
    )
}

internal fun asReceipt(v: Any?): Receipt {
    val o = asJson(v)
    return Receipt(
        asString(o["conversation"]),
        asString(o["by"]),
        asInt(o["seq"]),
        asInt(o["deliveredUpTo"]),
        asInt(o["readUpTo"]),
        asList(o["undelivered"]) { e -> asOrderRange(e) },
    )
}

internal fun asSettled(v: Any?): Settled {
    val o = asJson(v)
    return Settled(
        asString(o["id"]),
        asString(o["to"]),
        o["sent"]?.let { asSent(it) },
        o["error"]?.let { asFailure(it) },
    )
}

internal fun asDelayed(v: Any?): Delayed {
    val o = asJson(v)
    return Delayed(
        asString(o["id"]),
        asString(o["to"]),
        asFailure(o["error"]),
        asTime(o["retryAt"]),
    )
}

internal fun asGroupChanged(v: Any?): GroupChanged {
    val o = asJson(v)
    return GroupChanged(
        asString(o["group"]),
        asGroupChange(o["change"]),
        asString(o["by"]),
        asList(o["members"]) { e -> asMember(e) },
        asInt(o["seq"]),
        asInt(o["order"]),
        asTime(o["time"]),
        asBool(o["channel"]),
        o["settings"]?.let { asGroupSettings(it) },
        o["data"]?.let { asJson(it) },
        asBool(o["pastVisible"]),
        asBool(o["closed"]),
    )
}

internal fun asTyping(v: Any?): Typing {
    val o = asJson(v)
    return Typing(
        asDevice(o["sender"]),
        asString(o["conversation"]),
        asBool(o["active"]),
        o["id"]?.let { asString(it) },
        o["draft"]?.let { asString(it) },
    )
}

internal fun asPresence(v: Any?): Presence {
    val o = asJson(v)
    return Presence(
        asString(o["user"]),
        asBool(o["online"]),
        o["lastSeen"]?.let { asTime(it) },
    )
}

internal fun asSignal(v: Any?): Signal {
    val o = asJson(v)
    return Signal(
        asDevice(o["sender"]),
        asBytes(o["payload"]),
        asProtection(o["protection"]),
    )
}

internal fun asStateChanged(v: Any?): StateChanged {
    val o = asJson(v)
    return StateChanged(
        asStatus(o["status"]),
    )
}

internal fun asDrained(v: Any?): Drained {
    val o = asJson(v)
    return Drained(
        asInt(o["seq"]),
        asInt(o["skipped"]),
    )
}

internal fun asDevicesChanged(v: Any?): DevicesChanged {
    val o = asJson(v)
    return DevicesChanged(
        asInt(o["seq"]),
        asList(o["linked"]) { e -> asDeviceInfo(e) },
        asList(o["unlinked"]) { e -> asInt(e) },
    )
}

internal fun asRefused(v: Any?): Refused {
    val o = asJson(v)
    return Refused(
        asString(o["what"]),
        asFailure(o["error"]),
    )
}

internal fun asUnsubscribed(v: Any?): Unsubscribed {
    val o = asJson(v)
    return Unsubscribed(
        asString(o["group"]),
        asFailure(o["error"]),
    )
}

internal fun asTrustChanged(v: Any?): TrustChanged {
    val o = asJson(v)
    return TrustChanged(
        asTrustChange(o["change"]),
        asDevice(o["device"]),
        asBytes(o["history"]),
    )
}

internal fun asReadability(v: Any?): Readability {
    val o = asJson(v)
    return Readability(
        asString(o["id"]),
        asString(o["conversation"]),
        asList(o["users"]) { e -> asString(e) },
        asBool(o["readable"]),
    )
}

internal fun asReadersAdded(v: Any?): ReadersAdded {
    val o = asJson(v)
    return ReadersAdded(
        asList(o["users"]) { e -> asString(e) },
        asReaderSource(o["source"]),
        o["group"]?.let { asString(it) },
        o["by"]?.let { asString(it) },
    )
}

internal fun asVaultChanged(v: Any?): VaultChanged {
    val o = asJson(v)
    return VaultChanged(
        asVaultChange(o["change"]),
    )
}

internal fun asEvent(v: Any?): Event = when (val type = asString(asJson(v)["type"])) {
    "message" -> asMessage(v)
    "post" -> asPost(v)
    "receipt" -> asReceipt(v)
    "settled" -> asSettled(v)
    "delayed" -> asDelayed(v)
    "groupChanged" -> asGroupChanged(v)
    "typing" -> asTyping(v)
    "presence" -> asPresence(v)
    "signal" -> asSignal(v)
    "stateChanged" -> asStateChanged(v)
    "drained" -> asDrained(v)
    "devicesChanged" -> asDevicesChanged(v)
    "refused" -> asRefused(v)
    "unsubscribed" -> asUnsubscribed(v)
    "trustChanged" -> asTrustChanged(v)
    "readability" -> asReadability(v)
    "readersAdded" -> asReadersAdded(v)
    "vaultChanged" -> asVaultChanged(v)
    else -> UnknownEvent(type, asJson(v))
}

internal fun encode(v: Any): Any = when (v) {
    is Kind -> v.wire
    is Push -> v.wire
    is Protection -> v.wire
    is ClientState -> v.wire
    is Role -> v.wire
    is Permission -> v.wire
    is Privacy -> v.wire
    is GroupChange -> v.wire
    is TrustChange -> v.wire
    is ReaderSource -> v.wire
    is VaultChange -> v.wire
    is Config -> Fields().with("url", v.url).unlessEmpty("user", v.user).unlessEmpty("password", v.password).unlessEmpty("store", v.store).unlessEmpty("encrypt", v.encrypt).unlessEmpty("deviceName", v.deviceName).unlessEmpty("clientName", v.clientName).unlessEmpty("replaceOldest", v.replaceOldest).unlessEmpty("invite", v.invite).unlessEmpty("caFile", v.caFile).with("heartbeat", v.heartbeat).unlessEmpty("queueLimit", v.queueLimit).with("ackDelay", v.ackDelay).with("backoff", v.backoff).with("maxBackoff", v.maxBackoff).unlessEmpty("allowPlaintext", v.allowPlaintext)
    is Failure -> Fields().with("code", v.code).with("message", v.message).unlessEmpty("reason", v.reason).unlessEmpty("retryable", v.retryable).with("retryAfter", v.retryAfter).with("queuedId", v.queuedId).unlessEmpty("missing", v.missing).unlessEmpty("extra", v.extra)
    is Device -> Fields().with("user", v.user).with("device", v.device)
    is DeviceInfo -> Fields().with("device", v.device).with("name", v.name).with("current", v.current).with("linkedAt", v.linkedAt)
    is DevicePayload -> Fields().with("device", v.device).with("payload", v.payload)
    is Status -> Fields().with("state", v.state).with("me", v.me).with("node", v.node).with("unsent", v.unsent).with("limits", v.limits).with("history", v.history).with("cannot", v.cannot).with("error", v.error).with("retryAt", v.retryAt).unlessEmpty("erasures", v.erasures)
    is Limits -> Fields().with("payload", v.payload).with("devicePayloads", v.devicePayloads).with("signal", v.signal).with("inFlightPerConversation", v.inFlightPerConversation).with("inFlight", v.inFlight).with("watched", v.watched)
    is Rules -> Fields().with("startChats", v.startChats).with("createGroups", v.createGroups).with("editProfile", v.editProfile).with("lookUp", v.lookUp).with("encrypt", v.encrypt)
    is Sent -> Fields().with("id", v.id).with("to", v.to).with("order", v.order).with("time", v.time).with("clock", v.clock).unlessEmpty("duplicate", v.duplicate).unlessEmpty("encrypted", v.encrypted).with("rewritten", v.rewritten).with("lifetime", v.lifetime)
    is Unsent -> Fields().with("id", v.id).with("to", v.to).with("content", v.content).with("replyTo", v.replyTo).unlessEmpty("mentions", v.mentions)
    is Media -> Fields().with("id", v.id).with("sha256", v.sha256).unlessEmpty("key", v.key).unlessEmpty("contentType", v.contentType).unlessEmpty("size", v.size).unlessEmpty("name", v.name).unlessEmpty("width", v.width).unlessEmpty("height", v.height).unlessEmpty("durationMs", v.durationMs).unlessEmpty("thumbnail", v.thumbnail).unlessEmpty("caption", v.caption)
    is MediaLink -> Fields().with("url", v.url).with("expiresAt", v.expiresAt)
    is OrderRange -> Fields().with("first", v.first).with("last", v.last)
    is ConversationSummary -> Fields().with("conversation", v.conversation).with("time", v.time).with("unread", v.unread).with("order", v.order).with("muted", v.muted).with("mutedUntil", v.mutedUntil).with("last", v.last)
    is InboxItem -> Fields().with("conversation", v.conversation).with("time", v.time).with("unread", v.unread).with("order", v.order).with("muted", v.muted).with("name", v.name).with("picture", v.picture).with("mutedUntil", v.mutedUntil).with("last", v.last).with("data", v.data).with("receipt", v.receipt)
    is ListedReceipt -> Fields().with("deliveredUpTo", v.deliveredUpTo).with("readUpTo", v.readUpTo).unlessEmpty("undelivered", v.undelivered)
    is Inbox -> Fields().with("conversations", v.conversations).with("unreadTotal", v.unreadTotal)
    is MessagePage -> Fields().with("events", v.events).with("before", v.before).with("after", v.after)
    is HistoryPage -> Fields().with("events", v.events).with("next", v.next).with("end", v.end)
    is TimerChange -> Fields().with("seconds", v.seconds).with("clock", v.clock)
    is Timers -> Fields().with("changes", v.changes).with("encryptedAt", v.encryptedAt)
    is Member -> Fields().with("user", v.user).with("role", v.role)
    is GroupSettings -> Fields().with("name", v.name).with("description", v.description).with("icon", v.icon).with("whoMaySend", v.whoMaySend).with("whoMayAdd", v.whoMayAdd)
    is Group -> Fields().with("id", v.id).with("name", v.name).with("description", v.description).with("icon", v.icon).with("whoMaySend", v.whoMaySend).with("whoMayAdd", v.whoMayAdd).with("memberCount", v.memberCount).with("order", v.order).with("role", v.role).with("channel", v.channel).with("encrypted", v.encrypted).with("pastVisible", v.pastVisible).with("data", v.data).unlessEmpty("closed", v.closed)
    is CreatedGroup -> Fields().with("group", v.group).with("notAdded", v.notAdded)
    is NotAdded -> Fields().with("user", v.user).with("code", v.code).with("reason", v.reason)
    is GroupReceipts -> Fields().with("delivered", v.delivered).with("read", v.read)
    is Invite -> Fields().with("code", v.code).with("expiresAt", v.expiresAt).unlessEmpty("token", v.token)
    is OpenInvite -> Fields().with("id", v.id).with("by", v.by).with("expiresAt", v.expiresAt)
    is Profile -> Fields().with("user", v.user).with("name", v.name).with("picture", v.picture).with("about", v.about).with("online", v.online).with("bot", v.bot).with("lastSeen", v.lastSeen).with("lastSeenFor", v.lastSeenFor).with("whoMayAdd", v.whoMayAdd).with("data", v.data).with("readReceiptsFor", v.readReceiptsFor)
    is FoundUser -> Fields().with("user", v.user).with("name", v.name)
    is ReportedMessage -> Fields().with("id", v.id).with("content", v.content)
    is StatusPost -> Fields().with("id", v.id).with("user", v.user).with("content", v.content).with("time", v.time).with("expiresAt", v.expiresAt).with("protection", v.protection)
    is WebPushKeys -> Fields().with("p256dh", v.p256dh).with("auth", v.auth)
    is WebPushTarget -> Fields().with("endpoint", v.endpoint).with("keys", v.keys)
    is ApnsTarget -> Fields().with("token", v.token).unlessEmpty("sandbox", v.sandbox)
    is FcmTarget -> Fields().with("token", v.token)
    is EncryptionStatus -> Fields().with("approved", v.approved).with("waiting", v.waiting).with("code", v.code).with("problem", v.problem)
    is WaitingDevice -> Fields().with("device", v.device).with("code", v.code)
    is Safety -> Fields().with("number", v.number).with("verified", v.verified).with("changed", v.changed).with("excluded", v.excluded)
    is Recovered -> Fields().with("history", v.history).with("messages", v.messages).with("lost", v.lost).with("approved", v.approved)
    is VaultStatus -> Fields().with("exists", v.exists).with("active", v.active).with("pending", v.pending).with("messages", v.messages).with("size", v.size).with("limit", v.limit).with("dropped", v.dropped).with("offline", v.offline).with("savedAt", v.savedAt).with("problem", v.problem)
    is TextContent -> Fields().with("text", v.text).with("type", "text")
    is MediaContent -> Fields().with("kind", v.kind).with("media", v.media).unlessEmpty("forwarded", v.forwarded).with("type", "media")
    is LocationContent -> Fields().with("latitude", v.latitude).with("longitude", v.longitude).unlessEmpty("accuracyMeters", v.accuracyMeters).unlessEmpty("name", v.name).unlessEmpty("address", v.address).unlessEmpty("forwarded", v.forwarded).with("type", "location")
    is ContactContent -> Fields().unlessEmpty("name", v.name).unlessEmpty("user", v.user).unlessEmpty("phones", v.phones).unlessEmpty("emails", v.emails).unlessEmpty("forwarded", v.forwarded).with("type", "contact")
    is ReactionContent -> Fields().with("emoji", v.emoji).with("type", "reaction")
    is EditContent -> Fields().with("text", v.text).unlessEmpty("customType", v.customType).with("data", v.data).with("type", "edit")
    is DeleteContent -> Fields().with("type", "delete")
    is TimerContent -> Fields().with("seconds", v.seconds).with("type", "timer")
    is CustomContent -> Fields().with("customType", v.customType).with("data", v.data).unlessEmpty("text", v.text).unlessEmpty("forwarded", v.forwarded).with("type", "custom")
    is RawContent -> Fields().with("kind", v.kind).unlessEmpty("payload", v.payload).with("type", "raw")
    is UnknownContent -> v.fields
    is UnknownEvent -> v.fields
    else -> encodeScalar(v)
}
