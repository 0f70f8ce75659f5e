# Code generated from sdk/schema/schema.yaml by make sdk-generate. DO NOT EDIT.
"""Converts the models from and to JSON."""

from collections.abc import Callable
from typing import Any

from . import _values as v
from . import models as m
from .errors import RookeryError


def decode_failure(j: Any) -> RookeryError:
    error = v.error_of(j)
    error.missing = [decode_device(x) for x in j.get("missing", ())]
    error.extra = [decode_device(x) for x in j.get("extra", ())]
    return error


def decode_device(j: Any) -> m.Device:
    return m.Device(
        user=j["user"],
        device=j["device"],
    )


def decode_device_info(j: Any) -> m.DeviceInfo:
    return m.DeviceInfo(
        device=j["device"],
        name=j["name"],
        linked_at=None if j.get("linkedAt") is None else v.decode_time(j["linkedAt"]),
        current=j["current"],
    )


def decode_device_payload(j: Any) -> m.DevicePayload:
    return m.DevicePayload(
        device=decode_device(j["device"]),
        payload=v.decode_bytes(j["payload"]),
    )


def decode_status(j: Any) -> m.Status:
    return m.Status(
        state=m.ClientState(j["state"]),
        error=None if j.get("error") is None else decode_failure(j["error"]),
        retry_at=None if j.get("retryAt") is None else v.decode_time(j["retryAt"]),
        me=decode_device(j["me"]),
        node=j["node"],
        unsent=j["unsent"],
        limits=decode_limits(j["limits"]),
        history=j["history"],
        cannot=decode_rules(j["cannot"]),
        erasures=j.get("erasures", 0),
    )


def decode_limits(j: Any) -> m.Limits:
    return m.Limits(
        payload=j["payload"],
        device_payloads=j["devicePayloads"],
        signal=j["signal"],
        in_flight_per_conversation=j["inFlightPerConversation"],
        in_flight=j["inFlight"],
        watched=j["watched"],
    )


def decode_rules(j: Any) -> m.Rules:
    return m.Rules(
        start_chats=j["startChats"],
        create_groups=j["createGroups"],
        edit_profile=j["editProfile"],
        look_up=j["lookUp"],
        encrypt=j["encrypt"],
    )


def decode_sent(j: Any) -> m.Sent:
    return m.Sent(
        id=j["id"],
        to=j["to"],
        order=j["order"],
        time=v.decode_time(j["time"]),
        clock=j["clock"],
        duplicate=j.get("duplicate", False),
        encrypted=j.get("encrypted", False),
        rewritten=None if j.get("rewritten") is None else decode_content(j["rewritten"]),
        lifetime=None if j.get("lifetime") is None else decode_timer_change(j["lifetime"]),
    )


def decode_unsent(j: Any) -> m.Unsent:
    return m.Unsent(
        id=j["id"],
        to=j["to"],
        content=decode_content(j["content"]),
        reply_to=j.get("replyTo"),
        mentions=j.get("mentions", []),
    )


def decode_media(j: Any) -> m.Media:
    return m.Media(
        id=j["id"],
        key=b"" if j.get("key") is None else v.decode_bytes(j["key"]),
        sha256=j["sha256"],
        content_type=j.get("contentType", ""),
        size=j.get("size", 0),
        name=j.get("name", ""),
        width=j.get("width", 0),
        height=j.get("height", 0),
        duration_ms=j.get("durationMs", 0),
        thumbnail=b"" if j.get("thumbnail") is None else v.decode_bytes(j["thumbnail"]),
        caption=j.get("caption", ""),
    )


def decode_media_link(j: Any) -> m.MediaLink:
    return m.MediaLink(
        url=j["url"],
        expires_at=v.decode_time(j["expiresAt"]),
    )


def decode_order_range(j: Any) -> m.OrderRange:
    return m.OrderRange(
        first=j["first"],
        last=j["last"],
    )


