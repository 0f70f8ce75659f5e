# The calls, events and types of librookery. docs/reference/librookery.md explains the notation.
# After a change, run make sdk-generate.

errors:
  invalid_argument: An argument is wrong. The message names it.
  unauthenticated: The password or the token was refused.
  permission_denied: The user may not do this.
  not_found: The user, group, message or file does not exist.
  already_exists: The user, the queued message or the file exists already.
  failed_precondition: The call needs another state. The reason says which.
  payload_too_large: The message or file is over its limit.
  mailbox_full: The recipient has no space.
  rate_limited: There were too many requests.
  unavailable: The server is unreachable, or cannot answer now.
  internal: The server or the library has a fault.
  closed: The client is closed.
  cancelled: The call was cancelled.
  timeout: The call did not finish in time.
  displaced: This device has connected elsewhere.
  unlinked: This device was unlinked.
  protocol: The client and the server do not understand each other.
  queue_full: Too many messages or calls wait, or too many events have not been received.
  offline: The call needs a connection.
  store_failed: The store cannot be written. The client stops.
  store_locked: Another client has the store open.
  store_damaged: The store is damaged.
  other_user: The store belongs to another user.
  file_failed: A local file cannot be read or written.
  media_damaged: The file is not the one that was sent.
  bad_image: The file cannot be sent as an image. Send it as a document.
  may_hold_location: The file may record where it was made.
  no_encryption: The call needs the option encrypt.

