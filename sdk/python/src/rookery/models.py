# Code generated from sdk/schema/schema.yaml by make sdk-generate. DO NOT EDIT.
"""The events, contents and results of a client."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime
from typing import Any, TypeAlias

from ._device import Device
from ._values import OpenEnum
from .errors import RookeryError


class Kind(OpenEnum):
    """The type of a payload."""

    TEXT = "text"
    IMAGE = "image"
    VIDEO = "video"
    AUDIO = "audio"
    DOCUMENT = "document"
    LOCATION = "location"
    CONTACT = "contact"
    STATUS = "status"
    ENCRYPTED = "encrypted"
    CONTROL = "control"
    CUSTOM = "custom"
    UNKNOWN = "unknown"


class Push(OpenEnum):
    """The urgency of a notification."""

    NONE = "none"
    NORMAL = "normal"
    URGENT = "urgent"
    UNKNOWN = "unknown"


class Protection(OpenEnum):
    """How far to trust a message. Warn of unverified and downgraded ones, and do not let them change others. An unreadable one has no content."""

    PLAIN = "plain"
    ENCRYPTED = "encrypted"
    UNVERIFIED = "unverified"
    DOWNGRADED = "downgraded"
    UNREADABLE = "unreadable"
    UNKNOWN = "unknown"


class ClientState(OpenEnum):
    """The state of the connection. Only stopped is final."""

    CONNECTING = "connecting"
    ONLINE = "online"
    WAITING = "waiting"
    STOPPED = "stopped"
    UNKNOWN = "unknown"


class Role(OpenEnum):
    """What a member may do in a group."""

    OWNER = "owner"
    ADMIN = "admin"
    MEMBER = "member"
    UNKNOWN = "unknown"


class Permission(OpenEnum):
    """The members who may do something."""

    EVERYONE = "everyone"
    ADMINS = "admins"
    UNKNOWN = "unknown"


class Privacy(OpenEnum):
    """The users who may see or do something."""

    EVERYONE = "everyone"
    CONTACTS = "contacts"
    NOBODY = "nobody"
    UNKNOWN = "unknown"


class GroupChange(OpenEnum):
    """What has happened to a group."""

    CREATED = "created"
    MEMBERS_ADDED = "membersAdded"
    MEMBERS_REMOVED = "membersRemoved"
    ROLES_CHANGED = "rolesChanged"
    UPDATED = "updated"
    DELETED = "deleted"
    UNKNOWN = "unknown"


class TrustChange(OpenEnum):
    """What has happened to a device's keys."""

    SAFETY_NUMBER_CHANGED = "safetyNumberChanged"
    UNAPPROVED_DEVICE = "unapprovedDevice"
    APPROVED = "approved"
    HISTORY_RECEIVED = "historyReceived"
    CERTIFICATE_REPLACED = "certificateReplaced"
    UNKNOWN = "unknown"


class ReaderSource(OpenEnum):
    """How this device knows of a reader. Warn of unannounced ones."""

    LISTED = "listed"
    ANNOUNCED = "announced"
    UNANNOUNCED = "unannounced"
    UNKNOWN = "unknown"


class VaultChange(OpenEnum):
    """What has happened to the vault."""

    CREATED = "created"
    KEY_REPLACED = "keyReplaced"
    DELETED = "deleted"
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class DeviceInfo:
    """One of the user's devices."""

    device: int
    name: str
    current: bool
    _: KW_ONLY
    linked_at: datetime | None = None


@dataclass(frozen=True, slots=True)
class DevicePayload:
    """The payload for one device."""

    device: Device
    payload: bytes = field(repr=False)


@dataclass(frozen=True, slots=True)
class Status:
    """The state of a client."""

    state: ClientState
    me: Device
    node: str
    unsent: int
    limits: Limits
    history: bool
    """Whether the server keeps delivered messages."""
    cannot: Rules
    _: KW_ONLY
    error: RookeryError | None = None
    """Why there is no connection."""
    retry_at: datetime | None = None
    erasures: int = 0
    """Grows when the device is unlinked, or another account takes over the store. The application then erases its chats."""


@dataclass(frozen=True, slots=True)
class Limits:
    """What the server allows on a connection. Sizes are bytes."""

    payload: int
    device_payloads: int
    signal: int
    in_flight_per_conversation: int
    in_flight: int
    watched: int