def decode_conversation_summary(j: Any) -> m.ConversationSummary:
    return m.ConversationSummary(
        conversation=j["conversation"],
        time=v.decode_time(j["time"]),
        unread=j["unread"],
        order=j["order"],
        muted=j["muted"],
        muted_until=None if j.get("mutedUntil") is None else v.decode_time(j["mutedUntil"]),
        last=None if j.get("last") is None else decode_event(j["last"]),
    )


def decode_inbox_item(j: Any) -> m.InboxItem:
    return m.InboxItem(
        conversation=j["conversation"],
        time=v.decode_time(j["time"]),
        unread=j["unread"],
        order=j["order"],
        muted=j["muted"],
        muted_until=None if j.get("mutedUntil") is None else v.decode_time(j["mutedUntil"]),
        last=None if j.get("last") is None else decode_event(j["last"]),
        name=j["name"],
        picture=j["picture"],
        data=j.get("data"),
        receipt=None if j.get("receipt") is None else decode_listed_receipt(j["receipt"]),
    )


def decode_listed_receipt(j: Any) -> m.ListedReceipt:
    return m.ListedReceipt(
        delivered_up_to=j["deliveredUpTo"],
        read_up_to=j["readUpTo"],
        undelivered=[] if j.get("undelivered") is None else [decode_order_range(x) for x in j["undelivered"]],
    )


def decode_inbox(j: Any) -> m.Inbox:
    return m.Inbox(
        conversations=[decode_inbox_item(x) for x in j["conversations"]],
        unread_total=j["unreadTotal"],
    )


def decode_message_page(j: Any) -> m.MessagePage:
    return m.MessagePage(
        events=[decode_event(x) for x in j["events"]],
        before=j.get("before"),
        after=j.get("after"),
    )


def decode_history_page(j: Any) -> m.HistoryPage:
    return m.HistoryPage(
        events=[decode_event(x) for x in j["events"]],
        next=j["next"],
        end=j["end"],
    )


def decode_timer_change(j: Any) -> m.TimerChange:
    return m.TimerChange(
        seconds=j["seconds"],
        clock=j["clock"],
    )


def decode_timers(j: Any) -> m.Timers:
    return m.Timers(
        changes=[decode_timer_change(x) for x in j["changes"]],
        encrypted_at=j.get("encryptedAt"),
    )


def decode_member(j: Any) -> m.Member:
    return m.Member(
        user=j["user"],
        role=None if j.get("role") is None else m.Role(j["role"]),
    )


def decode_group_settings(j: Any) -> m.GroupSettings:
    return m.GroupSettings(
        name=j["name"],
        description=j["description"],
        icon=j["icon"],
        who_may_send=m.Permission(j["whoMaySend"]),
        who_may_add=m.Permission(j["whoMayAdd"]),
    )


def decode_group(j: Any) -> m.Group:
    return m.Group(
        id=j["id"],
        name=j["name"],
        description=j["description"],
        icon=j["icon"],
        who_may_send=m.Permission(j["whoMaySend"]),
        who_may_add=m.Permission(j["whoMayAdd"]),
        member_count=j["memberCount"],
        order=j["order"],
        role=m.Role(j["role"]),
        channel=j["channel"],
        encrypted=j["encrypted"],
        past_visible=j["pastVisible"],
        data=j.get("data"),
        closed=j.get("closed", False),
    )


def decode_created_group(j: Any) -> m.CreatedGroup:
    return m.CreatedGroup(
        group=decode_group(j["group"]),
        not_added=[decode_not_added(x) for x in j["notAdded"]],
    )


def decode_not_added(j: Any) -> m.NotAdded:
    return m.NotAdded(
        user=j["user"],
        code=j["code"],
        reason=j["reason"],
    )


def decode_group_receipts(j: Any) -> m.GroupReceipts:
    return m.GroupReceipts(
        delivered=j["delivered"],
        read=j["read"],
    )