enums:
  Kind: {doc: The type of a payload., values: [text, image, video, audio, document, location, contact, status, encrypted, control, custom]}
  Push: {doc: The urgency of a notification., values: [none, normal, urgent]}
  Protection:
    doc: How far to trust a message. Warn of unverified and downgraded ones, and do not let them change others. An unreadable one has no content.
    values: [plain, encrypted, unverified, downgraded, unreadable]
  ClientState: {doc: The state of the connection. Only stopped is final., values: [connecting, online, waiting, stopped]}
  Role: {doc: What a member may do in a group., values: [owner, admin, member]}
  Permission: {doc: The members who may do something., values: [everyone, admins]}
  Privacy: {doc: The users who may see or do something., values: [everyone, contacts, nobody]}
  GroupChange: {doc: What has happened to a group., values: [created, membersAdded, membersRemoved, rolesChanged, updated, deleted]}
  TrustChange: {doc: What has happened to a device's keys., values: [safetyNumberChanged, unapprovedDevice, approved, historyReceived, certificateReplaced]}
  ReaderSource: {doc: How this device knows of a reader. Warn of unannounced ones., values: [listed, announced, unannounced]}
  VaultChange: {doc: What has happened to the vault., values: [created, keyReplaced, deleted]}

types:
  Config:
    doc: Where and as whom to connect.
    fields:
      url: string; The server, such as https://chat.example.org.
      user: string=
      password: string=; Links a device if the store has none, and is checked otherwise. Leave it out to start offline.
      store: "string=; The file that holds the device, its keys and its unsent messages. Without one, or with :memory:, each run is a new device."
      encrypt: bool=; Encrypts end to end wherever the other side has keys. It needs a store.
      tokenSource: bool=; The application supplies the tokens of a device that is already linked.
      issuerToken: bool=; The application supplies an identity provider's token in place of the password.
      credentials: bool=; The application supplies its backend's answer to linking a device, as JSON text, if the store has no device.
      deviceName: string=
      clientName: string=; The program's name and version, in at most 64 bytes.
      replaceOldest: bool=; At the limit of devices, unlinks the one that was seen least recently.
      invite: string=; The invitation that registering may need.
      caFile: string=; A PEM file of the certificate authorities to trust in place of the system's.
      heartbeat: duration?
      queueLimit: int=; How many messages may wait for a result. The default is 1,024.
      ackDelay: duration?
      backoff: duration?
      maxBackoff: duration?
      allowPlaintext: bool=; Lets a client without encryption write into conversations that others encrypt. The server can read those messages.
  Failure:
    doc: An error.
    fields:
      code: string
      reason: string=; Narrows the code.
      message: string
      retryable: bool=
      retryAfter: duration?
      queuedId: string?; The id of a message that stays queued. Do not send it again. Its result arrives as a Settled event.
      missing: Device[]=; The devices that a send with payloads has left out.
      extra: Device[]=
  Device: {doc: One device of one user., fields: {user: string, device: int}}
  DeviceInfo: {doc: One of the user's devices., fields: {device: int, name: string, linkedAt: "time?", current: bool}}
  DevicePayload: {doc: The payload for one device., fields: {device: Device, payload: bytes}}
  Status:
    doc: The state of a client.
    fields:
      state: ClientState
      error: Failure?; Why there is no connection.
      retryAt: time?
      me: Device
      node: string
      unsent: int
      limits: Limits
      history: bool; Whether the server keeps delivered messages.
      cannot: Rules
      erasures: int=; Grows when the device is unlinked, or another account takes over the store. The application then erases its chats.
  Limits:
    doc: What the server allows on a connection. Sizes are bytes.
    fields: {payload: int, devicePayloads: int, signal: int, inFlightPerConversation: int, inFlight: int, watched: int}
  Rules: {doc: What the server's users cannot do., fields: {startChats: bool, createGroups: bool, editProfile: bool, lookUp: bool, encrypt: bool}}
  Sent:
    doc: The server's confirmation that a message is on disk.
    fields:
      id: string
      to: string
      order: int; The position in the conversation, to which receipts refer.
      time: time
      clock: int; The server's full clock, which sorts a conversation alike on every device.
      duplicate: bool=
      encrypted: bool=
      rewritten: Content?; What the server's hook has put in the message's place.
      lifetime: TimerChange?; The one that was sent, if the message is encrypted.
  Unsent: {doc: A queued message., fields: {id: string, to: string, content: Content, replyTo: "string?", mentions: "string[]="}}
  Media:
    doc: A pointer to an uploaded file.
    fields:
      id: string
      key: bytes=; Decrypts the file. Without it, the file is not encrypted.
      sha256: string
      contentType: string=
      size: int=
      name: string=
      width: int=
      height: int=
      durationMs: int=
      thumbnail: bytes=; A JPEG file.
      caption: string=
  MediaLink: {doc: A URL that serves a file without a token., fields: {url: string, expiresAt: time}}
  OrderRange: {doc: A range of orders with both ends., fields: {first: int, last: int}}
  ConversationSummary:
    doc: One line of the conversation list.
    fields: {conversation: string, time: time, unread: int, order: int, muted: bool, mutedUntil: "time?", last: "Event?"}
  InboxItem:
    doc: One line of the conversation list, with the details of its user or group. Those that the user may not see are empty.
    fields: {conversation: string, time: time, unread: int, order: int, muted: bool, mutedUntil: "time?", last: "Event?", name: string, picture: string, data: "json?", receipt: "ListedReceipt?"}
  ListedReceipt:
    doc: What the last receipt said of the user's own messages. A new device learns their ticks from it.
    fields: {deliveredUpTo: int, readUpTo: int, undelivered: "OrderRange[]="}
  Inbox:
    doc: The conversation list with details.
    fields:
      conversations: InboxItem[]
      unreadTotal: int; The unread messages of all conversations, muted ones too.
  MessagePage:
    doc: A part of the server's history, in which encrypted messages are unreadable. Merge it with received messages by sender and id.
    fields:
      events: Event[]
      before: string?; The cursor of older messages, if there may be any.
      after: string?; The cursor of newer messages, if there may be any.
  HistoryPage: {doc: A part of a group's log., fields: {events: "Event[]", next: int, end: bool}}
  TimerChange: {doc: A change of a disappearing timer., fields: {seconds: int, clock: int}}
  Timers:
    doc: What the server knows of a conversation's disappearing timer.
    fields:
      changes: TimerChange[]
      encryptedAt: int?; The clock at which a direct chat became encrypted. The server sees no later change.
  Member: {doc: A user in a group., fields: {user: string, role: "Role?"}}
  GroupSettings:
    doc: What a group's admins can change.
    fields: {name: string, description: string, icon: string, whoMaySend: Permission, whoMayAdd: Permission}
  Group:
    doc: A group or a channel.
    fields:
      id: string
      name: string
      description: string
      icon: string
      whoMaySend: Permission
      whoMayAdd: Permission
      memberCount: int
      order: int; The order of the newest message or change.
      role: Role; This user's role.
      channel: bool
      encrypted: bool
      pastVisible: bool
      data: json?
      closed: bool=; A backend has closed the group, which can now only be read.
  CreatedGroup: {doc: A new group., fields: {group: Group, notAdded: "NotAdded[]"}}
  NotAdded: {doc: A user who could not be added., fields: {user: string, code: string, reason: string}}
  GroupReceipts: {doc: The members who have received and read a message., fields: {delivered: "string[]", read: "string[]"}}
  Invite: {doc: "A new invitation to a group. Pass its token on, which joinGroup takes as the code.", fields: {code: string, expiresAt: time, token: string=}}
  OpenInvite: {doc: An invitation that still works., fields: {id: string, by: string, expiresAt: time}}
  Profile:
    doc: The visible part of an account.
    fields: {user: string, name: string, picture: string, about: string, online: bool, lastSeen: "time?", lastSeenFor: "Privacy?", whoMayAdd: "Privacy?", bot: bool, data: "json?", readReceiptsFor: "Privacy?"}
  FoundUser: {doc: An entry of the directory., fields: {user: string, name: string}}
  ReportedMessage: {doc: A copy of a message for a report., fields: {id: string, content: Content}}
  StatusPost: {doc: A post that lasts 24 hours., fields: {id: string, user: string, content: Content, time: time, expiresAt: time, protection: Protection}}
  WebPushKeys: {doc: A subscription's keys in base64url., fields: {p256dh: string, auth: string}}
  WebPushTarget: {doc: A Web Push or UnifiedPush subscription., fields: {endpoint: string, keys: WebPushKeys}}
  ApnsTarget: {doc: An app on an Apple device. The token is hexadecimal., fields: {token: string, sandbox: bool=}}
  FcmTarget: {doc: An app's registration with Firebase Cloud Messaging., fields: {token: string}}
  EncryptionStatus:
    doc: The state of this device's encryption.
    fields:
      approved: bool
      code: string?; The code to show while this device is not approved.
      waiting: WaitingDevice[]
      problem: string?
  WaitingDevice: {doc: A device that awaits approval., fields: {device: int, code: string}}
  Safety:
    doc: What this device knows of another user's keys.
    fields:
      number: string
      verified: bool
      changed: bool; A verified number has changed, and sends are refused until the user accepts that.
      excluded: int[]; The devices that cannot read.
  Recovered: {doc: What a recovery key has brought back., fields: {history: bytes, messages: int, lost: int, approved: bool}}
  VaultStatus:
    doc: The state of the account's vault.
    fields: {exists: bool, active: bool, pending: int, messages: int, size: int, limit: int, savedAt: "time?", dropped: int, offline: bool, problem: "string?"}

unions:
  Content:
    doc: What a message holds. A reaction, an edit or a deletion applies to the message that it replies to.
    variants:
      TextContent: {doc: A text., fields: {text: string}}
      MediaContent: {doc: An uploaded file., fields: {kind: Kind, media: Media, forwarded: bool=}}
      LocationContent: {doc: A place in degrees., fields: {latitude: float, longitude: float, accuracyMeters: int=, name: string=, address: string=, forwarded: bool=}}
      ContactContent: {doc: A contact card., fields: {name: string=, user: string=, phones: "string[]=", emails: "string[]=", forwarded: bool=}}
      ReactionContent: {doc: The sender's reaction. An empty emoji removes it., fields: {emoji: string}}
      EditContent: {doc: "A new text or caption. With a custom type, it replaces all of a custom message. Apply it only to a message of the same user and conversation.", fields: {text: string, customType: string=, data: "json?"}}
      DeleteContent: {doc: "A deletion. Apply it only to a message of the same user and conversation, unless it is encrypted and names who removed it."}
      TimerContent: {doc: How long devices keep later messages. Zero turns the timer off., fields: {seconds: int}}
      CustomContent: {doc: An application's own message. Other clients show the text. Numbers in its data are doubles., fields: {customType: string, data: "json?", text: string=, forwarded: bool=}}
      RawContent: {doc: "A payload as it is: unreadable, malformed, or of a newer format.", fields: {kind: Kind, payload: bytes=}}
  Event:
    doc: Something that has happened. The list may grow.
    variants:
      Message:
        doc: A message for this user, or from another of this user's devices.
        fields:
          id: string
          sender: Device
          conversation: string; The user or group to which a reply goes.
          content: Content
          text: string?; The text, if the content is one.
          seq: int
          order: int
          time: time
          clock: int; The server's full clock, which sorts a conversation alike on every device.
          protection: Protection
          replyTo: string?
          replaces: bool=; This message has arrived as unreadable before.
          mentions: string[]=
          removedBy: string?; In a deletion, the user who removed the target, or * for the backend.
          lifetime: TimerChange?; The disappearing timer under which the message was written.
      Post:
        doc: A message in a subscribed channel.
        fields: {id: string, sender: Device, group: string, content: Content, text: "string?", order: int, time: time, replyTo: "string?", mentions: "string[]=", removedBy: "string?", lifetime: "TimerChange?"}
      Receipt:
        doc: The orders up to which a conversation is delivered and read.
        fields: {conversation: string, by: string, seq: int, deliveredUpTo: int, readUpTo: int, undelivered: "OrderRange[]="}
      Settled: {doc: The result of a message for which no call waits., fields: {id: string, to: string, sent: "Sent?", error: "Failure?"}}
      Delayed: {doc: The server has refused a message for now. The client sends it again., fields: {id: string, to: string, error: Failure, retryAt: time}}
      GroupChanged:
        doc: A change of a group, in the order of its messages. A deleted group that is closed can still be read.
        fields: {group: string, change: GroupChange, by: string, members: "Member[]", seq: int, order: int, time: time, channel: bool, settings: "GroupSettings?", data: "json?", pastVisible: bool=, closed: bool=}
      Typing:
        doc: A user has started or stopped typing. A draft is the whole text so far of the message with the id.
        fields: {sender: Device, conversation: string, active: bool, id: "string?", draft: "string?"}
      Presence: {doc: Whether a watched user is online., fields: {user: string, online: bool, lastSeen: "time?"}}
      Signal: {doc: Bytes that arrive at most once., fields: {sender: Device, payload: bytes, protection: Protection}}
      StateChanged: {doc: The connection has changed., fields: {status: Status}}
      Drained: {doc: All that waited when the connection began has arrived., fields: {seq: int, skipped: int}}
      DevicesChanged: {doc: Devices of this user were linked or unlinked., fields: {seq: int, linked: "DeviceInfo[]", unlinked: "int[]"}}
      Refused: {doc: The server has refused a frame for which no call waits., fields: {what: string, error: Failure}}
      Unsubscribed: {doc: The server has ended or refused a subscription., fields: {group: string, error: Failure}}
      TrustChanged: {doc: A device or its keys have changed., fields: {change: TrustChange, device: Device, history: bytes=}}
      Readability: {doc: Whether users can read a message of this user. It overrules receipts., fields: {id: string, conversation: string, users: "string[]", readable: bool}}
      ReadersAdded: {doc: This device now encrypts a group or its status posts for these users., fields: {users: "string[]", source: ReaderSource, group: "string?", by: "string?"}}
      VaultChanged: {doc: Another device has changed the vault., fields: {change: VaultChange}}

calls:
  # The life of a client. An SDK wraps these itself.
  register: {internal: true, doc: Creates the account of the configuration., args: {name: string=}}
  connect: {internal: true, doc: "Opens the store, logs in if that has no device, and connects in the background."}
  disconnect: {internal: true, doc: "Ends the other calls, disconnects and closes the store."}
  ack: {internal: true, doc: Says that the application has handled an event., args: {number: int}}
  cancel: {internal: true, doc: Says that nobody waits for a call's answer., args: {id: int}}
  answerToken: {internal: true, doc: Answers a request for a token., args: {number: int, token: string=, error: string=, refused: bool=}}
  descriptor: {internal: true, doc: Returns a file descriptor that is readable while items wait., returns: int}

  # A bot. An SDK wraps these too. The number is that of a handle item.
  run: {internal: true, doc: "Logs in or registers, and asks the host to handle messages until it is cancelled or the client stops.", args: {timeout: "duration?; How long one call of the handler may take."}}
  handled: {internal: true, doc: Ends one call of the handler. An error makes it a failure., args: {number: int, error: string=, reason: string=; That of a Failure which the handler has passed on., code: string=; That of the same Failure.}}
  reply:
    internal: true
    doc: Sends the handler's next reply, and waits as send does.
    args: {number: int, content: Content, replyTo: "string?", ttl: "duration?", push: "Push?", mentions: "string[]=", media: "string[]="}
    returns: Sent
  startReply: {internal: true, doc: Begins the handler's next reply as a stream and returns its number., args: {number: int}, returns: int}
  addToReply: {internal: true, doc: Appends a piece to a streamed reply., args: {number: int, reply: int, text: string}}
  finishReply: {internal: true, doc: Sends a streamed reply., args: {number: int, reply: int}, returns: Sent}

  status: {doc: Returns the state of the connection., returns: Status}
  serverTime: {doc: "Returns the time by the server's clock, once the client has been online.", returns: "time?"}
  wake: {doc: Tells the client that the network has changed or the machine has woken up.}

  # Messages
  send:
    doc: Stores a message, and waits until the server has it on disk. If the wait is cancelled, the message is still sent, and its result arrives as a Settled event.
    args: &message
      to: string; A user's or a group's id.
      content: Content
      replyTo: string?; The id of another message.
      id: string?; A UUID. The server accepts each id once.
      ttl: duration?; How long the message may wait for a device.
      push: Push?
      mentions: string[]=; The users to notify even if they have muted the group.
      media: string[]=; The ids of further files that must live as long as the message.
      payloads: DevicePayload[]=; A payload for each device, for raw content without one.
      after: string?; The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
      lifetime: TimerChange?; The conversation's last timer, which an encrypted message repeats for devices that have missed it.
    returns: Sent
  queue: {doc: Stores a message and returns its id. Its result arrives as a Settled event., args: *message, returns: string}
  unsent: {doc: Returns the messages that have no result yet., returns: "Unsent[]"}
  forward: {doc: "Returns the content to send for a forward, and renews its file. It does not mark it as forwarded.", args: {content: Content}, returns: Content}
  read: {doc: Marks a conversation as read up to an order., args: {conversation: string, order: int}}
  dismiss: {doc: Takes deleted messages out of the unread count., args: {conversation: string, orders: "int[]"}}
  typing: {doc: Says that the user has started or stopped typing., args: {conversation: string, active: bool}}
  stream: {doc: Shows the whole text so far of the message that will have this UUID. An encrypted conversation shows only typing., args: {conversation: string, id: string, text: string}}
  signal: {doc: Sends bytes to a user's connected devices at most once., args: {to: string, payload: bytes}}
  ring: {doc: Sends a signal that also wakes the user's other devices., args: {to: string, payload: bytes}}
  watch: {doc: Replaces the set of users whose presence arrives as events., args: {users: "string[]"}}

  # Conversations and history
  conversations: {doc: "Returns the user's chats and groups, newest first.", returns: "ConversationSummary[]"}
  inbox:
    doc: Returns the user's chats and groups with their names, pictures and data, newest first.
    args:
      unread: bool=; Leaves out those without unread messages.
      limit: int?; Returns only so many. The total still covers all.
    returns: Inbox
  mute: {doc: Stops a conversation's notifications., args: {conversation: string, until: "time?"}}
  unmute: {doc: Ends a mute., args: {conversation: string}}
  timers: {doc: Returns the changes of a conversation's disappearing timer., args: {conversation: string}, returns: Timers}
  history:
    doc: Returns a page of a conversation, oldest first. Without a cursor or a message's id, it is the newest page.
    args: {conversation: string, before: "string?", after: "string?", around: "string?", limit: "int?"}
    returns: MessagePage
  search:
    doc: Returns the unencrypted messages with all of the words, newest first. Repeat it while the page has a cursor.
    args: {text: string, conversation: "string?", before: "string?", limit: "int?"}
    returns: MessagePage
  clearHistory: {doc: Deletes the user's own history of a conversation from the server., args: {conversation: string}}
  removeMessage: {doc: Removes a message for everyone., args: {conversation: string, id: string}}
  exportAccount: {doc: Writes a new zip file of all that the server holds about the user., args: {path: string}}

  # Files
  upload:
    doc: Encrypts and uploads a file, and returns the content to send. An image is reduced, and loses its metadata.
    progress: true
    args:
      path: string?
      data: bytes?; The file's bytes, in place of a path. At most 32 MiB.
      kind: Kind?; By default, the file's content decides. A document is sent as it is.
      name: string?
      contentType: string?
      caption: string?
      width: int?
      height: int?
      duration: duration?
      thumbnail: bytes?; A JPEG file of at most 16 KiB.
      plain: bool=; Does not encrypt, as profile pictures and group icons need.
    returns: MediaContent
  saveMedia: {doc: Downloads a file into a directory and returns its path., progress: true, args: {media: Media, directory: string}, returns: string}
  saveMediaAs: {doc: Downloads a file to a new path., progress: true, args: {media: Media, path: string}}
  readMedia: {doc: Returns a file of at most 32 MiB., progress: true, args: {media: Media}, returns: bytes}
  downloadMedia: {doc: "Returns a plain upload, such as a profile picture. The limit is at most 32 MiB.", progress: true, args: {id: string, limit: "int?"}, returns: bytes}
  mediaLink: {doc: Returns a URL for a file. An encrypted file is served encrypted., args: {id: string}, returns: MediaLink}
  renewMedia: {doc: Restarts a file's time to live and returns its end., args: {id: string}, returns: time}
  deleteMedia: {doc: Ends one of the user's uploads., args: {id: string}}

  # Groups and channels
  createGroup:
    doc: Creates a group or a channel that this user owns.
    args: {name: string, members: "string[]=", description: "string?", icon: "string?", whoMaySend: "Permission?", whoMayAdd: "Permission?", channel: bool=, encrypted: bool=, pastVisible: bool=, data: "json?", idempotencyKey: "string?"}
    returns: CreatedGroup
  updateGroup:
    doc: Changes the given settings of a group.
    args: {group: string, name: "string?", description: "string?", icon: "string?", whoMaySend: "Permission?", whoMayAdd: "Permission?", encrypted: "bool?", pastVisible: "bool?", data: "json?"}
    returns: Group
  group: {doc: Returns a group., args: {group: string}, returns: Group}
  groups: {doc: Returns the user's groups., returns: "Group[]"}
  deleteGroup: {doc: Deletes a group for all members., args: {group: string}}
  joinGroup: {doc: Joins a group by invitation., args: {group: string, code: string}}
  leaveGroup: {doc: Leaves a group., args: {group: string}}
  members: {doc: Returns a group's members., args: {group: string}, returns: "Member[]"}
  addMember: {doc: Adds a user to a group., args: {group: string, user: string}}
  addMembers: {doc: "Adds up to 256 users to a group with one event, and returns those who were refused.", args: {group: string, users: "string[]"}, returns: "NotAdded[]"}
  removeMember: {doc: Removes a member., args: {group: string, user: string}}
  setRole: {doc: Changes a member's role., args: {group: string, user: string, role: Role}}
  banMember: {doc: Removes a member and keeps them out., args: {group: string, user: string}}
  liftBan: {doc: Lets a user join a group again., args: {group: string, user: string}}
  bans: {doc: Returns the users who are banned from a group., args: {group: string}, returns: "string[]"}
  createInvite: {doc: Makes an invitation to a group., args: {group: string, ttl: "duration?"}, returns: Invite}
  invites: {doc: Returns a group's invitations., args: {group: string}, returns: "OpenInvite[]"}
  revokeInvite: {doc: Ends an invitation by its code or id., args: {group: string, code: string}}
  groupHistory: {doc: Returns a group's log after an order. It does not decrypt., args: {group: string, after: int=, limit: "int?"}, returns: HistoryPage}
  groupReceipts: {doc: Returns who has received and read one of the user's messages., args: {group: string, order: int}, returns: GroupReceipts}
  subscribe: {doc: Follows a channel's posts after an order. The store keeps the subscription., args: {channel: string, after: int=}}
  unsubscribe: {doc: Stops following a channel., args: {channel: string}}
  drainChannels: {doc: Waits until the application has handled the posts that waited.}

  # The account and other people
  profile: {doc: Returns a user's profile., args: {user: string}, returns: Profile}
  updateProfile:
    doc: Changes the given parts of the user's profile. Read receipts are for everyone or nobody, and groups always get them.
    args: {name: "string?", picture: "string?", about: "string?", lastSeenFor: "Privacy?", whoMayAdd: "Privacy?", readReceiptsFor: "Privacy?"}
    returns: Profile
  devices: {doc: Returns the user's devices., returns: "DeviceInfo[]"}
  unlink: {doc: Removes one of the user's devices. Removing this one logs out., args: {device: int}}
  logout:
    doc: Sends what is queued, saves the vault, unlinks this device and empties the store. It fails with the reason unsent if something would be lost.
    args:
      discard: bool=; Logs out even if that loses messages.
  changePassword: {doc: Replaces the password., args: {old: string, replacement: string}}
  changePasswordAndLogoutOthers: {doc: Replaces the password and unlinks the other devices., args: {old: string, replacement: string}}
  deleteAccount: {doc: Deletes the account., args: {password: string}}
  deleteAccountWithIssuerToken: {doc: Deletes an account of an identity provider., args: {token: string}}
  contactList: {doc: Returns the user's contacts., returns: "string[]"}
  addContact: {doc: Adds a contact., args: {user: string}}
  removeContact: {doc: Removes a contact., args: {user: string}}
  lookupUsers: {doc: Returns those of the ids that are registered., args: {users: "string[]"}, returns: "string[]"}
  lookupUsersAnyCase: {doc: Returns the accounts with these ids in any case., args: {users: "string[]"}, returns: "string[]"}
  searchUsers: {doc: Finds users by the start of a name. The server needs the setting directory., args: {text: string}, returns: "FoundUser[]"}
  block: {doc: Hides this user from another and drops that user's messages., args: {user: string}}
  unblock: {doc: Ends a block., args: {user: string}}
  report:
    doc: Reports a user to the operator and returns the report's id. Up to 20 messages go along in plaintext.
    args: {user: string, reason: string, conversation: "string?", messages: "ReportedMessage[]="}
    returns: string
  postStatus: {doc: Shows a post to the user's contacts and returns its id., args: {content: Content, only: "string[]?", exclude: "string[]?"}, returns: string}
  statusPosts: {doc: Returns the status posts that the user may see., returns: "StatusPost[]"}
  viewStatus: {doc: Tells a post's author that the user has seen it., args: {id: string}}
  statusViewers: {doc: Returns who has seen one of the user's posts., args: {id: string}, returns: "string[]"}
  deleteStatus: {doc: Deletes one of the user's posts., args: {id: string}}
  setPushTarget:
    doc: Sets where this device gets notifications. Call it at every start, with one target.
    args:
      webPush: WebPushTarget?
      apns: ApnsTarget?
      fcm: FcmTarget?
      shared: bool=; Lets other accounts keep this token.
      badges: bool=; Asks for notifications that only change the badge.
  deletePushTarget: {doc: Stops this device's notifications.}
  vapidKey: {doc: Returns the server's key for Web Push., returns: string}

  # Encryption and recovery
  encryptionStatus: {doc: Waits until the device has published its keys and returns its state., returns: EncryptionStatus}
  isEncrypted: {doc: Says whether a message to a conversation would be encrypted., args: {conversation: string}, returns: bool}
  hasReader: {doc: Says whether another user has an approved device., args: {user: string}, returns: bool}
  approve: {doc: Approves the user's device that shows this code and returns its number., args: {code: string}, returns: int}
  sendHistory: {doc: Passes up to 16 KiB to an approved device of this user., args: {device: int, pointer: bytes}}
  safety: {doc: Returns the safety number with a user., args: {user: string}, returns: Safety}
  setVerified: {doc: Marks a safety number as verified or not. Either accepts a change., args: {user: string, number: string, verified: bool}}
  sendAgain: {doc: Sends a message again to a user who has reset the account key. Ask the person first., args: {id: string, user: string}}
  resetAccountKey: {doc: Makes a new account key and unlinks the devices of the old one.}
  allowPlaintext: {doc: Allows plaintext in a conversation or in status posts while the server forbids encryption. Ask the person first., args: {conversation: "string?"}}
  unannouncedContacts: {doc: Returns the contacts that no approved device has added., returns: "string[]"}
  flushKeys: {doc: Waits until the encryption's own messages are sent.}
  createRecoveryKey:
    doc: Makes the account's vault or gives it a new key. The client does not keep the key.
    args:
      history: bytes?; The application's history file so far.
      overwrite: bool=; Allows destroying a vault that this device cannot open.
      key: string=; A key from newRecoveryKey that the user has saved.
    returns: string
  newRecoveryKey: {doc: Returns a key that opens nothing until createRecoveryKey gets it., returns: string}
  addToVault: {doc: Adds the messages of a history file that the vault lacks., args: {history: bytes}}
  recover: {doc: Restores the account key and the history from the vault., args: {key: string}, returns: Recovered}
  vaultStatus: {doc: Returns the state of the vault., returns: VaultStatus}
  flushVault: {doc: Saves what is pending.}
  deleteVault: {doc: Deletes the vault and ends its recovery key.}
  forgetMessages: {doc: Removes messages from the vault., args: {conversation: string, ids: "string[]"}}
  forgetConversation: {doc: Removes a conversation from the vault., args: {conversation: string}}
  adoptTimer: {doc: Makes the vault obey a timer whose message this device never got., args: {conversation: string, timer: TimerChange}}