@dataclass(frozen=True, slots=True)
class Rules:
    """What the server's users cannot do."""

    start_chats: bool
    create_groups: bool
    edit_profile: bool
    look_up: bool
    encrypt: bool


@dataclass(frozen=True, slots=True)
class Sent:
    """The server's confirmation that a message is on disk."""

    id: str
    to: str
    order: int
    """The position in the conversation, to which receipts refer."""
    time: datetime
    clock: int
    """The server's full clock, which sorts a conversation alike on every device."""
    _: KW_ONLY
    duplicate: bool = False
    encrypted: bool = False
    rewritten: Content | None = None
    """What the server's hook has put in the message's place."""
    lifetime: TimerChange | None = None
    """The one that was sent, if the message is encrypted."""


@dataclass(frozen=True, slots=True)
class Unsent:
    """A queued message."""

    id: str
    to: str
    content: Content
    _: KW_ONLY
    reply_to: str | None = None
    mentions: Sequence[str] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Media:
    """A pointer to an uploaded file."""

    id: str
    sha256: str
    _: KW_ONLY
    key: bytes = field(repr=False, default=b"")
    """Decrypts the file. Without it, the file is not encrypted."""
    content_type: str = ""
    size: int = 0
    name: str = ""
    width: int = 0
    height: int = 0
    duration_ms: int = 0
    thumbnail: bytes = field(repr=False, default=b"")
    """A JPEG file."""
    caption: str = ""


@dataclass(frozen=True, slots=True)
class MediaLink:
    """A URL that serves a file without a token."""

    url: str = field(repr=False)
    expires_at: datetime


@dataclass(frozen=True, slots=True)
class OrderRange:
    """A range of orders with both ends."""

    first: int
    last: int


@dataclass(frozen=True, slots=True)
class ConversationSummary:
    """One line of the conversation list."""

    conversation: str
    time: datetime
    unread: int
    order: int
    muted: bool
    _: KW_ONLY
    muted_until: datetime | None = None
    last: Event | None = None


@dataclass(frozen=True, slots=True)
class InboxItem:
    """One line of the conversation list, with the details of its user or group. Those that the user may not see are empty."""

    conversation: str
    time: datetime
    unread: int
    order: int
    muted: bool
    name: str
    picture: str
    _: KW_ONLY
    muted_until: datetime | None = None
    last: Event | None = None
    data: dict[str, Any] | None = None
    receipt: ListedReceipt | None = None


@dataclass(frozen=True, slots=True)
class ListedReceipt:
    """What the last receipt said of the user's own messages. A new device learns their ticks from it."""

    delivered_up_to: int
    read_up_to: int
    _: KW_ONLY
    undelivered: Sequence[OrderRange] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Inbox:
    """The conversation list with details."""

    conversations: Sequence[InboxItem]
    unread_total: int
    """The unread messages of all conversations, muted ones too."""


@dataclass(frozen=True, slots=True)
class MessagePage:
    """A part of the server's history, in which encrypted messages are unreadable. Merge it with received messages by sender and id."""

    events: Sequence[Event]
    _: KW_ONLY
    before: str | None = None
    """The cursor of older messages, if there may be any."""
    after: str | None = None
    """The cursor of newer messages, if there may be any."""


@dataclass(frozen=True, slots=True)
class HistoryPage:
    """A part of a group's log."""

    events: Sequence[Event]
    next: int
    end: bool


@dataclass(frozen=True, slots=True)
class TimerChange:
    """A change of a disappearing timer."""

    seconds: int
    clock: int


@dataclass(frozen=True, slots=True)
class Timers:
    """What the server knows of a conversation's disappearing timer."""

    changes: Sequence[TimerChange]
    _: KW_ONLY
    encrypted_at: int | None = None
    """The clock at which a direct chat became encrypted. The server sees no later change."""


@dataclass(frozen=True, slots=True)
class Member:
    """A user in a group."""

    user: str
    _: KW_ONLY
    role: Role | None = None


@dataclass(frozen=True, slots=True)
class GroupSettings:
    """What a group's admins can change."""

    name: str
    description: str
    icon: str
    who_may_send: Permission
    who_may_add: Permission


@dataclass(frozen=True, slots=True)
class Group:
    """A group or a channel."""

    id: str
    name: str
    description: str
    icon: str
    who_may_send: Permission
    who_may_add: Permission
    member_count: int
    order: int
    """The order of the newest message or change."""
    role: Role
    """This user's role."""
    channel: bool
    encrypted: bool
    past_visible: bool
    _: KW_ONLY
    data: dict[str, Any] | None = None
    closed: bool = False
    """A backend has closed the group, which can now only be read."""