def decode_invite(j: Any) -> m.Invite:
    return m.Invite(
        code=j["code"],
        expires_at=v.decode_time(j["expiresAt"]),
        token=j.get("token", ""),
    )


def decode_open_invite(j: Any) -> m.OpenInvite:
    return m.OpenInvite(
        id=j["id"],
        by=j["by"],
        expires_at=v.decode_time(j["expiresAt"]),
    )


def decode_profile(j: Any) -> m.Profile:
    return m.Profile(
        user=j["user"],
        name=j["name"],
        picture=j["picture"],
        about=j["about"],
        online=j["online"],
        last_seen=None if j.get("lastSeen") is None else v.decode_time(j["lastSeen"]),
        last_seen_for=None if j.get("lastSeenFor") is None else m.Privacy(j["lastSeenFor"]),
        who_may_add=None if j.get("whoMayAdd") is None else m.Privacy(j["whoMayAdd"]),
        bot=j["bot"],
        data=j.get("data"),
        read_receipts_for=None if j.get("readReceiptsFor") is None else m.Privacy(j["readReceiptsFor"]),
    )


def decode_found_user(j: Any) -> m.FoundUser:
    return m.FoundUser(
        user=j["user"],
        name=j["name"],
    )


def decode_reported_message(j: Any) -> m.ReportedMessage:
    return m.ReportedMessage(
        id=j["id"],
        content=decode_content(j["content"]),
    )


def decode_status_post(j: Any) -> m.StatusPost:
    return m.StatusPost(
        id=j["id"],
        user=j["user"],
        content=decode_content(j["content"]),
        time=v.decode_time(j["time"]),
        expires_at=v.decode_time(j["expiresAt"]),
        protection=m.Protection(j["protection"]),
    )


def decode_web_push_keys(j: Any) -> m.WebPushKeys:
    return m.WebPushKeys(
        p256dh=j["p256dh"],
        auth=j["auth"],
    )


def decode_web_push_target(j: Any) -> m.WebPushTarget:
    return m.WebPushTarget(
        endpoint=j["endpoint"],
        keys=decode_web_push_keys(j["keys"]),
    )


def decode_apns_target(j: Any) -> m.ApnsTarget:
    return m.ApnsTarget(
        token=j["token"],
        sandbox=j.get("sandbox", False),
    )


def decode_fcm_target(j: Any) -> m.FcmTarget:
    return m.FcmTarget(
        token=j["token"],
    )


def decode_encryption_status(j: Any) -> m.EncryptionStatus:
    return m.EncryptionStatus(
        approved=j["approved"],
        code=j.get("code"),
        waiting=[decode_waiting_device(x) for x in j["waiting"]],
        problem=j.get("problem"),
    )


def decode_waiting_device(j: Any) -> m.WaitingDevice:
    return m.WaitingDevice(
        device=j["device"],
        code=j["code"],
    )


def decode_safety(j: Any) -> m.Safety:
    return m.Safety(
        number=j["number"],
        verified=j["verified"],
        changed=j["changed"],
        excluded=j["excluded"],
    )


def decode_recovered(j: Any) -> m.Recovered:
    return m.Recovered(
        history=v.decode_bytes(j["history"]),
        messages=j["messages"],
        lost=j["lost"],
        approved=j["approved"],
    )


def decode_vault_status(j: Any) -> m.VaultStatus:
    return m.VaultStatus(
        exists=j["exists"],
        active=j["active"],
        pending=j["pending"],
        messages=j["messages"],
        size=j["size"],
        limit=j["limit"],
        saved_at=None if j.get("savedAt") is None else v.decode_time(j["savedAt"]),
        dropped=j["dropped"],
        offline=j["offline"],
        problem=j.get("problem"),
    )


def decode_text_content(j: Any) -> m.TextContent:
    return m.TextContent(
        text=j["text"],
    )


