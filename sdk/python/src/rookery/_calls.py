# Code generated from sdk/schema/schema.yaml by make sdk-generate. DO NOT EDIT.
"""The options and calls of both clients."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from datetime import datetime, timedelta
from os import PathLike
from typing import IO, Any
from uuid import UUID

from . import _codec as c
from . import _values as v
from . import models as m


class Calls(ABC):
    @abstractmethod
    def _open(self, config: dict[str, Any]) -> None: ...

    @abstractmethod
    def _call(self, name: str, args: dict[str, Any], timeout: v.Timeout, progress: v.Progress | None = None) -> Any: ...

    def __init__(
        self,
        url: str,
        *,
        user: str = "",
        password: str = "",
        store: PathLike[str] | str = "",
        encrypt: bool = False,
        token_source: v.TokenSource | None = None,
        issuer_token: v.TokenSource | None = None,
        credentials: v.TokenSource | None = None,
        device_name: str = "",
        client_name: str = "",
        replace_oldest: bool = False,
        invite: str = "",
        ca_file: PathLike[str] | str = "",
        heartbeat: float | timedelta | None = None,
        queue_limit: int = 0,
        ack_delay: float | timedelta | None = None,
        backoff: float | timedelta | None = None,
        max_backoff: float | timedelta | None = None,
        allow_plaintext: bool = False,
    ) -> None:
        """Where and as whom to connect.

        Args:
            url: The server, such as https://chat.example.org.
            password: Links a device if the store has none, and is checked otherwise. Leave it out to start offline.
            store: The file that holds the device, its keys and its unsent messages. Without one, or with :memory:, each run is a new device.
            encrypt: Encrypts end to end wherever the other side has keys. It needs a store.
            token_source: The application supplies the tokens of a device that is already linked.
            issuer_token: The application supplies an identity provider's token in place of the password.
            credentials: The application supplies its backend's answer to linking a device, as JSON text, if the store has no device.
            client_name: The program's name and version, in at most 64 bytes.
            replace_oldest: At the limit of devices, unlinks the one that was seen least recently.
            invite: The invitation that registering may need.
            ca_file: A PEM file of the certificate authorities to trust in place of the system's.
            queue_limit: How many messages may wait for a result. The default is 1,024.
            allow_plaintext: Lets a client without encryption write into conversations that others encrypt. The server can read those messages.
        """
        self._open({
            "url": url,
            "user": user or None,
            "password": password or None,
            "store": store or None,
            "encrypt": encrypt or None,
            "tokenSource": token_source or None,
            "issuerToken": issuer_token or None,
            "credentials": credentials or None,
            "deviceName": device_name or None,
            "clientName": client_name or None,
            "replaceOldest": replace_oldest or None,
            "invite": invite or None,
            "caFile": ca_file or None,
            "heartbeat": v.encode_duration("heartbeat", heartbeat),
            "queueLimit": queue_limit or None,
            "ackDelay": v.encode_duration("ack_delay", ack_delay),
            "backoff": v.encode_duration("backoff", backoff),
            "maxBackoff": v.encode_duration("max_backoff", max_backoff),
            "allowPlaintext": allow_plaintext or None,
        })

    def status(self, *, timeout: v.Timeout = None) -> m.Status:
        """Returns the state of the connection."""
        answer = self._call("status", {}, timeout)
        return c.decode_status(answer["result"])

    def server_time(self, *, timeout: v.Timeout = None) -> datetime | None:
        """Returns the time by the server's clock, once the client has been online."""
        answer = self._call("serverTime", {}, timeout)
        return None if answer.get("result") is None else v.decode_time(answer["result"])

    def wake(self, *, timeout: v.Timeout = None) -> None:
        """Tells the client that the network has changed or the machine has woken up."""
        self._call("wake", {}, timeout)

    def send(
        self,
        to: str,
        content: str | m.Content,
        *,
        reply_to: UUID | str | None = None,
        id: UUID | str | None = None,
        ttl: float | timedelta | None = None,
        push: m.Push | None = None,
        mentions: Sequence[str] = (),
        media: Sequence[str] = (),
        payloads: Sequence[m.DevicePayload] = (),
        after: str | None = None,
        lifetime: m.TimerChange | None = None,
        timeout: v.Timeout = None,
    ) -> m.Sent:
        """Stores a message, and waits until the server has it on disk. If the wait is cancelled, the message is still sent, and its result arrives as a Settled event.

        Args:
            to: A user's or a group's id.
            reply_to: The id of another message.
            id: A UUID. The server accepts each id once.
            ttl: How long the message may wait for a device.
            mentions: The users to notify even if they have muted the group.
            media: The ids of further files that must live as long as the message.
            payloads: A payload for each device, for raw content without one.
            after: The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
            lifetime: The conversation's last timer, which an encrypted message repeats for devices that have missed it.
        """
        answer = self._call("send", {
            "to": to,
            "content": content,
            "replyTo": reply_to,
            "id": id,
            "ttl": v.encode_duration("ttl", ttl),
            "push": push,
            "mentions": mentions or None,
            "media": media or None,
            "payloads": payloads or None,
            "after": after,
            "lifetime": lifetime,
        }, timeout)
        return c.decode_sent(answer["result"])

    def queue(
        self,
        to: str,
        content: str | m.Content,
        *,
        reply_to: UUID | str | None = None,
        id: UUID | str | None = None,
        ttl: float | timedelta | None = None,
        push: m.Push | None = None,
        mentions: Sequence[str] = (),
        media: Sequence[str] = (),
        payloads: Sequence[m.DevicePayload] = (),
        after: str | None = None,
        lifetime: m.TimerChange | None = None,
        timeout: v.Timeout = None,
    ) -> str:
        """Stores a message and returns its id. Its result arrives as a Settled event.

        Args:
            to: A user's or a group's id.
            reply_to: The id of another message.
            id: A UUID. The server accepts each id once.
            ttl: How long the message may wait for a device.
            mentions: The users to notify even if they have muted the group.
            media: The ids of further files that must live as long as the message.
            payloads: A payload for each device, for raw content without one.
            after: The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
            lifetime: The conversation's last timer, which an encrypted message repeats for devices that have missed it.
        """
        answer: dict[str, str] = self._call("queue", {
            "to": to,
            "content": content,
            "replyTo": reply_to,
            "id": id,
            "ttl": v.encode_duration("ttl", ttl),
            "push": push,
            "mentions": mentions or None,
            "media": media or None,
            "payloads": payloads or None,
            "after": after,
            "lifetime": lifetime,
        }, timeout)
        return answer["result"]

    def unsent(self, *, timeout: v.Timeout = None) -> Sequence[m.Unsent]:
        """Returns the messages that have no result yet."""
        answer = self._call("unsent", {}, timeout)
        return [c.decode_unsent(x) for x in answer["result"]]

    def forward(self, content: str | m.Content, *, timeout: v.Timeout = None) -> m.Content:
        """Returns the content to send for a forward, and renews its file. It does not mark it as forwarded."""
        answer = self._call("forward", {
            "content": content,
        }, timeout)
        return c.decode_content(answer["result"])

    def read(self, conversation: str, order: int, *, timeout: v.Timeout = None) -> None:
        """Marks a conversation as read up to an order."""
        self._call("read", {
            "conversation": conversation,
            "order": order,
        }, timeout)

    def dismiss(
        self,
        conversation: str,
        orders: Sequence[int],
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Takes deleted messages out of the unread count."""
        self._call("dismiss", {
            "conversation": conversation,
            "orders": orders,
        }, timeout)

    def typing(self, conversation: str, active: bool, *, timeout: v.Timeout = None) -> None:
        """Says that the user has started or stopped typing."""
        self._call("typing", {
            "conversation": conversation,
            "active": active,
        }, timeout)

    def stream(
        self,
        conversation: str,
        id: UUID | str,
        text: str,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Shows the whole text so far of the message that will have this UUID. An encrypted conversation shows only typing."""
        self._call("stream", {
            "conversation": conversation,
            "id": id,
            "text": text,
        }, timeout)

    def signal(
        self,
        to: str,
        payload: IO[bytes] | bytes,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Sends bytes to a user's connected devices at most once."""
        self._call("signal", {
            "to": to,
            "payload": v.encode_bytes("payload", payload),
        }, timeout)

    def ring(
        self,
        to: str,
        payload: IO[bytes] | bytes,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Sends a signal that also wakes the user's other devices."""
        self._call("ring", {
            "to": to,
            "payload": v.encode_bytes("payload", payload),
        }, timeout)

    def watch(self, users: Sequence[str], *, timeout: v.Timeout = None) -> None:
        """Replaces the set of users whose presence arrives as events."""
        self._call("watch", {
            "users": users,
        }, timeout)

    def conversations(self, *, timeout: v.Timeout = None) -> Sequence[m.ConversationSummary]:
        """Returns the user's chats and groups, newest first."""
        answer = self._call("conversations", {}, timeout)
        return [c.decode_conversation_summary(x) for x in answer["result"]]

    def inbox(
        self,
        *,
        unread: bool = False,
        limit: int | None = None,
        timeout: v.Timeout = None,
    ) -> m.Inbox:
        """Returns the user's chats and groups with their names, pictures and data, newest first.

        Args:
            unread: Leaves out those without unread messages.
            limit: Returns only so many. The total still covers all.
        """
        answer = self._call("inbox", {
            "unread": unread or None,
            "limit": limit,
        }, timeout)
        return c.decode_inbox(answer["result"])

    def mute(
        self,
        conversation: str,
        *,
        until: datetime | None = None,
        timeout: v.Timeout = None,
    ) -> None:
        """Stops a conversation's notifications."""
        self._call("mute", {
            "conversation": conversation,
            "until": v.encode_time("until", until),
        }, timeout)

    def unmute(self, conversation: str, *, timeout: v.Timeout = None) -> None:
        """Ends a mute."""
        self._call("unmute", {
            "conversation": conversation,
        }, timeout)

    def timers(self, conversation: str, *, timeout: v.Timeout = None) -> m.Timers:
        """Returns the changes of a conversation's disappearing timer."""
        answer = self._call("timers", {
            "conversation": conversation,
        }, timeout)
        return c.decode_timers(answer["result"])

    def history(
        self,
        conversation: str,
        *,
        before: str | None = None,
        after: str | None = None,
        around: UUID | str | None = None,
        limit: int | None = None,
        timeout: v.Timeout = None,
    ) -> m.MessagePage:
        """Returns a page of a conversation, oldest first. Without a cursor or a message's id, it is the newest page."""
        answer = self._call("history", {
            "conversation": conversation,
            "before": before,
            "after": after,
            "around": around,
            "limit": limit,
        }, timeout)
        return c.decode_message_page(answer["result"])

    def search(
        self,
        text: str,
        *,
        conversation: str | None = None,
        before: str | None = None,
        limit: int | None = None,
        timeout: v.Timeout = None,
    ) -> m.MessagePage:
        """Returns the unencrypted messages with all of the words, newest first. Repeat it while the page has a cursor."""
        answer = self._call("search", {
            "text": text,
            "conversation": conversation,
            "before": before,
            "limit": limit,
        }, timeout)
        return c.decode_message_page(answer["result"])

    def clear_history(self, conversation: str, *, timeout: v.Timeout = None) -> None:
        """Deletes the user's own history of a conversation from the server."""
        self._call("clearHistory", {
            "conversation": conversation,
        }, timeout)

    def remove_message(self, conversation: str, id: UUID | str, *, timeout: v.Timeout = None) -> None:
        """Removes a message for everyone."""
        self._call("removeMessage", {
            "conversation": conversation,
            "id": id,
        }, timeout)

    def export_account(self, path: PathLike[str] | str, *, timeout: v.Timeout = None) -> None:
        """Writes a new zip file of all that the server holds about the user."""
        self._call("exportAccount", {
            "path": path,
        }, timeout)

    def upload(
        self,
        *,
        path: PathLike[str] | str | None = None,
        data: IO[bytes] | bytes | None = None,
        kind: m.Kind | None = None,
        name: str | None = None,
        content_type: str | None = None,
        caption: str | None = None,
        width: int | None = None,
        height: int | None = None,
        duration: float | timedelta | None = None,
        thumbnail: IO[bytes] | bytes | None = None,
        plain: bool = False,
        timeout: v.Timeout = None,
        progress: v.Progress | None = None,
    ) -> m.MediaContent:
        """Encrypts and uploads a file, and returns the content to send. An image is reduced, and loses its metadata.

        Args:
            data: The file's bytes, in place of a path. At most 32 MiB.
            kind: By default, the file's content decides. A document is sent as it is.
            thumbnail: A JPEG file of at most 16 KiB.
            plain: Does not encrypt, as profile pictures and group icons need.
        """
        answer = self._call("upload", {
            "path": path,
            "data": v.encode_bytes("data", data),
            "kind": kind,
            "name": name or v.file_name(data),
            "contentType": content_type,
            "caption": caption,
            "width": width,
            "height": height,
            "duration": v.encode_duration("duration", duration),
            "thumbnail": v.encode_bytes("thumbnail", thumbnail),
            "plain": plain or None,
        }, timeout, progress)
        return c.decode_media_content(answer["result"])

    def save_media(
        self,
        media: m.Media,
        directory: PathLike[str] | str,
        *,
        timeout: v.Timeout = None,
        progress: v.Progress | None = None,
    ) -> str:
        """Downloads a file into a directory and returns its path."""
        answer: dict[str, str] = self._call("saveMedia", {
            "media": media,
            "directory": directory,
        }, timeout, progress)
        return answer["result"]

    def save_media_as(
        self,
        media: m.Media,
        path: PathLike[str] | str,
        *,
        timeout: v.Timeout = None,
        progress: v.Progress | None = None,
    ) -> None:
        """Downloads a file to a new path."""
        self._call("saveMediaAs", {
            "media": media,
            "path": path,
        }, timeout, progress)

    def read_media(
        self,
        media: m.Media,
        *,
        timeout: v.Timeout = None,
        progress: v.Progress | None = None,
    ) -> bytes:
        """Returns a file of at most 32 MiB."""
        answer = self._call("readMedia", {
            "media": media,
        }, timeout, progress)
        return v.decode_bytes(answer["result"])

    def download_media(
        self,
        id: UUID | str,
        *,
        limit: int | None = None,
        timeout: v.Timeout = None,
        progress: v.Progress | None = None,
    ) -> bytes:
        """Returns a plain upload, such as a profile picture. The limit is at most 32 MiB."""
        answer = self._call("downloadMedia", {
            "id": id,
            "limit": limit,
        }, timeout, progress)
        return v.decode_bytes(answer["result"])

    def media_link(self, id: UUID | str, *, timeout: v.Timeout = None) -> m.MediaLink:
        """Returns a URL for a file. An encrypted file is served encrypted."""
        answer = self._call("mediaLink", {
            "id": id,
        }, timeout)
        return c.decode_media_link(answer["result"])

    def renew_media(self, id: UUID | str, *, timeout: v.Timeout = None) -> datetime:
        """Restarts a file's time to live and returns its end."""
        answer = self._call("renewMedia", {
            "id": id,
        }, timeout)
        return v.decode_time(answer["result"])

    def delete_media(self, id: UUID | str, *, timeout: v.Timeout = None) -> None:
        """Ends one of the user's uploads."""
        self._call("deleteMedia", {
            "id": id,
        }, timeout)

    def create_group(
        self,
        name: str,
        *,
        members: Sequence[str] = (),
        description: str | None = None,
        icon: str | None = None,
        who_may_send: m.Permission | None = None,
        who_may_add: m.Permission | None = None,
        channel: bool = False,
        encrypted: bool = False,
        past_visible: bool = False,
        data: dict[str, Any] | None = None,
        idempotency_key: UUID | str | None = None,
        timeout: v.Timeout = None,
    ) -> m.CreatedGroup:
        """Creates a group or a channel that this user owns."""
        answer = self._call("createGroup", {
            "name": name,
            "members": members or None,
            "description": description,
            "icon": icon,
            "whoMaySend": who_may_send,
            "whoMayAdd": who_may_add,
            "channel": channel or None,
            "encrypted": encrypted or None,
            "pastVisible": past_visible or None,
            "data": data,
            "idempotencyKey": idempotency_key,
        }, timeout)
        return c.decode_created_group(answer["result"])

    def update_group(
        self,
        group: str,
        *,
        name: str | None = None,
        description: str | None = None,
        icon: str | None = None,
        who_may_send: m.Permission | None = None,
        who_may_add: m.Permission | None = None,
        encrypted: bool | None = None,
        past_visible: bool | None = None,
        data: dict[str, Any] | None = None,
        timeout: v.Timeout = None,
    ) -> m.Group:
        """Changes the given settings of a group."""
        answer = self._call("updateGroup", {
            "group": group,
            "name": name,
            "description": description,
            "icon": icon,
            "whoMaySend": who_may_send,
            "whoMayAdd": who_may_add,
            "encrypted": encrypted,
            "pastVisible": past_visible,
            "data": data,
        }, timeout)
        return c.decode_group(answer["result"])

    def group(self, group: str, *, timeout: v.Timeout = None) -> m.Group:
        """Returns a group."""
        answer = self._call("group", {
            "group": group,
        }, timeout)
        return c.decode_group(answer["result"])

    def groups(self, *, timeout: v.Timeout = None) -> Sequence[m.Group]:
        """Returns the user's groups."""
        answer = self._call("groups", {}, timeout)
        return [c.decode_group(x) for x in answer["result"]]

    def delete_group(self, group: str, *, timeout: v.Timeout = None) -> None:
        """Deletes a group for all members."""
        self._call("deleteGroup", {
            "group": group,
        }, timeout)

    def join_group(self, group: str, code: str, *, timeout: v.Timeout = None) -> None:
        """Joins a group by invitation."""
        self._call("joinGroup", {
            "group": group,
            "code": code,
        }, timeout)

    def leave_group(self, group: str, *, timeout: v.Timeout = None) -> None:
        """Leaves a group."""
        self._call("leaveGroup", {
            "group": group,
        }, timeout)

    def members(self, group: str, *, timeout: v.Timeout = None) -> Sequence[m.Member]:
        """Returns a group's members."""
        answer = self._call("members", {
            "group": group,
        }, timeout)
        return [c.decode_member(x) for x in answer["result"]]

    def add_member(self, group: str, user: str, *, timeout: v.Timeout = None) -> None:
        """Adds a user to a group."""
        self._call("addMember", {
            "group": group,
            "user": user,
        }, timeout)

    def add_members(self, group: str, users: Sequence[str], *, timeout: v.Timeout = None) -> Sequence[m.NotAdded]:
        """Adds up to 256 users to a group with one event, and returns those who were refused."""
        answer = self._call("addMembers", {
            "group": group,
            "users": users,
        }, timeout)
        return [c.decode_not_added(x) for x in answer["result"]]

    def remove_member(self, group: str, user: str, *, timeout: v.Timeout = None) -> None:
        """Removes a member."""
        self._call("removeMember", {
            "group": group,
            "user": user,
        }, timeout)

    def set_role(
        self,
        group: str,
        user: str,
        role: m.Role,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Changes a member's role."""
        self._call("setRole", {
            "group": group,
            "user": user,
            "role": role,
        }, timeout)

    def ban_member(self, group: str, user: str, *, timeout: v.Timeout = None) -> None:
        """Removes a member and keeps them out."""
        self._call("banMember", {
            "group": group,
            "user": user,
        }, timeout)

    def lift_ban(self, group: str, user: str, *, timeout: v.Timeout = None) -> None:
        """Lets a user join a group again."""
        self._call("liftBan", {
            "group": group,
            "user": user,
        }, timeout)

    def bans(self, group: str, *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns the users who are banned from a group."""
        answer: dict[str, Sequence[str]] = self._call("bans", {
            "group": group,
        }, timeout)
        return answer["result"]

    def create_invite(
        self,
        group: str,
        *,
        ttl: float | timedelta | None = None,
        timeout: v.Timeout = None,
    ) -> m.Invite:
        """Makes an invitation to a group."""
        answer = self._call("createInvite", {
            "group": group,
            "ttl": v.encode_duration("ttl", ttl),
        }, timeout)
        return c.decode_invite(answer["result"])

    def invites(self, group: str, *, timeout: v.Timeout = None) -> Sequence[m.OpenInvite]:
        """Returns a group's invitations."""
        answer = self._call("invites", {
            "group": group,
        }, timeout)
        return [c.decode_open_invite(x) for x in answer["result"]]

    def revoke_invite(self, group: str, code: str, *, timeout: v.Timeout = None) -> None:
        """Ends an invitation by its code or id."""
        self._call("revokeInvite", {
            "group": group,
            "code": code,
        }, timeout)

    def group_history(
        self,
        group: str,
        *,
        after: int = 0,
        limit: int | None = None,
        timeout: v.Timeout = None,
    ) -> m.HistoryPage:
        """Returns a group's log after an order. It does not decrypt."""
        answer = self._call("groupHistory", {
            "group": group,
            "after": after or None,
            "limit": limit,
        }, timeout)
        return c.decode_history_page(answer["result"])

    def group_receipts(self, group: str, order: int, *, timeout: v.Timeout = None) -> m.GroupReceipts:
        """Returns who has received and read one of the user's messages."""
        answer = self._call("groupReceipts", {
            "group": group,
            "order": order,
        }, timeout)
        return c.decode_group_receipts(answer["result"])

    def subscribe(self, channel: str, *, after: int = 0, timeout: v.Timeout = None) -> None:
        """Follows a channel's posts after an order. The store keeps the subscription."""
        self._call("subscribe", {
            "channel": channel,
            "after": after or None,
        }, timeout)

    def unsubscribe(self, channel: str, *, timeout: v.Timeout = None) -> None:
        """Stops following a channel."""
        self._call("unsubscribe", {
            "channel": channel,
        }, timeout)

    def drain_channels(self, *, timeout: v.Timeout = None) -> None:
        """Waits until the application has handled the posts that waited."""
        self._call("drainChannels", {}, timeout)

    def profile(self, user: str, *, timeout: v.Timeout = None) -> m.Profile:
        """Returns a user's profile."""
        answer = self._call("profile", {
            "user": user,
        }, timeout)
        return c.decode_profile(answer["result"])

    def update_profile(
        self,
        *,
        name: str | None = None,
        picture: str | None = None,
        about: str | None = None,
        last_seen_for: m.Privacy | None = None,
        who_may_add: m.Privacy | None = None,
        read_receipts_for: m.Privacy | None = None,
        timeout: v.Timeout = None,
    ) -> m.Profile:
        """Changes the given parts of the user's profile. Read receipts are for everyone or nobody, and groups always get them."""
        answer = self._call("updateProfile", {
            "name": name,
            "picture": picture,
            "about": about,
            "lastSeenFor": last_seen_for,
            "whoMayAdd": who_may_add,
            "readReceiptsFor": read_receipts_for,
        }, timeout)
        return c.decode_profile(answer["result"])

    def devices(self, *, timeout: v.Timeout = None) -> Sequence[m.DeviceInfo]:
        """Returns the user's devices."""
        answer = self._call("devices", {}, timeout)
        return [c.decode_device_info(x) for x in answer["result"]]

    def unlink(self, device: int, *, timeout: v.Timeout = None) -> None:
        """Removes one of the user's devices. Removing this one logs out."""
        self._call("unlink", {
            "device": device,
        }, timeout)

    def logout(self, *, discard: bool = False, timeout: v.Timeout = None) -> None:
        """Sends what is queued, saves the vault, unlinks this device and empties the store. It fails with the reason unsent if something would be lost.

        Args:
            discard: Logs out even if that loses messages.
        """
        self._call("logout", {
            "discard": discard or None,
        }, timeout)

    def change_password(self, old: str, replacement: str, *, timeout: v.Timeout = None) -> None:
        """Replaces the password."""
        self._call("changePassword", {
            "old": old,
            "replacement": replacement,
        }, timeout)

    def change_password_and_logout_others(self, old: str, replacement: str, *, timeout: v.Timeout = None) -> None:
        """Replaces the password and unlinks the other devices."""
        self._call("changePasswordAndLogoutOthers", {
            "old": old,
            "replacement": replacement,
        }, timeout)

    def delete_account(self, password: str, *, timeout: v.Timeout = None) -> None:
        """Deletes the account."""
        self._call("deleteAccount", {
            "password": password,
        }, timeout)

    def delete_account_with_issuer_token(self, token: str, *, timeout: v.Timeout = None) -> None:
        """Deletes an account of an identity provider."""
        self._call("deleteAccountWithIssuerToken", {
            "token": token,
        }, timeout)

    def contact_list(self, *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns the user's contacts."""
        answer: dict[str, Sequence[str]] = self._call("contactList", {}, timeout)
        return answer["result"]

    def add_contact(self, user: str, *, timeout: v.Timeout = None) -> None:
        """Adds a contact."""
        self._call("addContact", {
            "user": user,
        }, timeout)

    def remove_contact(self, user: str, *, timeout: v.Timeout = None) -> None:
        """Removes a contact."""
        self._call("removeContact", {
            "user": user,
        }, timeout)

    def lookup_users(self, users: Sequence[str], *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns those of the ids that are registered."""
        answer: dict[str, Sequence[str]] = self._call("lookupUsers", {
            "users": users,
        }, timeout)
        return answer["result"]

    def lookup_users_any_case(self, users: Sequence[str], *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns the accounts with these ids in any case."""
        answer: dict[str, Sequence[str]] = self._call("lookupUsersAnyCase", {
            "users": users,
        }, timeout)
        return answer["result"]

    def search_users(self, text: str, *, timeout: v.Timeout = None) -> Sequence[m.FoundUser]:
        """Finds users by the start of a name. The server needs the setting directory."""
        answer = self._call("searchUsers", {
            "text": text,
        }, timeout)
        return [c.decode_found_user(x) for x in answer["result"]]

    def block(self, user: str, *, timeout: v.Timeout = None) -> None:
        """Hides this user from another and drops that user's messages."""
        self._call("block", {
            "user": user,
        }, timeout)

    def unblock(self, user: str, *, timeout: v.Timeout = None) -> None:
        """Ends a block."""
        self._call("unblock", {
            "user": user,
        }, timeout)

    def report(
        self,
        user: str,
        reason: str,
        *,
        conversation: str | None = None,
        messages: Sequence[m.ReportedMessage] = (),
        timeout: v.Timeout = None,
    ) -> str:
        """Reports a user to the operator and returns the report's id. Up to 20 messages go along in plaintext."""
        answer: dict[str, str] = self._call("report", {
            "user": user,
            "reason": reason,
            "conversation": conversation,
            "messages": messages or None,
        }, timeout)
        return answer["result"]

    def post_status(
        self,
        content: str | m.Content,
        *,
        only: Sequence[str] | None = None,
        exclude: Sequence[str] | None = None,
        timeout: v.Timeout = None,
    ) -> str:
        """Shows a post to the user's contacts and returns its id."""
        answer: dict[str, str] = self._call("postStatus", {
            "content": content,
            "only": only,
            "exclude": exclude,
        }, timeout)
        return answer["result"]

    def status_posts(self, *, timeout: v.Timeout = None) -> Sequence[m.StatusPost]:
        """Returns the status posts that the user may see."""
        answer = self._call("statusPosts", {}, timeout)
        return [c.decode_status_post(x) for x in answer["result"]]

    def view_status(self, id: UUID | str, *, timeout: v.Timeout = None) -> None:
        """Tells a post's author that the user has seen it."""
        self._call("viewStatus", {
            "id": id,
        }, timeout)

    def status_viewers(self, id: UUID | str, *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns who has seen one of the user's posts."""
        answer: dict[str, Sequence[str]] = self._call("statusViewers", {
            "id": id,
        }, timeout)
        return answer["result"]

    def delete_status(self, id: UUID | str, *, timeout: v.Timeout = None) -> None:
        """Deletes one of the user's posts."""
        self._call("deleteStatus", {
            "id": id,
        }, timeout)

    def set_push_target(
        self,
        *,
        web_push: m.WebPushTarget | None = None,
        apns: m.ApnsTarget | None = None,
        fcm: m.FcmTarget | None = None,
        shared: bool = False,
        badges: bool = False,
        timeout: v.Timeout = None,
    ) -> None:
        """Sets where this device gets notifications. Call it at every start, with one target.

        Args:
            shared: Lets other accounts keep this token.
            badges: Asks for notifications that only change the badge.
        """
        self._call("setPushTarget", {
            "webPush": web_push,
            "apns": apns,
            "fcm": fcm,
            "shared": shared or None,
            "badges": badges or None,
        }, timeout)

    def delete_push_target(self, *, timeout: v.Timeout = None) -> None:
        """Stops this device's notifications."""
        self._call("deletePushTarget", {}, timeout)

    def vapid_key(self, *, timeout: v.Timeout = None) -> str:
        """Returns the server's key for Web Push."""
        answer: dict[str, str] = self._call("vapidKey", {}, timeout)
        return answer["result"]

    def encryption_status(self, *, timeout: v.Timeout = None) -> m.EncryptionStatus:
        """Waits until the device has published its keys and returns its state."""
        answer = self._call("encryptionStatus", {}, timeout)
        return c.decode_encryption_status(answer["result"])

    def is_encrypted(self, conversation: str, *, timeout: v.Timeout = None) -> bool:
        """Says whether a message to a conversation would be encrypted."""
        answer: dict[str, bool] = self._call("isEncrypted", {
            "conversation": conversation,
        }, timeout)
        return answer["result"]

    def has_reader(self, user: str, *, timeout: v.Timeout = None) -> bool:
        """Says whether another user has an approved device."""
        answer: dict[str, bool] = self._call("hasReader", {
            "user": user,
        }, timeout)
        return answer["result"]

    def approve(self, code: str, *, timeout: v.Timeout = None) -> int:
        """Approves the user's device that shows this code and returns its number."""
        answer: dict[str, int] = self._call("approve", {
            "code": code,
        }, timeout)
        return answer["result"]

    def send_history(
        self,
        device: int,
        pointer: IO[bytes] | bytes,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Passes up to 16 KiB to an approved device of this user."""
        self._call("sendHistory", {
            "device": device,
            "pointer": v.encode_bytes("pointer", pointer),
        }, timeout)

    def safety(self, user: str, *, timeout: v.Timeout = None) -> m.Safety:
        """Returns the safety number with a user."""
        answer = self._call("safety", {
            "user": user,
        }, timeout)
        return c.decode_safety(answer["result"])

    def set_verified(
        self,
        user: str,
        number: str,
        verified: bool,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Marks a safety number as verified or not. Either accepts a change."""
        self._call("setVerified", {
            "user": user,
            "number": number,
            "verified": verified,
        }, timeout)

    def send_again(self, id: UUID | str, user: str, *, timeout: v.Timeout = None) -> None:
        """Sends a message again to a user who has reset the account key. Ask the person first."""
        self._call("sendAgain", {
            "id": id,
            "user": user,
        }, timeout)

    def reset_account_key(self, *, timeout: v.Timeout = None) -> None:
        """Makes a new account key and unlinks the devices of the old one."""
        self._call("resetAccountKey", {}, timeout)

    def allow_plaintext(self, *, conversation: str | None = None, timeout: v.Timeout = None) -> None:
        """Allows plaintext in a conversation or in status posts while the server forbids encryption. Ask the person first."""
        self._call("allowPlaintext", {
            "conversation": conversation,
        }, timeout)

    def unannounced_contacts(self, *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns the contacts that no approved device has added."""
        answer: dict[str, Sequence[str]] = self._call("unannouncedContacts", {}, timeout)
        return answer["result"]

    def flush_keys(self, *, timeout: v.Timeout = None) -> None:
        """Waits until the encryption's own messages are sent."""
        self._call("flushKeys", {}, timeout)

    def create_recovery_key(
        self,
        *,
        history: IO[bytes] | bytes | None = None,
        overwrite: bool = False,
        key: str = "",
        timeout: v.Timeout = None,
    ) -> str:
        """Makes the account's vault or gives it a new key. The client does not keep the key.

        Args:
            history: The application's history file so far.
            overwrite: Allows destroying a vault that this device cannot open.
            key: A key from newRecoveryKey that the user has saved.
        """
        answer: dict[str, str] = self._call("createRecoveryKey", {
            "history": v.encode_bytes("history", history),
            "overwrite": overwrite or None,
            "key": key or None,
        }, timeout)
        return answer["result"]

    def new_recovery_key(self, *, timeout: v.Timeout = None) -> str:
        """Returns a key that opens nothing until createRecoveryKey gets it."""
        answer: dict[str, str] = self._call("newRecoveryKey", {}, timeout)
        return answer["result"]

    def add_to_vault(self, history: IO[bytes] | bytes, *, timeout: v.Timeout = None) -> None:
        """Adds the messages of a history file that the vault lacks."""
        self._call("addToVault", {
            "history": v.encode_bytes("history", history),
        }, timeout)

    def recover(self, key: str, *, timeout: v.Timeout = None) -> m.Recovered:
        """Restores the account key and the history from the vault."""
        answer = self._call("recover", {
            "key": key,
        }, timeout)
        return c.decode_recovered(answer["result"])

    def vault_status(self, *, timeout: v.Timeout = None) -> m.VaultStatus:
        """Returns the state of the vault."""
        answer = self._call("vaultStatus", {}, timeout)
        return c.decode_vault_status(answer["result"])

    def flush_vault(self, *, timeout: v.Timeout = None) -> None:
        """Saves what is pending."""
        self._call("flushVault", {}, timeout)

    def delete_vault(self, *, timeout: v.Timeout = None) -> None:
        """Deletes the vault and ends its recovery key."""
        self._call("deleteVault", {}, timeout)

    def forget_messages(
        self,
        conversation: str,
        ids: Sequence[UUID | str],
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Removes messages from the vault."""
        self._call("forgetMessages", {
            "conversation": conversation,
            "ids": ids,
        }, timeout)

    def forget_conversation(self, conversation: str, *, timeout: v.Timeout = None) -> None:
        """Removes a conversation from the vault."""
        self._call("forgetConversation", {
            "conversation": conversation,
        }, timeout)

    def adopt_timer(
        self,
        conversation: str,
        timer: m.TimerChange,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Makes the vault obey a timer whose message this device never got."""
        self._call("adoptTimer", {
            "conversation": conversation,
            "timer": timer,
        }, timeout)


class AsyncCalls(ABC):
    @abstractmethod
    def _open(self, config: dict[str, Any]) -> None: ...

    @abstractmethod
    async def _call(self, name: str, args: dict[str, Any], timeout: v.Timeout, progress: v.Progress | None = None) -> Any: ...

    def __init__(
        self,
        url: str,
        *,
        user: str = "",
        password: str = "",
        store: PathLike[str] | str = "",
        encrypt: bool = False,
        token_source: v.AsyncTokenSource | None = None,
        issuer_token: v.AsyncTokenSource | None = None,
        credentials: v.AsyncTokenSource | None = None,
        device_name: str = "",
        client_name: str = "",
        replace_oldest: bool = False,
        invite: str = "",
        ca_file: PathLike[str] | str = "",
        heartbeat: float | timedelta | None = None,
        queue_limit: int = 0,
        ack_delay: float | timedelta | None = None,
        backoff: float | timedelta | None = None,
        max_backoff: float | timedelta | None = None,
        allow_plaintext: bool = False,
    ) -> None:
        """Where and as whom to connect.

        Args:
            url: The server, such as https://chat.example.org.
            password: Links a device if the store has none, and is checked otherwise. Leave it out to start offline.
            store: The file that holds the device, its keys and its unsent messages. Without one, or with :memory:, each run is a new device.
            encrypt: Encrypts end to end wherever the other side has keys. It needs a store.
            token_source: The application supplies the tokens of a device that is already linked.
            issuer_token: The application supplies an identity provider's token in place of the password.
            credentials: The application supplies its backend's answer to linking a device, as JSON text, if the store has no device.
            client_name: The program's name and version, in at most 64 bytes.
            replace_oldest: At the limit of devices, unlinks the one that was seen least recently.
            invite: The invitation that registering may need.
            ca_file: A PEM file of the certificate authorities to trust in place of the system's.
            queue_limit: How many messages may wait for a result. The default is 1,024.
            allow_plaintext: Lets a client without encryption write into conversations that others encrypt. The server can read those messages.
        """
        self._open({
            "url": url,
            "user": user or None,
            "password": password or None,
            "store": store or None,
            "encrypt": encrypt or None,
            "tokenSource": token_source or None,
            "issuerToken": issuer_token or None,
            "credentials": credentials or None,
            "deviceName": device_name or None,
            "clientName": client_name or None,
            "replaceOldest": replace_oldest or None,
            "invite": invite or None,
            "caFile": ca_file or None,
            "heartbeat": v.encode_duration("heartbeat", heartbeat),
            "queueLimit": queue_limit or None,
            "ackDelay": v.encode_duration("ack_delay", ack_delay),
            "backoff": v.encode_duration("backoff", backoff),
            "maxBackoff": v.encode_duration("max_backoff", max_backoff),
            "allowPlaintext": allow_plaintext or None,
        })

    async def status(self, *, timeout: v.Timeout = None) -> m.Status:
        """Returns the state of the connection."""
        answer = await self._call("status", {}, timeout)
        return c.decode_status(answer["result"])

    async def server_time(self, *, timeout: v.Timeout = None) -> datetime | None:
        """Returns the time by the server's clock, once the client has been online."""
        answer = await self._call("serverTime", {}, timeout)
        return None if answer.get("result") is None else v.decode_time(answer["result"])

    async def wake(self, *, timeout: v.Timeout = None) -> None:
        """Tells the client that the network has changed or the machine has woken up."""
        await self._call("wake", {}, timeout)

    async def send(
        self,
        to: str,
        content: str | m.Content,
        *,
        reply_to: UUID | str | None = None,
        id: UUID | str | None = None,
        ttl: float | timedelta | None = None,
        push: m.Push | None = None,
        mentions: Sequence[str] = (),
        media: Sequence[str] = (),
        payloads: Sequence[m.DevicePayload] = (),
        after: str | None = None,
        lifetime: m.TimerChange | None = None,
        timeout: v.Timeout = None,
    ) -> m.Sent:
        """Stores a message, and waits until the server has it on disk. If the wait is cancelled, the message is still sent, and its result arrives as a Settled event.

        Args:
            to: A user's or a group's id.
            reply_to: The id of another message.
            id: A UUID. The server accepts each id once.
            ttl: How long the message may wait for a device.
            mentions: The users to notify even if they have muted the group.
            media: The ids of further files that must live as long as the message.
            payloads: A payload for each device, for raw content without one.
            after: The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
            lifetime: The conversation's last timer, which an encrypted message repeats for devices that have missed it.
        """
        answer = await self._call("send", {
            "to": to,
            "content": content,
            "replyTo": reply_to,
            "id": id,
            "ttl": v.encode_duration("ttl", ttl),
            "push": push,
            "mentions": mentions or None,
            "media": media or None,
            "payloads": payloads or None,
            "after": after,
            "lifetime": lifetime,
        }, timeout)
        return c.decode_sent(answer["result"])

    async def queue(
        self,
        to: str,
        content: str | m.Content,
        *,
        reply_to: UUID | str | None = None,
        id: UUID | str | None = None,
        ttl: float | timedelta | None = None,
        push: m.Push | None = None,
        mentions: Sequence[str] = (),
        media: Sequence[str] = (),
        payloads: Sequence[m.DevicePayload] = (),
        after: str | None = None,
        lifetime: m.TimerChange | None = None,
        timeout: v.Timeout = None,
    ) -> str:
        """Stores a message and returns its id. Its result arrives as a Settled event.

        Args:
            to: A user's or a group's id.
            reply_to: The id of another message.
            id: A UUID. The server accepts each id once.
            ttl: How long the message may wait for a device.
            mentions: The users to notify even if they have muted the group.
            media: The ids of further files that must live as long as the message.
            payloads: A payload for each device, for raw content without one.
            after: The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
            lifetime: The conversation's last timer, which an encrypted message repeats for devices that have missed it.
        """
        answer: dict[str, str] = await self._call("queue", {
            "to": to,
            "content": content,
            "replyTo": reply_to,
            "id": id,
            "ttl": v.encode_duration("ttl", ttl),
            "push": push,
            "mentions": mentions or None,
            "media": media or None,
            "payloads": payloads or None,
            "after": after,
            "lifetime": lifetime,
        }, timeout)
        return answer["result"]

    async def unsent(self, *, timeout: v.Timeout = None) -> Sequence[m.Unsent]:
        """Returns the messages that have no result yet."""
        answer = await self._call("unsent", {}, timeout)
        return [c.decode_unsent(x) for x in answer["result"]]

    async def forward(self, content: str | m.Content, *, timeout: v.Timeout = None) -> m.Content:
        """Returns the content to send for a forward, and renews its file. It does not mark it as forwarded."""
        answer = await self._call("forward", {
            "content": content,
        }, timeout)
        return c.decode_content(answer["result"])

    async def read(self, conversation: str, order: int, *, timeout: v.Timeout = None) -> None:
        """Marks a conversation as read up to an order."""
        await self._call("read", {
            "conversation": conversation,
            "order": order,
        }, timeout)

    async def dismiss(
        self,
        conversation: str,
        orders: Sequence[int],
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Takes deleted messages out of the unread count."""
        await self._call("dismiss", {
            "conversation": conversation,
            "orders": orders,
        }, timeout)

    async def typing(self, conversation: str, active: bool, *, timeout: v.Timeout = None) -> None:
        """Says that the user has started or stopped typing."""
        await self._call("typing", {
            "conversation": conversation,
            "active": active,
        }, timeout)

    async def stream(
        self,
        conversation: str,
        id: UUID | str,
        text: str,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Shows the whole text so far of the message that will have this UUID. An encrypted conversation shows only typing."""
        await self._call("stream", {
            "conversation": conversation,
            "id": id,
            "text": text,
        }, timeout)

    async def signal(
        self,
        to: str,
        payload: IO[bytes] | bytes,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Sends bytes to a user's connected devices at most once."""
        await self._call("signal", {
            "to": to,
            "payload": v.encode_bytes("payload", payload),
        }, timeout)

    async def ring(
        self,
        to: str,
        payload: IO[bytes] | bytes,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Sends a signal that also wakes the user's other devices."""
        await self._call("ring", {
            "to": to,
            "payload": v.encode_bytes("payload", payload),
        }, timeout)

    async def watch(self, users: Sequence[str], *, timeout: v.Timeout = None) -> None:
        """Replaces the set of users whose presence arrives as events."""
        await self._call("watch", {
            "users": users,
        }, timeout)

    async def conversations(self, *, timeout: v.Timeout = None) -> Sequence[m.ConversationSummary]:
        """Returns the user's chats and groups, newest first."""
        answer = await self._call("conversations", {}, timeout)
        return [c.decode_conversation_summary(x) for x in answer["result"]]

    async def inbox(
        self,
        *,
        unread: bool = False,
        limit: int | None = None,
        timeout: v.Timeout = None,
    ) -> m.Inbox:
        """Returns the user's chats and groups with their names, pictures and data, newest first.

        Args:
            unread: Leaves out those without unread messages.
            limit: Returns only so many. The total still covers all.
        """
        answer = await self._call("inbox", {
            "unread": unread or None,
            "limit": limit,
        }, timeout)
        return c.decode_inbox(answer["result"])

    async def mute(
        self,
        conversation: str,
        *,
        until: datetime | None = None,
        timeout: v.Timeout = None,
    ) -> None:
        """Stops a conversation's notifications."""
        await self._call("mute", {
            "conversation": conversation,
            "until": v.encode_time("until", until),
        }, timeout)

    async def unmute(self, conversation: str, *, timeout: v.Timeout = None) -> None:
        """Ends a mute."""
        await self._call("unmute", {
            "conversation": conversation,
        }, timeout)

    async def timers(self, conversation: str, *, timeout: v.Timeout = None) -> m.Timers:
        """Returns the changes of a conversation's disappearing timer."""
        answer = await self._call("timers", {
            "conversation": conversation,
        }, timeout)
        return c.decode_timers(answer["result"])

    async def history(
        self,
        conversation: str,
        *,
        before: str | None = None,
        after: str | None = None,
        around: UUID | str | None = None,
        limit: int | None = None,
        timeout: v.Timeout = None,
    ) -> m.MessagePage:
        """Returns a page of a conversation, oldest first. Without a cursor or a message's id, it is the newest page."""
        answer = await self._call("history", {
            "conversation": conversation,
            "before": before,
            "after": after,
            "around": around,
            "limit": limit,
        }, timeout)
        return c.decode_message_page(answer["result"])

    async def search(
        self,
        text: str,
        *,
        conversation: str | None = None,
        before: str | None = None,
        limit: int | None = None,
        timeout: v.Timeout = None,
    ) -> m.MessagePage:
        """Returns the unencrypted messages with all of the words, newest first. Repeat it while the page has a cursor."""
        answer = await self._call("search", {
            "text": text,
            "conversation": conversation,
            "before": before,
            "limit": limit,
        }, timeout)
        return c.decode_message_page(answer["result"])

    async def clear_history(self, conversation: str, *, timeout: v.Timeout = None) -> None:
        """Deletes the user's own history of a conversation from the server."""
        await self._call("clearHistory", {
            "conversation": conversation,
        }, timeout)

    async def remove_message(self, conversation: str, id: UUID | str, *, timeout: v.Timeout = None) -> None:
        """Removes a message for everyone."""
        await self._call("removeMessage", {
            "conversation": conversation,
            "id": id,
        }, timeout)

    async def export_account(self, path: PathLike[str] | str, *, timeout: v.Timeout = None) -> None:
        """Writes a new zip file of all that the server holds about the user."""
        await self._call("exportAccount", {
            "path": path,
        }, timeout)

    async def upload(
        self,
        *,
        path: PathLike[str] | str | None = None,
        data: IO[bytes] | bytes | None = None,
        kind: m.Kind | None = None,
        name: str | None = None,
        content_type: str | None = None,
        caption: str | None = None,
        width: int | None = None,
        height: int | None = None,
        duration: float | timedelta | None = None,
        thumbnail: IO[bytes] | bytes | None = None,
        plain: bool = False,
        timeout: v.Timeout = None,
        progress: v.Progress | None = None,
    ) -> m.MediaContent:
        """Encrypts and uploads a file, and returns the content to send. An image is reduced, and loses its metadata.

        Args:
            data: The file's bytes, in place of a path. At most 32 MiB.
            kind: By default, the file's content decides. A document is sent as it is.
            thumbnail: A JPEG file of at most 16 KiB.
            plain: Does not encrypt, as profile pictures and group icons need.
        """
        answer = await self._call("upload", {
            "path": path,
            "data": v.encode_bytes("data", data),
            "kind": kind,
            "name": name or v.file_name(data),
            "contentType": content_type,
            "caption": caption,
            "width": width,
            "height": height,
            "duration": v.encode_duration("duration", duration),
            "thumbnail": v.encode_bytes("thumbnail", thumbnail),
            "plain": plain or None,
        }, timeout, progress)
        return c.decode_media_content(answer["result"])

    async def save_media(
        self,
        media: m.Media,
        directory: PathLike[str] | str,
        *,
        timeout: v.Timeout = None,
        progress: v.Progress | None = None,
    ) -> str:
        """Downloads a file into a directory and returns its path."""
        answer: dict[str, str] = await self._call("saveMedia", {
            "media": media,
            "directory": directory,
        }, timeout, progress)
        return answer["result"]

    async def save_media_as(
        self,
        media: m.Media,
        path: PathLike[str] | str,
        *,
        timeout: v.Timeout = None,
        progress: v.Progress | None = None,
    ) -> None:
        """Downloads a file to a new path."""
        await self._call("saveMediaAs", {
            "media": media,
            "path": path,
        }, timeout, progress)

    async def read_media(
        self,
        media: m.Media,
        *,
        timeout: v.Timeout = None,
        progress: v.Progress | None = None,
    ) -> bytes:
        """Returns a file of at most 32 MiB."""
        answer = await self._call("readMedia", {
            "media": media,
        }, timeout, progress)
        return v.decode_bytes(answer["result"])

    async def download_media(
        self,
        id: UUID | str,
        *,
        limit: int | None = None,
        timeout: v.Timeout = None,
        progress: v.Progress | None = None,
    ) -> bytes:
        """Returns a plain upload, such as a profile picture. The limit is at most 32 MiB."""
        answer = await self._call("downloadMedia", {
            "id": id,
            "limit": limit,
        }, timeout, progress)
        return v.decode_bytes(answer["result"])

    async def media_link(self, id: UUID | str, *, timeout: v.Timeout = None) -> m.MediaLink:
        """Returns a URL for a file. An encrypted file is served encrypted."""
        answer = await self._call("mediaLink", {
            "id": id,
        }, timeout)
        return c.decode_media_link(answer["result"])

    async def renew_media(self, id: UUID | str, *, timeout: v.Timeout = None) -> datetime:
        """Restarts a file's time to live and returns its end."""
        answer = await self._call("renewMedia", {
            "id": id,
        }, timeout)
        return v.decode_time(answer["result"])

    async def delete_media(self, id: UUID | str, *, timeout: v.Timeout = None) -> None:
        """Ends one of the user's uploads."""
        await self._call("deleteMedia", {
            "id": id,
        }, timeout)

    async def create_group(
        self,
        name: str,
        *,
        members: Sequence[str] = (),
        description: str | None = None,
        icon: str | None = None,
        who_may_send: m.Permission | None = None,
        who_may_add: m.Permission | None = None,
        channel: bool = False,
        encrypted: bool = False,
        past_visible: bool = False,
        data: dict[str, Any] | None = None,
        idempotency_key: UUID | str | None = None,
        timeout: v.Timeout = None,
    ) -> m.CreatedGroup:
        """Creates a group or a channel that this user owns."""
        answer = await self._call("createGroup", {
            "name": name,
            "members": members or None,
            "description": description,
            "icon": icon,
            "whoMaySend": who_may_send,
            "whoMayAdd": who_may_add,
            "channel": channel or None,
            "encrypted": encrypted or None,
            "pastVisible": past_visible or None,
            "data": data,
            "idempotencyKey": idempotency_key,
        }, timeout)
        return c.decode_created_group(answer["result"])

    async def update_group(
        self,
        group: str,
        *,
        name: str | None = None,
        description: str | None = None,
        icon: str | None = None,
        who_may_send: m.Permission | None = None,
        who_may_add: m.Permission | None = None,
        encrypted: bool | None = None,
        past_visible: bool | None = None,
        data: dict[str, Any] | None = None,
        timeout: v.Timeout = None,
    ) -> m.Group:
        """Changes the given settings of a group."""
        answer = await self._call("updateGroup", {
            "group": group,
            "name": name,
            "description": description,
            "icon": icon,
            "whoMaySend": who_may_send,
            "whoMayAdd": who_may_add,
            "encrypted": encrypted,
            "pastVisible": past_visible,
            "data": data,
        }, timeout)
        return c.decode_group(answer["result"])

    async def group(self, group: str, *, timeout: v.Timeout = None) -> m.Group:
        """Returns a group."""
        answer = await self._call("group", {
            "group": group,
        }, timeout)
        return c.decode_group(answer["result"])

    async def groups(self, *, timeout: v.Timeout = None) -> Sequence[m.Group]:
        """Returns the user's groups."""
        answer = await self._call("groups", {}, timeout)
        return [c.decode_group(x) for x in answer["result"]]

    async def delete_group(self, group: str, *, timeout: v.Timeout = None) -> None:
        """Deletes a group for all members."""
        await self._call("deleteGroup", {
            "group": group,
        }, timeout)

    async def join_group(self, group: str, code: str, *, timeout: v.Timeout = None) -> None:
        """Joins a group by invitation."""
        await self._call("joinGroup", {
            "group": group,
            "code": code,
        }, timeout)

    async def leave_group(self, group: str, *, timeout: v.Timeout = None) -> None:
        """Leaves a group."""
        await self._call("leaveGroup", {
            "group": group,
        }, timeout)

    async def members(self, group: str, *, timeout: v.Timeout = None) -> Sequence[m.Member]:
        """Returns a group's members."""
        answer = await self._call("members", {
            "group": group,
        }, timeout)
        return [c.decode_member(x) for x in answer["result"]]

    async def add_member(self, group: str, user: str, *, timeout: v.Timeout = None) -> None:
        """Adds a user to a group."""
        await self._call("addMember", {
            "group": group,
            "user": user,
        }, timeout)

    async def add_members(self, group: str, users: Sequence[str], *, timeout: v.Timeout = None) -> Sequence[m.NotAdded]:
        """Adds up to 256 users to a group with one event, and returns those who were refused."""
        answer = await self._call("addMembers", {
            "group": group,
            "users": users,
        }, timeout)
        return [c.decode_not_added(x) for x in answer["result"]]

    async def remove_member(self, group: str, user: str, *, timeout: v.Timeout = None) -> None:
        """Removes a member."""
        await self._call("removeMember", {
            "group": group,
            "user": user,
        }, timeout)

    async def set_role(
        self,
        group: str,
        user: str,
        role: m.Role,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Changes a member's role."""
        await self._call("setRole", {
            "group": group,
            "user": user,
            "role": role,
        }, timeout)

    async def ban_member(self, group: str, user: str, *, timeout: v.Timeout = None) -> None:
        """Removes a member and keeps them out."""
        await self._call("banMember", {
            "group": group,
            "user": user,
        }, timeout)

    async def lift_ban(self, group: str, user: str, *, timeout: v.Timeout = None) -> None:
        """Lets a user join a group again."""
        await self._call("liftBan", {
            "group": group,
            "user": user,
        }, timeout)

    async def bans(self, group: str, *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns the users who are banned from a group."""
        answer: dict[str, Sequence[str]] = await self._call("bans", {
            "group": group,
        }, timeout)
        return answer["result"]

    async def create_invite(
        self,
        group: str,
        *,
        ttl: float | timedelta | None = None,
        timeout: v.Timeout = None,
    ) -> m.Invite:
        """Makes an invitation to a group."""
        answer = await self._call("createInvite", {
            "group": group,
            "ttl": v.encode_duration("ttl", ttl),
        }, timeout)
        return c.decode_invite(answer["result"])

    async def invites(self, group: str, *, timeout: v.Timeout = None) -> Sequence[m.OpenInvite]:
        """Returns a group's invitations."""
        answer = await self._call("invites", {
            "group": group,
        }, timeout)
        return [c.decode_open_invite(x) for x in answer["result"]]

    async def revoke_invite(self, group: str, code: str, *, timeout: v.Timeout = None) -> None:
        """Ends an invitation by its code or id."""
        await self._call("revokeInvite", {
            "group": group,
            "code": code,
        }, timeout)

    async def group_history(
        self,
        group: str,
        *,
        after: int = 0,
        limit: int | None = None,
        timeout: v.Timeout = None,
    ) -> m.HistoryPage:
        """Returns a group's log after an order. It does not decrypt."""
        answer = await self._call("groupHistory", {
            "group": group,
            "after": after or None,
            "limit": limit,
        }, timeout)
        return c.decode_history_page(answer["result"])

    async def group_receipts(self, group: str, order: int, *, timeout: v.Timeout = None) -> m.GroupReceipts:
        """Returns who has received and read one of the user's messages."""
        answer = await self._call("groupReceipts", {
            "group": group,
            "order": order,
        }, timeout)
        return c.decode_group_receipts(answer["result"])

    async def subscribe(self, channel: str, *, after: int = 0, timeout: v.Timeout = None) -> None:
        """Follows a channel's posts after an order. The store keeps the subscription."""
        await self._call("subscribe", {
            "channel": channel,
            "after": after or None,
        }, timeout)

    async def unsubscribe(self, channel: str, *, timeout: v.Timeout = None) -> None:
        """Stops following a channel."""
        await self._call("unsubscribe", {
            "channel": channel,
        }, timeout)

    async def drain_channels(self, *, timeout: v.Timeout = None) -> None:
        """Waits until the application has handled the posts that waited."""
        await self._call("drainChannels", {}, timeout)

    async def profile(self, user: str, *, timeout: v.Timeout = None) -> m.Profile:
        """Returns a user's profile."""
        answer = await self._call("profile", {
            "user": user,
        }, timeout)
        return c.decode_profile(answer["result"])

    async def update_profile(
        self,
        *,
        name: str | None = None,
        picture: str | None = None,
        about: str | None = None,
        last_seen_for: m.Privacy | None = None,
        who_may_add: m.Privacy | None = None,
        read_receipts_for: m.Privacy | None = None,
        timeout: v.Timeout = None,
    ) -> m.Profile:
        """Changes the given parts of the user's profile. Read receipts are for everyone or nobody, and groups always get them."""
        answer = await self._call("updateProfile", {
            "name": name,
            "picture": picture,
            "about": about,
            "lastSeenFor": last_seen_for,
            "whoMayAdd": who_may_add,
            "readReceiptsFor": read_receipts_for,
        }, timeout)
        return c.decode_profile(answer["result"])

    async def devices(self, *, timeout: v.Timeout = None) -> Sequence[m.DeviceInfo]:
        """Returns the user's devices."""
        answer = await self._call("devices", {}, timeout)
        return [c.decode_device_info(x) for x in answer["result"]]

    async def unlink(self, device: int, *, timeout: v.Timeout = None) -> None:
        """Removes one of the user's devices. Removing this one logs out."""
        await self._call("unlink", {
            "device": device,
        }, timeout)

    async def logout(self, *, discard: bool = False, timeout: v.Timeout = None) -> None:
        """Sends what is queued, saves the vault, unlinks this device and empties the store. It fails with the reason unsent if something would be lost.

        Args:
            discard: Logs out even if that loses messages.
        """
        await self._call("logout", {
            "discard": discard or None,
        }, timeout)

    async def change_password(self, old: str, replacement: str, *, timeout: v.Timeout = None) -> None:
        """Replaces the password."""
        await self._call("changePassword", {
            "old": old,
            "replacement": replacement,
        }, timeout)

    async def change_password_and_logout_others(self, old: str, replacement: str, *, timeout: v.Timeout = None) -> None:
        """Replaces the password and unlinks the other devices."""
        await self._call("changePasswordAndLogoutOthers", {
            "old": old,
            "replacement": replacement,
        }, timeout)

    async def delete_account(self, password: str, *, timeout: v.Timeout = None) -> None:
        """Deletes the account."""
        await self._call("deleteAccount", {
            "password": password,
        }, timeout)

    async def delete_account_with_issuer_token(self, token: str, *, timeout: v.Timeout = None) -> None:
        """Deletes an account of an identity provider."""
        await self._call("deleteAccountWithIssuerToken", {
            "token": token,
        }, timeout)

    async def contact_list(self, *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns the user's contacts."""
        answer: dict[str, Sequence[str]] = await self._call("contactList", {}, timeout)
        return answer["result"]

    async def add_contact(self, user: str, *, timeout: v.Timeout = None) -> None:
        """Adds a contact."""
        await self._call("addContact", {
            "user": user,
        }, timeout)

    async def remove_contact(self, user: str, *, timeout: v.Timeout = None) -> None:
        """Removes a contact."""
        await self._call("removeContact", {
            "user": user,
        }, timeout)

    async def lookup_users(self, users: Sequence[str], *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns those of the ids that are registered."""
        answer: dict[str, Sequence[str]] = await self._call("lookupUsers", {
            "users": users,
        }, timeout)
        return answer["result"]

    async def lookup_users_any_case(self, users: Sequence[str], *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns the accounts with these ids in any case."""
        answer: dict[str, Sequence[str]] = await self._call("lookupUsersAnyCase", {
            "users": users,
        }, timeout)
        return answer["result"]

    async def search_users(self, text: str, *, timeout: v.Timeout = None) -> Sequence[m.FoundUser]:
        """Finds users by the start of a name. The server needs the setting directory."""
        answer = await self._call("searchUsers", {
            "text": text,
        }, timeout)
        return [c.decode_found_user(x) for x in answer["result"]]

    async def block(self, user: str, *, timeout: v.Timeout = None) -> None:
        """Hides this user from another and drops that user's messages."""
        await self._call("block", {
            "user": user,
        }, timeout)

    async def unblock(self, user: str, *, timeout: v.Timeout = None) -> None:
        """Ends a block."""
        await self._call("unblock", {
            "user": user,
        }, timeout)

    async def report(
        self,
        user: str,
        reason: str,
        *,
        conversation: str | None = None,
        messages: Sequence[m.ReportedMessage] = (),
        timeout: v.Timeout = None,
    ) -> str:
        """Reports a user to the operator and returns the report's id. Up to 20 messages go along in plaintext."""
        answer: dict[str, str] = await self._call("report", {
            "user": user,
            "reason": reason,
            "conversation": conversation,
            "messages": messages or None,
        }, timeout)
        return answer["result"]

    async def post_status(
        self,
        content: str | m.Content,
        *,
        only: Sequence[str] | None = None,
        exclude: Sequence[str] | None = None,
        timeout: v.Timeout = None,
    ) -> str:
        """Shows a post to the user's contacts and returns its id."""
        answer: dict[str, str] = await self._call("postStatus", {
            "content": content,
            "only": only,
            "exclude": exclude,
        }, timeout)
        return answer["result"]

    async def status_posts(self, *, timeout: v.Timeout = None) -> Sequence[m.StatusPost]:
        """Returns the status posts that the user may see."""
        answer = await self._call("statusPosts", {}, timeout)
        return [c.decode_status_post(x) for x in answer["result"]]

    async def view_status(self, id: UUID | str, *, timeout: v.Timeout = None) -> None:
        """Tells a post's author that the user has seen it."""
        await self._call("viewStatus", {
            "id": id,
        }, timeout)

    async def status_viewers(self, id: UUID | str, *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns who has seen one of the user's posts."""
        answer: dict[str, Sequence[str]] = await self._call("statusViewers", {
            "id": id,
        }, timeout)
        return answer["result"]

    async def delete_status(self, id: UUID | str, *, timeout: v.Timeout = None) -> None:
        """Deletes one of the user's posts."""
        await self._call("deleteStatus", {
            "id": id,
        }, timeout)

    async def set_push_target(
        self,
        *,
        web_push: m.WebPushTarget | None = None,
        apns: m.ApnsTarget | None = None,
        fcm: m.FcmTarget | None = None,
        shared: bool = False,
        badges: bool = False,
        timeout: v.Timeout = None,
    ) -> None:
        """Sets where this device gets notifications. Call it at every start, with one target.

        Args:
            shared: Lets other accounts keep this token.
            badges: Asks for notifications that only change the badge.
        """
        await self._call("setPushTarget", {
            "webPush": web_push,
            "apns": apns,
            "fcm": fcm,
            "shared": shared or None,
            "badges": badges or None,
        }, timeout)

    async def delete_push_target(self, *, timeout: v.Timeout = None) -> None:
        """Stops this device's notifications."""
        await self._call("deletePushTarget", {}, timeout)

    async def vapid_key(self, *, timeout: v.Timeout = None) -> str:
        """Returns the server's key for Web Push."""
        answer: dict[str, str] = await self._call("vapidKey", {}, timeout)
        return answer["result"]

    async def encryption_status(self, *, timeout: v.Timeout = None) -> m.EncryptionStatus:
        """Waits until the device has published its keys and returns its state."""
        answer = await self._call("encryptionStatus", {}, timeout)
        return c.decode_encryption_status(answer["result"])

    async def is_encrypted(self, conversation: str, *, timeout: v.Timeout = None) -> bool:
        """Says whether a message to a conversation would be encrypted."""
        answer: dict[str, bool] = await self._call("isEncrypted", {
            "conversation": conversation,
        }, timeout)
        return answer["result"]

    async def has_reader(self, user: str, *, timeout: v.Timeout = None) -> bool:
        """Says whether another user has an approved device."""
        answer: dict[str, bool] = await self._call("hasReader", {
            "user": user,
        }, timeout)
        return answer["result"]

    async def approve(self, code: str, *, timeout: v.Timeout = None) -> int:
        """Approves the user's device that shows this code and returns its number."""
        answer: dict[str, int] = await self._call("approve", {
            "code": code,
        }, timeout)
        return answer["result"]

    async def send_history(
        self,
        device: int,
        pointer: IO[bytes] | bytes,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Passes up to 16 KiB to an approved device of this user."""
        await self._call("sendHistory", {
            "device": device,
            "pointer": v.encode_bytes("pointer", pointer),
        }, timeout)

    async def safety(self, user: str, *, timeout: v.Timeout = None) -> m.Safety:
        """Returns the safety number with a user."""
        answer = await self._call("safety", {
            "user": user,
        }, timeout)
        return c.decode_safety(answer["result"])

    async def set_verified(
        self,
        user: str,
        number: str,
        verified: bool,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Marks a safety number as verified or not. Either accepts a change."""
        await self._call("setVerified", {
            "user": user,
            "number": number,
            "verified": verified,
        }, timeout)

    async def send_again(self, id: UUID | str, user: str, *, timeout: v.Timeout = None) -> None:
        """Sends a message again to a user who has reset the account key. Ask the person first."""
        await self._call("sendAgain", {
            "id": id,
            "user": user,
        }, timeout)

    async def reset_account_key(self, *, timeout: v.Timeout = None) -> None:
        """Makes a new account key and unlinks the devices of the old one."""
        await self._call("resetAccountKey", {}, timeout)

    async def allow_plaintext(self, *, conversation: str | None = None, timeout: v.Timeout = None) -> None:
        """Allows plaintext in a conversation or in status posts while the server forbids encryption. Ask the person first."""
        await self._call("allowPlaintext", {
            "conversation": conversation,
        }, timeout)

    async def unannounced_contacts(self, *, timeout: v.Timeout = None) -> Sequence[str]:
        """Returns the contacts that no approved device has added."""
        answer: dict[str, Sequence[str]] = await self._call("unannouncedContacts", {}, timeout)
        return answer["result"]

    async def flush_keys(self, *, timeout: v.Timeout = None) -> None:
        """Waits until the encryption's own messages are sent."""
        await self._call("flushKeys", {}, timeout)

    async def create_recovery_key(
        self,
        *,
        history: IO[bytes] | bytes | None = None,
        overwrite: bool = False,
        key: str = "",
        timeout: v.Timeout = None,
    ) -> str:
        """Makes the account's vault or gives it a new key. The client does not keep the key.

        Args:
            history: The application's history file so far.
            overwrite: Allows destroying a vault that this device cannot open.
            key: A key from newRecoveryKey that the user has saved.
        """
        answer: dict[str, str] = await self._call("createRecoveryKey", {
            "history": v.encode_bytes("history", history),
            "overwrite": overwrite or None,
            "key": key or None,
        }, timeout)
        return answer["result"]

    async def new_recovery_key(self, *, timeout: v.Timeout = None) -> str:
        """Returns a key that opens nothing until createRecoveryKey gets it."""
        answer: dict[str, str] = await self._call("newRecoveryKey", {}, timeout)
        return answer["result"]

    async def add_to_vault(self, history: IO[bytes] | bytes, *, timeout: v.Timeout = None) -> None:
        """Adds the messages of a history file that the vault lacks."""
        await self._call("addToVault", {
            "history": v.encode_bytes("history", history),
        }, timeout)

    async def recover(self, key: str, *, timeout: v.Timeout = None) -> m.Recovered:
        """Restores the account key and the history from the vault."""
        answer = await self._call("recover", {
            "key": key,
        }, timeout)
        return c.decode_recovered(answer["result"])

    async def vault_status(self, *, timeout: v.Timeout = None) -> m.VaultStatus:
        """Returns the state of the vault."""
        answer = await self._call("vaultStatus", {}, timeout)
        return c.decode_vault_status(answer["result"])

    async def flush_vault(self, *, timeout: v.Timeout = None) -> None:
        """Saves what is pending."""
        await self._call("flushVault", {}, timeout)

    async def delete_vault(self, *, timeout: v.Timeout = None) -> None:
        """Deletes the vault and ends its recovery key."""
        await self._call("deleteVault", {}, timeout)

    async def forget_messages(
        self,
        conversation: str,
        ids: Sequence[UUID | str],
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Removes messages from the vault."""
        await self._call("forgetMessages", {
            "conversation": conversation,
            "ids": ids,
        }, timeout)

    async def forget_conversation(self, conversation: str, *, timeout: v.Timeout = None) -> None:
        """Removes a conversation from the vault."""
        await self._call("forgetConversation", {
            "conversation": conversation,
        }, timeout)

    async def adopt_timer(
        self,
        conversation: str,
        timer: m.TimerChange,
        *,
        timeout: v.Timeout = None,
    ) -> None:
        """Makes the vault obey a timer whose message this device never got."""
        await self._call("adoptTimer", {
            "conversation": conversation,
            "timer": timer,
        }, timeout)