@dataclass(frozen=True, slots=True)
class CreatedGroup:
    """A new group."""

    group: Group
    not_added: Sequence[NotAdded]


@dataclass(frozen=True, slots=True)
class NotAdded:
    """A user who could not be added."""

    user: str
    code: str
    reason: str


@dataclass(frozen=True, slots=True)
class GroupReceipts:
    """The members who have received and read a message."""

    delivered: Sequence[str]
    read: Sequence[str]


@dataclass(frozen=True, slots=True)
class Invite:
    """A new invitation to a group. Pass its token on, which joinGroup takes as the code."""

    code: str = field(repr=False)
    expires_at: datetime
    _: KW_ONLY
    token: str = field(repr=False, default="")


@dataclass(frozen=True, slots=True)
class OpenInvite:
    """An invitation that still works."""

    id: str
    by: str
    expires_at: datetime


@dataclass(frozen=True, slots=True)
class Profile:
    """The visible part of an account."""

    user: str
    name: str
    picture: str
    about: str
    online: bool
    bot: bool
    _: KW_ONLY
    last_seen: datetime | None = None
    last_seen_for: Privacy | None = None
    who_may_add: Privacy | None = None
    data: dict[str, Any] | None = None
    read_receipts_for: Privacy | None = None


@dataclass(frozen=True, slots=True)
class FoundUser:
    """An entry of the directory."""

    user: str
    name: str


@dataclass(frozen=True, slots=True)
class ReportedMessage:
    """A copy of a message for a report."""

    id: str
    content: Content


@dataclass(frozen=True, slots=True)
class StatusPost:
    """A post that lasts 24 hours."""

    id: str
    user: str
    content: Content
    time: datetime
    expires_at: datetime
    protection: Protection


@dataclass(frozen=True, slots=True)
class WebPushKeys:
    """A subscription's keys in base64url."""

    p256dh: str
    auth: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class WebPushTarget:
    """A Web Push or UnifiedPush subscription."""

    endpoint: str = field(repr=False)
    keys: WebPushKeys


@dataclass(frozen=True, slots=True)
class ApnsTarget:
    """An app on an Apple device. The token is hexadecimal."""

    token: str = field(repr=False)
    _: KW_ONLY
    sandbox: bool = False


@dataclass(frozen=True, slots=True)
class FcmTarget:
    """An app's registration with Firebase Cloud Messaging."""

    token: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class EncryptionStatus:
    """The state of this device's encryption."""

    approved: bool
    waiting: Sequence[WaitingDevice]
    _: KW_ONLY
    code: str | None = None
    """The code to show while this device is not approved."""
    problem: str | None = None


@dataclass(frozen=True, slots=True)
class WaitingDevice:
    """A device that awaits approval."""

    device: int
    code: str


@dataclass(frozen=True, slots=True)
class Safety:
    """What this device knows of another user's keys."""

    number: str
    verified: bool
    changed: bool
    """A verified number has changed, and sends are refused until the user accepts that."""
    excluded: Sequence[int]
    """The devices that cannot read."""


@dataclass(frozen=True, slots=True)
class Recovered:
    """What a recovery key has brought back."""

    history: bytes = field(repr=False)
    messages: int
    lost: int
    approved: bool


@dataclass(frozen=True, slots=True)
class VaultStatus:
    """The state of the account's vault."""

    exists: bool
    active: bool
    pending: int
    messages: int
    size: int
    limit: int
    dropped: int
    offline: bool
    _: KW_ONLY
    saved_at: datetime | None = None
    problem: str | None = None


@dataclass(frozen=True, slots=True)
class TextContent:
    """A text."""

    text: str


@dataclass(frozen=True, slots=True)
class MediaContent:
    """An uploaded file."""

    kind: Kind
    media: Media
    _: KW_ONLY
    forwarded: bool = False


@dataclass(frozen=True, slots=True)
class LocationContent:
    """A place in degrees."""

    latitude: float
    longitude: float
    _: KW_ONLY
    accuracy_meters: int = 0
    name: str = ""
    address: str = ""
    forwarded: bool = False