def decode_media_content(j: Any) -> m.MediaContent:
    return m.MediaContent(
        kind=m.Kind(j["kind"]),
        media=decode_media(j["media"]),
        forwarded=j.get("forwarded", False),
    )


def decode_location_content(j: Any) -> m.LocationContent:
    return m.LocationContent(
        latitude=float(j["latitude"]),
        longitude=float(j["longitude"]),
        accuracy_meters=j.get("accuracyMeters", 0),
        name=j.get("name", ""),
        address=j.get("address", ""),
        forwarded=j.get("forwarded", False),
    )


def decode_contact_content(j: Any) -> m.ContactContent:
    return m.ContactContent(
        name=j.get("name", ""),
        user=j.get("user", ""),
        phones=j.get("phones", []),
        emails=j.get("emails", []),
        forwarded=j.get("forwarded", False),
    )


def decode_reaction_content(j: Any) -> m.ReactionContent:
    return m.ReactionContent(
        emoji=j["emoji"],
    )


def decode_edit_content(j: Any) -> m.EditContent:
    return m.EditContent(
        text=j["text"],
        custom_type=j.get("customType", ""),
        data=j.get("data"),
    )


def decode_delete_content(j: Any) -> m.DeleteContent:
    return m.DeleteContent(
    )


def decode_timer_content(j: Any) -> m.TimerContent:
    return m.TimerContent(
        seconds=j["seconds"],
    )


def decode_custom_content(j: Any) -> m.CustomContent:
    return m.CustomContent(
        custom_type=j["customType"],
        data=j.get("data"),
        text=j.get("text", ""),
        forwarded=j.get("forwarded", False),
    )


def decode_raw_content(j: Any) -> m.RawContent:
    return m.RawContent(
        kind=m.Kind(j["kind"]),
        payload=b"" if j.get("payload") is None else v.decode_bytes(j["payload"]),
    )


def decode_message(j: Any) -> m.Message:
    return m.Message(
        id=j["id"],
        sender=decode_device(j["sender"]),
        conversation=j["conversation"],
        content=decode_content(j["content"]),
        text=j.get("text"),
        seq=j["seq"],
        order=j["order"],
        time=v.decode_time(j["time"]),
        clock=j["clock"],
        protection=m.Protection(j["protection"]),
        reply_to=j.get("replyTo"),
        replaces=j.get("replaces", False),
        mentions=j.get("mentions", []),
        removed_by=j.get("removedBy"),
        lifetime=None if j.get("lifetime") is None else decode_timer_change(j["lifetime"]),
    )


def decode_post(j: Any) -> m.Post:
    return m.Post(
        id=j["id"],
        sender=decode_device(j["sender"]),
        group=j["group"],
        content=decode_content(j["content"]),
        text=j.get("text"),
        order=j["order"],
        time=v.decode_time(j["time"]),
        reply_to=j.get("replyTo"),
        mentions=j.get("mentions", []),
        removed_by=j.get("removedBy"),
        lifetime=None if j.get("lifetime") is None else decode_timer_change(j["lifetime"]),
    )


def decode_receipt(j: Any) -> m.Receipt:
    return m.Receipt(
        conversation=j["conversation"],
        by=j["by"],
        seq=j["seq"],
        delivered_up_to=j["deliveredUpTo"],
        read_up_to=j["readUpTo"],
        undelivered=[] if j.get("undelivered") is None else [decode_order_range(x) for x in j["undelivered"]],
    )


def decode_settled(j: Any) -> m.Settled:
    return m.Settled(
        id=j["id"],
        to=j["to"],
        sent=None if j.get("sent") is None else decode_sent(j["sent"]),
        error=None if j.get("error") is None else decode_failure(j["error"]),
    )


def decode_delayed(j: Any) -> m.Delayed:
    return m.Delayed(
        id=j["id"],
        to=j["to"],
        error=decode_failure(j["error"]),
        retry_at=v.decode_time(j["retryAt"]),
    )