@dataclass(frozen=True, slots=True)
class ContactContent:
    """A contact card."""

    _: KW_ONLY
    name: str = ""
    user: str = ""
    phones: Sequence[str] = field(default_factory=list)
    emails: Sequence[str] = field(default_factory=list)
    forwarded: bool = False


@dataclass(frozen=True, slots=True)
class ReactionContent:
    """The sender's reaction. An empty emoji removes it."""

    emoji: str


@dataclass(frozen=True, slots=True)
class EditContent:
    """A new text or caption. With a custom type, it replaces all of a custom message. Apply it only to a message of the same user and conversation."""

    text: str
    _: KW_ONLY
    custom_type: str = ""
    data: dict[str, Any] | None = None


@dataclass(frozen=True, slots=True)
class DeleteContent:
    """A deletion. Apply it only to a message of the same user and conversation, unless it is encrypted and names who removed it."""


@dataclass(frozen=True, slots=True)
class TimerContent:
    """How long devices keep later messages. Zero turns the timer off."""

    seconds: int


@dataclass(frozen=True, slots=True)
class CustomContent:
    """An application's own message. Other clients show the text. Numbers in its data are doubles."""

    custom_type: str
    _: KW_ONLY
    data: dict[str, Any] | None = None
    text: str = ""
    forwarded: bool = False


@dataclass(frozen=True, slots=True)
class RawContent:
    """A payload as it is: unreadable, malformed, or of a newer format."""

    kind: Kind
    _: KW_ONLY
    payload: bytes = field(repr=False, default=b"")


@dataclass(frozen=True, slots=True)
class Message:
    """A message for this user, or from another of this user's devices."""

    id: str
    sender: Device
    conversation: str
    """The user or group to which a reply goes."""
    content: Content
    seq: int
    order: int
    time: datetime
    clock: int
    """The server's full clock, which sorts a conversation alike on every device."""
    protection: Protection
    _: KW_ONLY
    text: str | None = None
    """The text, if the content is one."""
    reply_to: str | None = None
    replaces: bool = False
    """This message has arrived as unreadable before."""
    mentions: Sequence[str] = field(default_factory=list)
    removed_by: str | None = None
    """In a deletion, the user who removed the target, or * for the backend."""
    lifetime: TimerChange | None = None
    """The disappearing timer under which the message was written."""


@dataclass(frozen=True, slots=True)
class Post:
    """A message in a subscribed channel."""

    id: str
    sender: Device
    group: str
    content: Content
    order: int
    time: datetime
    _: KW_ONLY
    text: str | None = None
    reply_to: str | None = None
    mentions: Sequence[str] = field(default_factory=list)
    removed_by: str | None = None
    lifetime: TimerChange | None = None


@dataclass(frozen=True, slots=True)
class Receipt:
    """The orders up to which a conversation is delivered and read."""

    conversation: str
    by: str
    seq: int
    delivered_up_to: int
    read_up_to: int
    _: KW_ONLY
    undelivered: Sequence[OrderRange] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Settled:
    """The result of a message for which no call waits."""

    id: str
    to: str
    _: KW_ONLY
    sent: Sent | None = None
    error: RookeryError | None = None


@dataclass(frozen=True, slots=True)
class Delayed:
    """The server has refused a message for now. The client sends it again."""

    id: str
    to: str
    error: RookeryError
    retry_at: datetime


@dataclass(frozen=True, slots=True)
class GroupChanged:
    """A change of a group, in the order of its messages. A deleted group that is closed can still be read."""

    group: str
    change: GroupChange
    by: str
    members: Sequence[Member]
    seq: int
    order: int
    time: datetime
    channel: bool
    _: KW_ONLY
    settings: GroupSettings | None = None
    data: dict[str, Any] | None = None
    past_visible: bool = False
    closed: bool = False


@dataclass(frozen=True, slots=True)
class Typing:
    """A user has started or stopped typing. A draft is the whole text so far of the message with the id."""

    sender: Device
    conversation: str
    active: bool
    _: KW_ONLY
    id: str | None = None
    draft: str | None = None


@dataclass(frozen=True, slots=True)
class Presence:
    """Whether a watched user is online."""

    user: str
    online: bool
    _: KW_ONLY
    last_seen: datetime | None = None


@dataclass(frozen=True, slots=True)
class Signal:
    """Bytes that arrive at most once."""

    sender: Device
    payload: bytes = field(repr=False)
    protection: Protection