def decode_group_changed(j: Any) -> m.GroupChanged:
    return m.GroupChanged(
        group=j["group"],
        change=m.GroupChange(j["change"]),
        by=j["by"],
        members=[decode_member(x) for x in j["members"]],
        seq=j["seq"],
        order=j["order"],
        time=v.decode_time(j["time"]),
        channel=j["channel"],
        settings=None if j.get("settings") is None else decode_group_settings(j["settings"]),
        data=j.get("data"),
        past_visible=j.get("pastVisible", False),
        closed=j.get("closed", False),
    )


def decode_typing(j: Any) -> m.Typing:
    return m.Typing(
        sender=decode_device(j["sender"]),
        conversation=j["conversation"],
        active=j["active"],
        id=j.get("id"),
        draft=j.get("draft"),
    )


def decode_presence(j: Any) -> m.Presence:
    return m.Presence(
        user=j["user"],
        online=j["online"],
        last_seen=None if j.get("lastSeen") is None else v.decode_time(j["lastSeen"]),
    )


def decode_signal(j: Any) -> m.Signal:
    return m.Signal(
        sender=decode_device(j["sender"]),
        payload=v.decode_bytes(j["payload"]),
        protection=m.Protection(j["protection"]),
    )


def decode_state_changed(j: Any) -> m.StateChanged:
    return m.StateChanged(
        status=decode_status(j["status"]),
    )


def decode_drained(j: Any) -> m.Drained:
    return m.Drained(
        seq=j["seq"],
        skipped=j["skipped"],
    )


def decode_devices_changed(j: Any) -> m.DevicesChanged:
    return m.DevicesChanged(
        seq=j["seq"],
        linked=[decode_device_info(x) for x in j["linked"]],
        unlinked=j["unlinked"],
    )


def decode_refused(j: Any) -> m.Refused:
    return m.Refused(
        what=j["what"],
        error=decode_failure(j["error"]),
    )


def decode_unsubscribed(j: Any) -> m.Unsubscribed:
    return m.Unsubscribed(
        group=j["group"],
        error=decode_failure(j["error"]),
    )


def decode_trust_changed(j: Any) -> m.TrustChanged:
    return m.TrustChanged(
        change=m.TrustChange(j["change"]),
        device=decode_device(j["device"]),
        history=b"" if j.get("history") is None else v.decode_bytes(j["history"]),
    )


def decode_readability(j: Any) -> m.Readability:
    return m.Readability(
        id=j["id"],
        conversation=j["conversation"],
        users=j["users"],
        readable=j["readable"],
    )


def decode_readers_added(j: Any) -> m.ReadersAdded:
    return m.ReadersAdded(
        users=j["users"],
        source=m.ReaderSource(j["source"]),
        group=j.get("group"),
        by=j.get("by"),
    )


def decode_vault_changed(j: Any) -> m.VaultChanged:
    return m.VaultChanged(
        change=m.VaultChange(j["change"]),
    )


def decode_content(j: Any) -> m.Content:
    tag = j["type"]
    if tag == "text":
        return decode_text_content(j)
    if tag == "media":
        return decode_media_content(j)
    if tag == "location":
        return decode_location_content(j)
    if tag == "contact":
        return decode_contact_content(j)
    if tag == "reaction":
        return decode_reaction_content(j)
    if tag == "edit":
        return decode_edit_content(j)
    if tag == "delete":
        return decode_delete_content(j)
    if tag == "timer":
        return decode_timer_content(j)
    if tag == "custom":
        return decode_custom_content(j)
    if tag == "raw":
        return decode_raw_content(j)
    return m.UnknownContent(tag)


def decode_event(j: Any) -> m.Event:
    tag = j["type"]
    if tag == "message":
        return decode_message(j)
    if tag == "post":
        return decode_post(j)
    if tag == "receipt":
        return decode_receipt(j)
    if tag == "settled":
        return decode_settled(j)
    if tag == "delayed":
        return decode_delayed(j)
    if tag == "groupChanged":
        return decode_group_changed(j)
    if tag == "typing":
        return decode_typing(j)
    if tag == "presence":
        return decode_presence(j)
    if tag == "signal":
        return decode_signal(j)
    if tag == "stateChanged":
        return decode_state_changed(j)
    if tag == "drained":
        return decode_drained(j)
    if tag == "devicesChanged":
        return decode_devices_changed(j)
    if tag == "refused":
        return decode_refused(j)
    if tag == "unsubscribed":
        return decode_unsubscribed(j)
    if tag == "trustChanged":
        return decode_trust_changed(j)
    if tag == "readability":
        return decode_readability(j)
    if tag == "readersAdded":
        return decode_readers_added(j)
    if tag == "vaultChanged":
        return decode_vault_changed(j)
    return m.UnknownEvent(tag)


ENCODERS: dict[type, Callable[[Any], dict[str, Any]]] = {
    m.Device: lambda x: {
        "user": x.user,
        "device": x.device,
    },
    m.DevicePayload: lambda x: {
        "device": x.device,
        "payload": v.encode_bytes("payload", x.payload),
    },
    m.Media: lambda x: {
        "id": x.id,
        "key": v.encode_bytes("key", x.key or None),
        "sha256": x.sha256,
        "contentType": x.content_type or None,
        "size": x.size or None,
        "name": x.name or None,
        "width": x.width or None,
        "height": x.height or None,
        "durationMs": x.duration_ms or None,
        "thumbnail": v.encode_bytes("thumbnail", x.thumbnail or None),
        "caption": x.caption or None,
    },
    m.TimerChange: lambda x: {
        "seconds": x.seconds,
        "clock": x.clock,
    },
    m.ReportedMessage: lambda x: {
        "id": x.id,
        "content": x.content,
    },
    m.WebPushKeys: lambda x: {
        "p256dh": x.p256dh,
        "auth": x.auth,
    },
    m.WebPushTarget: lambda x: {
        "endpoint": x.endpoint,
        "keys": x.keys,
    },
    m.ApnsTarget: lambda x: {
        "token": x.token,
        "sandbox": x.sandbox or None,
    },
    m.FcmTarget: lambda x: {
        "token": x.token,
    },
    m.TextContent: lambda x: {
        "type": "text",
        "text": x.text,
    },
    m.MediaContent: lambda x: {
        "type": "media",
        "kind": x.kind,
        "media": x.media,
        "forwarded": x.forwarded or None,
    },
    m.LocationContent: lambda x: {
        "type": "location",
        "latitude": x.latitude,
        "longitude": x.longitude,
        "accuracyMeters": x.accuracy_meters or None,
        "name": x.name or None,
        "address": x.address or None,
        "forwarded": x.forwarded or None,
    },
    m.ContactContent: lambda x: {
        "type": "contact",
        "name": x.name or None,
        "user": x.user or None,
        "phones": x.phones or None,
        "emails": x.emails or None,
        "forwarded": x.forwarded or None,
    },
    m.ReactionContent: lambda x: {
        "type": "reaction",
        "emoji": x.emoji,
    },
    m.EditContent: lambda x: {
        "type": "edit",
        "text": x.text,
        "customType": x.custom_type or None,
        "data": x.data,
    },
    m.DeleteContent: lambda x: {
        "type": "delete",
    },
    m.TimerContent: lambda x: {
        "type": "timer",
        "seconds": x.seconds,
    },
    m.CustomContent: lambda x: {
        "type": "custom",
        "customType": x.custom_type,
        "data": x.data,
        "text": x.text or None,
        "forwarded": x.forwarded or None,
    },
    m.RawContent: lambda x: {
        "type": "raw",
        "kind": x.kind,
        "payload": v.encode_bytes("payload", x.payload or None),
    },
}