@dataclass(frozen=True, slots=True)
class StateChanged:
    """The connection has changed."""

    status: Status


@dataclass(frozen=True, slots=True)
class Drained:
    """All that waited when the connection began has arrived."""

    seq: int
    skipped: int


@dataclass(frozen=True, slots=True)
class DevicesChanged:
    """Devices of this user were linked or unlinked."""

    seq: int
    linked: Sequence[DeviceInfo]
    unlinked: Sequence[int]


@dataclass(frozen=True, slots=True)
class Refused:
    """The server has refused a frame for which no call waits."""

    what: str
    error: RookeryError


@dataclass(frozen=True, slots=True)
class Unsubscribed:
    """The server has ended or refused a subscription."""

    group: str
    error: RookeryError


@dataclass(frozen=True, slots=True)
class TrustChanged:
    """A device or its keys have changed."""

    change: TrustChange
    device: Device
    _: KW_ONLY
    history: bytes = field(repr=False, default=b"")


@dataclass(frozen=True, slots=True)
class Readability:
    """Whether users can read a message of this user. It overrules receipts."""

    id: str
    conversation: str
    users: Sequence[str]
    readable: bool


@dataclass(frozen=True, slots=True)
class ReadersAdded:
    """This device now encrypts a group or its status posts for these users."""

    users: Sequence[str]
    source: ReaderSource
    _: KW_ONLY
    group: str | None = None
    by: str | None = None


@dataclass(frozen=True, slots=True)
class VaultChanged:
    """Another device has changed the vault."""

    change: VaultChange


@dataclass(frozen=True, slots=True)
class UnknownContent:
    """A variant that only a newer library knows."""

    type: str


Content: TypeAlias = (
    TextContent
    | MediaContent
    | LocationContent
    | ContactContent
    | ReactionContent
    | EditContent
    | DeleteContent
    | TimerContent
    | CustomContent
    | RawContent
    | UnknownContent
)
"""What a message holds. A reaction, an edit or a deletion applies to the message that it replies to."""


@dataclass(frozen=True, slots=True)
class UnknownEvent:
    """A variant that only a newer library knows."""

    type: str


Event: TypeAlias = (
    Message
    | Post
    | Receipt
    | Settled
    | Delayed
    | GroupChanged
    | Typing
    | Presence
    | Signal
    | StateChanged
    | Drained
    | DevicesChanged
    | Refused
    | Unsubscribed
    | TrustChanged
    | Readability
    | ReadersAdded
    | VaultChanged
    | UnknownEvent
)
"""Something that has happened. The list may grow."""


__all__ = [
    "ApnsTarget",
    "ClientState",
    "ContactContent",
    "Content",
    "ConversationSummary",
    "CreatedGroup",
    "CustomContent",
    "Delayed",
    "DeleteContent",
    "Device",
    "DeviceInfo",
    "DevicePayload",
    "DevicesChanged",
    "Drained",
    "EditContent",
    "EncryptionStatus",
    "Event",
    "FcmTarget",
    "FoundUser",
    "Group",
    "GroupChange",
    "GroupChanged",
    "GroupReceipts",
    "GroupSettings",
    "HistoryPage",
    "Inbox",
    "InboxItem",
    "Invite",
    "Kind",
    "Limits",
    "ListedReceipt",
    "LocationContent",
    "Media",
    "MediaContent",
    "MediaLink",
    "Member",
    "Message",
    "MessagePage",
    "NotAdded",
    "OpenInvite",
    "OrderRange",
    "Permission",
    "Post",
    "Presence",
    "Privacy",
    "Profile",
    "Protection",
    "Push",
    "RawContent",
    "ReactionContent",
    "Readability",
    "ReaderSource",
    "ReadersAdded",
    "Receipt",
    "Recovered",
    "Refused",
    "ReportedMessage",
    "Role",
    "Rules",
    "Safety",
    "Sent",
    "Settled",
    "Signal",
    "StateChanged",
    "Status",
    "StatusPost",
    "TextContent",
    "TimerChange",
    "TimerContent",
    "Timers",
    "TrustChange",
    "TrustChanged",
    "Typing",
    "UnknownContent",
    "UnknownEvent",
    "Unsent",
    "Unsubscribed",
    "VaultChange",
    "VaultChanged",
    "VaultStatus",
    "WaitingDevice",
    "WebPushKeys",
    "WebPushTarget",
]
