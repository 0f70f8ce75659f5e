// Code generated from sdk/schema/schema.yaml by make sdk-generate. DO NOT EDIT.
// dart format off

import 'dart:convert';
import 'dart:typed_data';
import 'json.dart';

/// The cause of a [RookeryException].
enum ErrorCode {
  /// An argument is wrong. The message names it.
  invalidArgument('invalid_argument'),
  /// The password or the token was refused.
  unauthenticated('unauthenticated'),
  /// The user may not do this.
  permissionDenied('permission_denied'),
  /// The user, group, message or file does not exist.
  notFound('not_found'),
  /// The user, the queued message or the file exists already.
  alreadyExists('already_exists'),
  /// The call needs another state. The reason says which.
  failedPrecondition('failed_precondition'),
  /// The message or file is over its limit.
  payloadTooLarge('payload_too_large'),
  /// The recipient has no space.
  mailboxFull('mailbox_full'),
  /// There were too many requests.
  rateLimited('rate_limited'),
  /// The server is unreachable, or cannot answer now.
  unavailable('unavailable'),
  /// The server or the library has a fault.
  internal('internal'),
  /// The client is closed.
  closed('closed'),
  /// The call was cancelled.
  cancelled('cancelled'),
  /// The call did not finish in time.
  timeout('timeout'),
  /// This device has connected elsewhere.
  displaced('displaced'),
  /// This device was unlinked.
  unlinked('unlinked'),
  /// The client and the server do not understand each other.
  protocol('protocol'),
  /// Too many messages or calls wait, or too many events have not been received.
  queueFull('queue_full'),
  /// The call needs a connection.
  offline('offline'),
  /// The store cannot be written. The client stops.
  storeFailed('store_failed'),
  /// Another client has the store open.
  storeLocked('store_locked'),
  /// The store is damaged.
  storeDamaged('store_damaged'),
  /// The store belongs to another user.
  otherUser('other_user'),
  /// A local file cannot be read or written.
  fileFailed('file_failed'),
  /// The file is not the one that was sent.
  mediaDamaged('media_damaged'),
  /// The file cannot be sent as an image. Send it as a document.
  badImage('bad_image'),
  /// The file may record where it was made.
  mayHoldLocation('may_hold_location'),
  /// The call needs the option encrypt.
  noEncryption('no_encryption'),
  /// A value that is newer than this package.
  unknown('unknown');

  const ErrorCode(this._json);
  factory ErrorCode.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// The type of a payload.
enum Kind {
  text('text'),
  image('image'),
  video('video'),
  audio('audio'),
  document('document'),
  location('location'),
  contact('contact'),
  status('status'),
  encrypted('encrypted'),
  control('control'),
  custom('custom'),
  /// A value that is newer than this package.
  unknown('unknown');

  const Kind(this._json);
  factory Kind.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// The urgency of a notification.
enum Push {
  none('none'),
  normal('normal'),
  urgent('urgent'),
  /// A value that is newer than this package.
  unknown('unknown');

  const Push(this._json);
  factory Push.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// How far to trust a message. Warn of unverified and downgraded ones, and do not let them change others. An unreadable one has no content.
enum Protection {
  plain('plain'),
  encrypted('encrypted'),
  unverified('unverified'),
  downgraded('downgraded'),
  unreadable('unreadable'),
  /// A value that is newer than this package.
  unknown('unknown');

  const Protection(this._json);
  factory Protection.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// The state of the connection. Only stopped is final.
enum ClientState {
  connecting('connecting'),
  online('online'),
  waiting('waiting'),
  stopped('stopped'),
  /// A value that is newer than this package.
  unknown('unknown');

  const ClientState(this._json);
  factory ClientState.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// What a member may do in a group.
enum Role {
  owner('owner'),
  admin('admin'),
  member('member'),
  /// A value that is newer than this package.
  unknown('unknown');

  const Role(this._json);
  factory Role.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// The members who may do something.
enum Permission {
  everyone('everyone'),
  admins('admins'),
  /// A value that is newer than this package.
  unknown('unknown');

  const Permission(this._json);
  factory Permission.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// The users who may see or do something.
enum Privacy {
  everyone('everyone'),
  contacts('contacts'),
  nobody('nobody'),
  /// A value that is newer than this package.
  unknown('unknown');

  const Privacy(this._json);
  factory Privacy.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// What has happened to a group.
enum GroupChange {
  created('created'),
  membersAdded('membersAdded'),
  membersRemoved('membersRemoved'),
  rolesChanged('rolesChanged'),
  updated('updated'),
  deleted('deleted'),
  /// A value that is newer than this package.
  unknown('unknown');

  const GroupChange(this._json);
  factory GroupChange.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// What has happened to a device's keys.
enum TrustChange {
  safetyNumberChanged('safetyNumberChanged'),
  unapprovedDevice('unapprovedDevice'),
  approved('approved'),
  historyReceived('historyReceived'),
  certificateReplaced('certificateReplaced'),
  /// A value that is newer than this package.
  unknown('unknown');

  const TrustChange(this._json);
  factory TrustChange.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// How this device knows of a reader. Warn of unannounced ones.
enum ReaderSource {
  listed('listed'),
  announced('announced'),
  unannounced('unannounced'),
  /// A value that is newer than this package.
  unknown('unknown');

  const ReaderSource(this._json);
  factory ReaderSource.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// What has happened to the vault.
enum VaultChange {
  created('created'),
  keyReplaced('keyReplaced'),
  deleted('deleted'),
  /// A value that is newer than this package.
  unknown('unknown');

  const VaultChange(this._json);
  factory VaultChange.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}

/// Where and as whom to connect.
final class RookeryConfig extends Value {
  const RookeryConfig(this.url, {this.user = '', this.password = '', this.store = '', this.encrypt = false, this.deviceName = '', this.clientName = '', this.replaceOldest = false, this.invite = '', this.caFile = '', this.heartbeat, this.queueLimit = 0, this.ackDelay, this.backoff, this.maxBackoff, this.allowPlaintext = false});

  factory RookeryConfig.fromJson(Object? json) => RookeryConfig(
    asString(asObject(json)['url']),
    user: optional(asObject(json)['user'], asString) ?? '',
    password: optional(asObject(json)['password'], asString) ?? '',
    store: optional(asObject(json)['store'], asString) ?? '',
    encrypt: optional(asObject(json)['encrypt'], asBool) ?? false,
    deviceName: optional(asObject(json)['deviceName'], asString) ?? '',
    clientName: optional(asObject(json)['clientName'], asString) ?? '',
    replaceOldest: optional(asObject(json)['replaceOldest'], asBool) ?? false,
    invite: optional(asObject(json)['invite'], asString) ?? '',
    caFile: optional(asObject(json)['caFile'], asString) ?? '',
    heartbeat: optional(asObject(json)['heartbeat'], asDuration),
    queueLimit: optional(asObject(json)['queueLimit'], asInt) ?? 0,
    ackDelay: optional(asObject(json)['ackDelay'], asDuration),
    backoff: optional(asObject(json)['backoff'], asDuration),
    maxBackoff: optional(asObject(json)['maxBackoff'], asDuration),
    allowPlaintext: optional(asObject(json)['allowPlaintext'], asBool) ?? false,
  );

  /// The server, such as https://chat.example.org.
  final String url;
  final String user;
  /// Links a device if the store has none, and is checked otherwise. Leave it out to start offline.
  final String password;
  /// The file that holds the device, its keys and its unsent messages. Without one, or with :memory:, each run is a new device.
  final String store;
  /// Encrypts end to end wherever the other side has keys. It needs a store.
  final bool encrypt;
  final String deviceName;
  /// The program's name and version, in at most 64 bytes.
  final String clientName;
  /// At the limit of devices, unlinks the one that was seen least recently.
  final bool replaceOldest;
  /// The invitation that registering may need.
  final String invite;
  /// A PEM file of the certificate authorities to trust in place of the system's.
  final String caFile;
  final Duration? heartbeat;
  /// How many messages may wait for a result. The default is 1,024.
  final int queueLimit;
  final Duration? ackDelay;
  final Duration? backoff;
  final Duration? maxBackoff;
  /// Lets a client without encryption write into conversations that others encrypt. The server can read those messages.
  final bool allowPlaintext;

  @override
  Map<String, Object?> toJson() => {
    'url': url,
    'user': user,
    'password': password,
    'store': store,
    'encrypt': encrypt,
    'deviceName': deviceName,
    'clientName': clientName,
    'replaceOldest': replaceOldest,
    'invite': invite,
    'caFile': caFile,
    if (heartbeat case final heartbeat?) 'heartbeat': heartbeat.inMilliseconds,
    'queueLimit': queueLimit,
    if (ackDelay case final ackDelay?) 'ackDelay': ackDelay.inMilliseconds,
    if (backoff case final backoff?) 'backoff': backoff.inMilliseconds,
    if (maxBackoff case final maxBackoff?) 'maxBackoff': maxBackoff.inMilliseconds,
    'allowPlaintext': allowPlaintext,
  };

  @override
  String toString() => 'RookeryConfig(user: $user)';
}

/// An error.
final class RookeryException extends Value implements Exception {
  const RookeryException(this.code, this.message, {this.reason = '', this.retryable = false, this.retryAfter, this.queuedId, this.missing = const [], this.extra = const []});

  factory RookeryException.fromJson(Object? json) => RookeryException(
    ErrorCode.fromJson(asObject(json)['code']),
    reason: optional(asObject(json)['reason'], asString) ?? '',
    asString(asObject(json)['message']),
    retryable: optional(asObject(json)['retryable'], asBool) ?? false,
    retryAfter: optional(asObject(json)['retryAfter'], asDuration),
    queuedId: optional(asObject(json)['queuedId'], asString),
    missing: optional(asObject(json)['missing'], listOf(Device.fromJson)) ?? const [],
    extra: optional(asObject(json)['extra'], listOf(Device.fromJson)) ?? const [],
  );

  final ErrorCode code;
  /// Narrows the code.
  final String reason;
  final String message;
  final bool retryable;
  final Duration? retryAfter;
  /// The id of a message that stays queued. Do not send it again. Its result arrives as a Settled event.
  final String? queuedId;
  /// The devices that a send with payloads has left out.
  final List<Device> missing;
  final List<Device> extra;

  @override
  Map<String, Object?> toJson() => {
    'code': code.toJson(),
    'reason': reason,
    'message': message,
    'retryable': retryable,
    if (retryAfter case final retryAfter?) 'retryAfter': retryAfter.inMilliseconds,
    if (queuedId case final queuedId?) 'queuedId': queuedId,
    'missing': [for (final item in missing) item.toJson()],
    'extra': [for (final item in extra) item.toJson()],
  };

  @override
  String toString() => 'RookeryException(code: $code, reason: $reason, message: $message)';
}

/// One device of one user.
final class Device extends Value {
  const Device(this.user, this.device);

  factory Device.fromJson(Object? json) => Device(
    asString(asObject(json)['user']),
    asInt(asObject(json)['device']),
  );

  final String user;
  final int device;

  @override
  Map<String, Object?> toJson() => {
    'user': user,
    'device': device,
  };

  @override
  String toString() => 'Device(user: $user, device: $device)';
}

/// One of the user's devices.
final class DeviceInfo extends Value {
  const DeviceInfo({required this.device, required this.name, this.linkedAt, required this.current});

  factory DeviceInfo.fromJson(Object? json) => DeviceInfo(
    device: asInt(asObject(json)['device']),
    name: asString(asObject(json)['name']),
    linkedAt: optional(asObject(json)['linkedAt'], asTime),
    current: asBool(asObject(json)['current']),
  );

  final int device;
  final String name;
  final DateTime? linkedAt;
  final bool current;

  @override
  Map<String, Object?> toJson() => {
    'device': device,
    'name': name,
    if (linkedAt case final linkedAt?) 'linkedAt': linkedAt.millisecondsSinceEpoch,
    'current': current,
  };

  @override
  String toString() => 'DeviceInfo(device: $device)';
}

/// The payload for one device.
final class DevicePayload extends Value {
  const DevicePayload(this.device, this.payload);

  factory DevicePayload.fromJson(Object? json) => DevicePayload(
    Device.fromJson(asObject(json)['device']),
    asBytes(asObject(json)['payload']),
  );

  final Device device;
  final Uint8List payload;

  @override
  Map<String, Object?> toJson() => {
    'device': device.toJson(),
    'payload': base64Encode(payload),
  };

  @override
  String toString() => 'DevicePayload(device: $device)';
}

/// The state of a client.
final class Status extends Value {
  const Status({required this.state, this.error, this.retryAt, required this.me, required this.node, required this.unsent, required this.limits, required this.history, required this.cannot, this.erasures = 0});

  factory Status.fromJson(Object? json) => Status(
    state: ClientState.fromJson(asObject(json)['state']),
    error: optional(asObject(json)['error'], RookeryException.fromJson),
    retryAt: optional(asObject(json)['retryAt'], asTime),
    me: Device.fromJson(asObject(json)['me']),
    node: asString(asObject(json)['node']),
    unsent: asInt(asObject(json)['unsent']),
    limits: Limits.fromJson(asObject(json)['limits']),
    history: asBool(asObject(json)['history']),
    cannot: Rules.fromJson(asObject(json)['cannot']),
    erasures: optional(asObject(json)['erasures'], asInt) ?? 0,
  );

  final ClientState state;
  /// Why there is no connection.
  final RookeryException? error;
  final DateTime? retryAt;
  final Device me;
  final String node;
  final int unsent;
  final Limits limits;
  /// Whether the server keeps delivered messages.
  final bool history;
  final Rules cannot;
  /// Grows when the device is unlinked, or another account takes over the store. The application then erases its chats.
  final int erasures;

  @override
  Map<String, Object?> toJson() => {
    'state': state.toJson(),
    if (error case final error?) 'error': error.toJson(),
    if (retryAt case final retryAt?) 'retryAt': retryAt.millisecondsSinceEpoch,
    'me': me.toJson(),
    'node': node,
    'unsent': unsent,
    'limits': limits.toJson(),
    'history': history,
    'cannot': cannot.toJson(),
    'erasures': erasures,
  };

  @override
  String toString() => 'Status(state: $state, error: $error)';
}

/// What the server allows on a connection. Sizes are bytes.
final class Limits extends Value {
  const Limits({required this.payload, required this.devicePayloads, required this.signal, required this.inFlightPerConversation, required this.inFlight, required this.watched});

  factory Limits.fromJson(Object? json) => Limits(
    payload: asInt(asObject(json)['payload']),
    devicePayloads: asInt(asObject(json)['devicePayloads']),
    signal: asInt(asObject(json)['signal']),
    inFlightPerConversation: asInt(asObject(json)['inFlightPerConversation']),
    inFlight: asInt(asObject(json)['inFlight']),
    watched: asInt(asObject(json)['watched']),
  );

  final int payload;
  final int devicePayloads;
  final int signal;
  final int inFlightPerConversation;
  final int inFlight;
  final int watched;

  @override
  Map<String, Object?> toJson() => {
    'payload': payload,
    'devicePayloads': devicePayloads,
    'signal': signal,
    'inFlightPerConversation': inFlightPerConversation,
    'inFlight': inFlight,
    'watched': watched,
  };

  @override
  String toString() => 'Limits()';
}

/// What the server's users cannot do.
final class Rules extends Value {
  const Rules({required this.startChats, required this.createGroups, required this.editProfile, required this.lookUp, required this.encrypt});

  factory Rules.fromJson(Object? json) => Rules(
    startChats: asBool(asObject(json)['startChats']),
    createGroups: asBool(asObject(json)['createGroups']),
    editProfile: asBool(asObject(json)['editProfile']),
    lookUp: asBool(asObject(json)['lookUp']),
    encrypt: asBool(asObject(json)['encrypt']),
  );

  final bool startChats;
  final bool createGroups;
  final bool editProfile;
  final bool lookUp;
  final bool encrypt;

  @override
  Map<String, Object?> toJson() => {
    'startChats': startChats,
    'createGroups': createGroups,
    'editProfile': editProfile,
    'lookUp': lookUp,
    'encrypt': encrypt,
  };

  @override
  String toString() => 'Rules()';
}

/// The server's confirmation that a message is on disk.
final class Sent extends Value {
  const Sent({required this.id, required this.to, required this.order, required this.time, required this.clock, this.duplicate = false, this.encrypted = false, this.rewritten, this.lifetime});

  factory Sent.fromJson(Object? json) => Sent(
    id: asString(asObject(json)['id']),
    to: asString(asObject(json)['to']),
    order: asInt(asObject(json)['order']),
    time: asTime(asObject(json)['time']),
    clock: asInt(asObject(json)['clock']),
    duplicate: optional(asObject(json)['duplicate'], asBool) ?? false,
    encrypted: optional(asObject(json)['encrypted'], asBool) ?? false,
    rewritten: optional(asObject(json)['rewritten'], Content.fromJson),
    lifetime: optional(asObject(json)['lifetime'], TimerChange.fromJson),
  );

  final String id;
  final String to;
  /// The position in the conversation, to which receipts refer.
  final int order;
  final DateTime time;
  /// The server's full clock, which sorts a conversation alike on every device.
  final int clock;
  final bool duplicate;
  final bool encrypted;
  /// What the server's hook has put in the message's place.
  final Content? rewritten;
  /// The one that was sent, if the message is encrypted.
  final TimerChange? lifetime;

  @override
  Map<String, Object?> toJson() => {
    'id': id,
    'to': to,
    'order': order,
    'time': time.millisecondsSinceEpoch,
    'clock': clock,
    'duplicate': duplicate,
    'encrypted': encrypted,
    if (rewritten case final rewritten?) 'rewritten': rewritten.toJson(),
    if (lifetime case final lifetime?) 'lifetime': lifetime.toJson(),
  };

  @override
  String toString() => 'Sent(id: $id, to: $to, order: $order)';
}

/// A queued message.
final class Unsent extends Value {
  const Unsent({required this.id, required this.to, required this.content, this.replyTo, this.mentions = const []});

  factory Unsent.fromJson(Object? json) => Unsent(
    id: asString(asObject(json)['id']),
    to: asString(asObject(json)['to']),
    content: Content.fromJson(asObject(json)['content']),
    replyTo: optional(asObject(json)['replyTo'], asString),
    mentions: optional(asObject(json)['mentions'], listOf(asString)) ?? const [],
  );

  final String id;
  final String to;
  final Content content;
  final String? replyTo;
  final List<String> mentions;

  @override
  Map<String, Object?> toJson() => {
    'id': id,
    'to': to,
    'content': content.toJson(),
    if (replyTo case final replyTo?) 'replyTo': replyTo,
    'mentions': mentions,
  };

  @override
  String toString() => 'Unsent(id: $id, to: $to)';
}

/// A pointer to an uploaded file.
final class Media extends Value {
  const Media(this.id, this.sha256, {this.key, this.contentType = '', this.size = 0, this.name = '', this.width = 0, this.height = 0, this.durationMs = 0, this.thumbnail, this.caption = ''});

  factory Media.fromJson(Object? json) => Media(
    asString(asObject(json)['id']),
    key: optional(asObject(json)['key'], asBytes),
    asString(asObject(json)['sha256']),
    contentType: optional(asObject(json)['contentType'], asString) ?? '',
    size: optional(asObject(json)['size'], asInt) ?? 0,
    name: optional(asObject(json)['name'], asString) ?? '',
    width: optional(asObject(json)['width'], asInt) ?? 0,
    height: optional(asObject(json)['height'], asInt) ?? 0,
    durationMs: optional(asObject(json)['durationMs'], asInt) ?? 0,
    thumbnail: optional(asObject(json)['thumbnail'], asBytes),
    caption: optional(asObject(json)['caption'], asString) ?? '',
  );

  final String id;
  /// Decrypts the file. Without it, the file is not encrypted.
  final Uint8List? key;
  final String sha256;
  final String contentType;
  final int size;
  final String name;
  final int width;
  final int height;
  final int durationMs;
  /// A JPEG file.
  final Uint8List? thumbnail;
  final String caption;

  @override
  Map<String, Object?> toJson() => {
    'id': id,
    if (key case final key?) 'key': base64Encode(key),
    'sha256': sha256,
    'contentType': contentType,
    'size': size,
    'name': name,
    'width': width,
    'height': height,
    'durationMs': durationMs,
    if (thumbnail case final thumbnail?) 'thumbnail': base64Encode(thumbnail),
    'caption': caption,
  };

  @override
  String toString() => 'Media(id: $id)';
}

/// A URL that serves a file without a token.
final class MediaLink extends Value {
  const MediaLink(this.url, this.expiresAt);

  factory MediaLink.fromJson(Object? json) => MediaLink(
    asString(asObject(json)['url']),
    asTime(asObject(json)['expiresAt']),
  );

  final String url;
  final DateTime expiresAt;

  @override
  Map<String, Object?> toJson() => {
    'url': url,
    'expiresAt': expiresAt.millisecondsSinceEpoch,
  };

  @override
  String toString() => 'MediaLink()';
}

/// A range of orders with both ends.
final class OrderRange extends Value {
  const OrderRange(this.first, this.last);

  factory OrderRange.fromJson(Object? json) => OrderRange(
    asInt(asObject(json)['first']),
    asInt(asObject(json)['last']),
  );

  final int first;
  final int last;

  @override
  Map<String, Object?> toJson() => {
    'first': first,
    'last': last,
  };

  @override
  String toString() => 'OrderRange()';
}

/// One line of the conversation list.
final class ConversationSummary extends Value {
  const ConversationSummary({required this.conversation, required this.time, required this.unread, required this.order, required this.muted, this.mutedUntil, this.last});

  factory ConversationSummary.fromJson(Object? json) => ConversationSummary(
    conversation: asString(asObject(json)['conversation']),
    time: asTime(asObject(json)['time']),
    unread: asInt(asObject(json)['unread']),
    order: asInt(asObject(json)['order']),
    muted: asBool(asObject(json)['muted']),
    mutedUntil: optional(asObject(json)['mutedUntil'], asTime),
    last: optional(asObject(json)['last'], RookeryEvent.fromJson),
  );

  final String conversation;
  final DateTime time;
  final int unread;
  final int order;
  final bool muted;
  final DateTime? mutedUntil;
  final RookeryEvent? last;

  @override
  Map<String, Object?> toJson() => {
    'conversation': conversation,
    'time': time.millisecondsSinceEpoch,
    'unread': unread,
    'order': order,
    'muted': muted,
    if (mutedUntil case final mutedUntil?) 'mutedUntil': mutedUntil.millisecondsSinceEpoch,
    if (last case final last?) 'last': last.toJson(),
  };

  @override
  String toString() => 'ConversationSummary(conversation: $conversation, order: $order)';
}

/// One line of the conversation list, with the details of its user or group. Those that the user may not see are empty.
final class InboxItem extends Value {
  const InboxItem({required this.conversation, required this.time, required this.unread, required this.order, required this.muted, this.mutedUntil, this.last, required this.name, required this.picture, this.data, this.receipt});

  factory InboxItem.fromJson(Object? json) => InboxItem(
    conversation: asString(asObject(json)['conversation']),
    time: asTime(asObject(json)['time']),
    unread: asInt(asObject(json)['unread']),
    order: asInt(asObject(json)['order']),
    muted: asBool(asObject(json)['muted']),
    mutedUntil: optional(asObject(json)['mutedUntil'], asTime),
    last: optional(asObject(json)['last'], RookeryEvent.fromJson),
    name: asString(asObject(json)['name']),
    picture: asString(asObject(json)['picture']),
    data: optional(asObject(json)['data'], asJson),
    receipt: optional(asObject(json)['receipt'], ListedReceipt.fromJson),
  );

  final String conversation;
  final DateTime time;
  final int unread;
  final int order;
  final bool muted;
  final DateTime? mutedUntil;
  final RookeryEvent? last;
  final String name;
  final String picture;
  final Map<String, Object?>? data;
  final ListedReceipt? receipt;

  @override
  Map<String, Object?> toJson() => {
    'conversation': conversation,
    'time': time.millisecondsSinceEpoch,
    'unread': unread,
    'order': order,
    'muted': muted,
    if (mutedUntil case final mutedUntil?) 'mutedUntil': mutedUntil.millisecondsSinceEpoch,
    if (last case final last?) 'last': last.toJson(),
    'name': name,
    'picture': picture,
    if (data case final data?) 'data': data,
    if (receipt case final receipt?) 'receipt': receipt.toJson(),
  };

  @override
  String toString() => 'InboxItem(conversation: $conversation, order: $order)';
}

/// What the last receipt said of the user's own messages. A new device learns their ticks from it.
final class ListedReceipt extends Value {
  const ListedReceipt(this.deliveredUpTo, this.readUpTo, {this.undelivered = const []});

  factory ListedReceipt.fromJson(Object? json) => ListedReceipt(
    asInt(asObject(json)['deliveredUpTo']),
    asInt(asObject(json)['readUpTo']),
    undelivered: optional(asObject(json)['undelivered'], listOf(OrderRange.fromJson)) ?? const [],
  );

  final int deliveredUpTo;
  final int readUpTo;
  final List<OrderRange> undelivered;

  @override
  Map<String, Object?> toJson() => {
    'deliveredUpTo': deliveredUpTo,
    'readUpTo': readUpTo,
    'undelivered': [for (final item in undelivered) item.toJson()],
  };

  @override
  String toString() => 'ListedReceipt()';
}

/// The conversation list with details.
final class Inbox extends Value {
  const Inbox(this.conversations, this.unreadTotal);

  factory Inbox.fromJson(Object? json) => Inbox(
    listOf(InboxItem.fromJson)(asObject(json)['conversations']),
    asInt(asObject(json)['unreadTotal']),
  );

  final List<InboxItem> conversations;
  /// The unread messages of all conversations, muted ones too.
  final int unreadTotal;

  @override
  Map<String, Object?> toJson() => {
    'conversations': [for (final item in conversations) item.toJson()],
    'unreadTotal': unreadTotal,
  };

  @override
  String toString() => 'Inbox()';
}

/// A part of the server's history, in which encrypted messages are unreadable. Merge it with received messages by sender and id.
final class MessagePage extends Value {
  const MessagePage(this.events, {this.before, this.after});

  factory MessagePage.fromJson(Object? json) => MessagePage(
    listOf(RookeryEvent.fromJson)(asObject(json)['events']),
    before: optional(asObject(json)['before'], asString),
    after: optional(asObject(json)['after'], asString),
  );

  final List<RookeryEvent> events;
  /// The cursor of older messages, if there may be any.
  final String? before;
  /// The cursor of newer messages, if there may be any.
  final String? after;

  @override
  Map<String, Object?> toJson() => {
    'events': [for (final item in events) item.toJson()],
    if (before case final before?) 'before': before,
    if (after case final after?) 'after': after,
  };

  @override
  String toString() => 'MessagePage()';
}

/// A part of a group's log.
final class HistoryPage extends Value {
  const HistoryPage({required this.events, required this.next, required this.end});

  factory HistoryPage.fromJson(Object? json) => HistoryPage(
    events: listOf(RookeryEvent.fromJson)(asObject(json)['events']),
    next: asInt(asObject(json)['next']),
    end: asBool(asObject(json)['end']),
  );

  final List<RookeryEvent> events;
  final int next;
  final bool end;

  @override
  Map<String, Object?> toJson() => {
    'events': [for (final item in events) item.toJson()],
    'next': next,
    'end': end,
  };

  @override
  String toString() => 'HistoryPage()';
}

/// A change of a disappearing timer.
final class TimerChange extends Value {
  const TimerChange(this.seconds, this.clock);

  factory TimerChange.fromJson(Object? json) => TimerChange(
    asInt(asObject(json)['seconds']),
    asInt(asObject(json)['clock']),
  );

  final int seconds;
  final int clock;

  @override
  Map<String, Object?> toJson() => {
    'seconds': seconds,
    'clock': clock,
  };

  @override
  String toString() => 'TimerChange()';
}

/// What the server knows of a conversation's disappearing timer.
final class Timers extends Value {
  const Timers(this.changes, {this.encryptedAt});

  factory Timers.fromJson(Object? json) => Timers(
    listOf(TimerChange.fromJson)(asObject(json)['changes']),
    encryptedAt: optional(asObject(json)['encryptedAt'], asInt),
  );

  final List<TimerChange> changes;
  /// The clock at which a direct chat became encrypted. The server sees no later change.
  final int? encryptedAt;

  @override
  Map<String, Object?> toJson() => {
    'changes': [for (final item in changes) item.toJson()],
    if (encryptedAt case final encryptedAt?) 'encryptedAt': encryptedAt,
  };

  @override
  String toString() => 'Timers()';
}

/// A user in a group.
final class Member extends Value {
  const Member(this.user, {this.role});

  factory Member.fromJson(Object? json) => Member(
    asString(asObject(json)['user']),
    role: optional(asObject(json)['role'], Role.fromJson),
  );

  final String user;
  final Role? role;

  @override
  Map<String, Object?> toJson() => {
    'user': user,
    if (role case final role?) 'role': role.toJson(),
  };

  @override
  String toString() => 'Member(user: $user)';
}

/// What a group's admins can change.
final class GroupSettings extends Value {
  const GroupSettings({required this.name, required this.description, required this.icon, required this.whoMaySend, required this.whoMayAdd});

  factory GroupSettings.fromJson(Object? json) => GroupSettings(
    name: asString(asObject(json)['name']),
    description: asString(asObject(json)['description']),
    icon: asString(asObject(json)['icon']),
    whoMaySend: Permission.fromJson(asObject(json)['whoMaySend']),
    whoMayAdd: Permission.fromJson(asObject(json)['whoMayAdd']),
  );

  final String name;
  final String description;
  final String icon;
  final Permission whoMaySend;
  final Permission whoMayAdd;

  @override
  Map<String, Object?> toJson() => {
    'name': name,
    'description': description,
    'icon': icon,
    'whoMaySend': whoMaySend.toJson(),
    'whoMayAdd': whoMayAdd.toJson(),
  };

  @override
  String toString() => 'GroupSettings()';
}

/// A group or a channel.
final class Group extends Value {
  const Group({required this.id, required this.name, required this.description, required this.icon, required this.whoMaySend, required this.whoMayAdd, required this.memberCount, required this.order, required this.role, required this.channel, required this.encrypted, required this.pastVisible, this.data, this.closed = false});

  factory Group.fromJson(Object? json) => Group(
    id: asString(asObject(json)['id']),
    name: asString(asObject(json)['name']),
    description: asString(asObject(json)['description']),
    icon: asString(asObject(json)['icon']),
    whoMaySend: Permission.fromJson(asObject(json)['whoMaySend']),
    whoMayAdd: Permission.fromJson(asObject(json)['whoMayAdd']),
    memberCount: asInt(asObject(json)['memberCount']),
    order: asInt(asObject(json)['order']),
    role: Role.fromJson(asObject(json)['role']),
    channel: asBool(asObject(json)['channel']),
    encrypted: asBool(asObject(json)['encrypted']),
    pastVisible: asBool(asObject(json)['pastVisible']),
    data: optional(asObject(json)['data'], asJson),
    closed: optional(asObject(json)['closed'], asBool) ?? false,
  );

  final String id;
  final String name;
  final String description;
  final String icon;
  final Permission whoMaySend;
  final Permission whoMayAdd;
  final int memberCount;
  /// The order of the newest message or change.
  final int order;
  /// This user's role.
  final Role role;
  final bool channel;
  final bool encrypted;
  final bool pastVisible;
  final Map<String, Object?>? data;
  /// A backend has closed the group, which can now only be read.
  final bool closed;

  @override
  Map<String, Object?> toJson() => {
    'id': id,
    'name': name,
    'description': description,
    'icon': icon,
    'whoMaySend': whoMaySend.toJson(),
    'whoMayAdd': whoMayAdd.toJson(),
    'memberCount': memberCount,
    'order': order,
    'role': role.toJson(),
    'channel': channel,
    'encrypted': encrypted,
    'pastVisible': pastVisible,
    if (data case final data?) 'data': data,
    'closed': closed,
  };

  @override
  String toString() => 'Group(id: $id, order: $order)';
}

/// A new group.
final class CreatedGroup extends Value {
  const CreatedGroup(this.group, this.notAdded);

  factory CreatedGroup.fromJson(Object? json) => CreatedGroup(
    Group.fromJson(asObject(json)['group']),
    listOf(NotAdded.fromJson)(asObject(json)['notAdded']),
  );

  final Group group;
  final List<NotAdded> notAdded;

  @override
  Map<String, Object?> toJson() => {
    'group': group.toJson(),
    'notAdded': [for (final item in notAdded) item.toJson()],
  };

  @override
  String toString() => 'CreatedGroup(group: $group)';
}

/// A user who could not be added.
final class NotAdded extends Value {
  const NotAdded({required this.user, required this.code, required this.reason});

  factory NotAdded.fromJson(Object? json) => NotAdded(
    user: asString(asObject(json)['user']),
    code: asString(asObject(json)['code']),
    reason: asString(asObject(json)['reason']),
  );

  final String user;
  final String code;
  final String reason;

  @override
  Map<String, Object?> toJson() => {
    'user': user,
    'code': code,
    'reason': reason,
  };

  @override
  String toString() => 'NotAdded(user: $user)';
}

/// The members who have received and read a message.
final class GroupReceipts extends Value {
  const GroupReceipts(this.delivered, this.read);

  factory GroupReceipts.fromJson(Object? json) => GroupReceipts(
    listOf(asString)(asObject(json)['delivered']),
    listOf(asString)(asObject(json)['read']),
  );

  final List<String> delivered;
  final List<String> read;

  @override
  Map<String, Object?> toJson() => {
    'delivered': delivered,
    'read': read,
  };

  @override
  String toString() => 'GroupReceipts()';
}

/// A new invitation to a group. Pass its token on, which joinGroup takes as the code.
final class Invite extends Value {
  const Invite(this.code, this.expiresAt, {this.token = ''});

  factory Invite.fromJson(Object? json) => Invite(
    asString(asObject(json)['code']),
    asTime(asObject(json)['expiresAt']),
    token: optional(asObject(json)['token'], asString) ?? '',
  );

  final String code;
  final DateTime expiresAt;
  final String token;

  @override
  Map<String, Object?> toJson() => {
    'code': code,
    'expiresAt': expiresAt.millisecondsSinceEpoch,
    'token': token,
  };

  @override
  String toString() => 'Invite()';
}

/// An invitation that still works.
final class OpenInvite extends Value {
  const OpenInvite({required this.id, required this.by, required this.expiresAt});

  factory OpenInvite.fromJson(Object? json) => OpenInvite(
    id: asString(asObject(json)['id']),
    by: asString(asObject(json)['by']),
    expiresAt: asTime(asObject(json)['expiresAt']),
  );

  final String id;
  final String by;
  final DateTime expiresAt;

  @override
  Map<String, Object?> toJson() => {
    'id': id,
    'by': by,
    'expiresAt': expiresAt.millisecondsSinceEpoch,
  };

  @override
  String toString() => 'OpenInvite(id: $id)';
}

/// The visible part of an account.
final class Profile extends Value {
  const Profile({required this.user, required this.name, required this.picture, required this.about, required this.online, this.lastSeen, this.lastSeenFor, this.whoMayAdd, required this.bot, this.data, this.readReceiptsFor});

  factory Profile.fromJson(Object? json) => Profile(
    user: asString(asObject(json)['user']),
    name: asString(asObject(json)['name']),
    picture: asString(asObject(json)['picture']),
    about: asString(asObject(json)['about']),
    online: asBool(asObject(json)['online']),
    lastSeen: optional(asObject(json)['lastSeen'], asTime),
    lastSeenFor: optional(asObject(json)['lastSeenFor'], Privacy.fromJson),
    whoMayAdd: optional(asObject(json)['whoMayAdd'], Privacy.fromJson),
    bot: asBool(asObject(json)['bot']),
    data: optional(asObject(json)['data'], asJson),
    readReceiptsFor: optional(asObject(json)['readReceiptsFor'], Privacy.fromJson),
  );

  final String user;
  final String name;
  final String picture;
  final String about;
  final bool online;
  final DateTime? lastSeen;
  final Privacy? lastSeenFor;
  final Privacy? whoMayAdd;
  final bool bot;
  final Map<String, Object?>? data;
  final Privacy? readReceiptsFor;

  @override
  Map<String, Object?> toJson() => {
    'user': user,
    'name': name,
    'picture': picture,
    'about': about,
    'online': online,
    if (lastSeen case final lastSeen?) 'lastSeen': lastSeen.millisecondsSinceEpoch,
    if (lastSeenFor case final lastSeenFor?) 'lastSeenFor': lastSeenFor.toJson(),
    if (whoMayAdd case final whoMayAdd?) 'whoMayAdd': whoMayAdd.toJson(),
    'bot': bot,
    if (data case final data?) 'data': data,
    if (readReceiptsFor case final readReceiptsFor?) 'readReceiptsFor': readReceiptsFor.toJson(),
  };

  @override
  String toString() => 'Profile(user: $user)';
}

/// An entry of the directory.
final class FoundUser extends Value {
  const FoundUser(this.user, this.name);

  factory FoundUser.fromJson(Object? json) => FoundUser(
    asString(asObject(json)['user']),
    asString(asObject(json)['name']),
  );

  final String user;
  final String name;

  @override
  Map<String, Object?> toJson() => {
    'user': user,
    'name': name,
  };

  @override
  String toString() => 'FoundUser(user: $user)';
}

/// A copy of a message for a report.
final class ReportedMessage extends Value {
  const ReportedMessage(this.id, this.content);

  factory ReportedMessage.fromJson(Object? json) => ReportedMessage(
    asString(asObject(json)['id']),
    Content.fromJson(asObject(json)['content']),
  );

  final String id;
  final Content content;

  @override
  Map<String, Object?> toJson() => {
    'id': id,
    'content': content.toJson(),
  };

  @override
  String toString() => 'ReportedMessage(id: $id)';
}

/// A post that lasts 24 hours.
final class StatusPost extends Value {
  const StatusPost({required this.id, required this.user, required this.content, required this.time, required this.expiresAt, required this.protection});

  factory StatusPost.fromJson(Object? json) => StatusPost(
    id: asString(asObject(json)['id']),
    user: asString(asObject(json)['user']),
    content: Content.fromJson(asObject(json)['content']),
    time: asTime(asObject(json)['time']),
    expiresAt: asTime(asObject(json)['expiresAt']),
    protection: Protection.fromJson(asObject(json)['protection']),
  );

  final String id;
  final String user;
  final Content content;
  final DateTime time;
  final DateTime expiresAt;
  final Protection protection;

  @override
  Map<String, Object?> toJson() => {
    'id': id,
    'user': user,
    'content': content.toJson(),
    'time': time.millisecondsSinceEpoch,
    'expiresAt': expiresAt.millisecondsSinceEpoch,
    'protection': protection.toJson(),
  };

  @override
  String toString() => 'StatusPost(id: $id, user: $user)';
}

/// A subscription's keys in base64url.
final class WebPushKeys extends Value {
  const WebPushKeys(this.p256dh, this.auth);

  factory WebPushKeys.fromJson(Object? json) => WebPushKeys(
    asString(asObject(json)['p256dh']),
    asString(asObject(json)['auth']),
  );

  final String p256dh;
  final String auth;

  @override
  Map<String, Object?> toJson() => {
    'p256dh': p256dh,
    'auth': auth,
  };

  @override
  String toString() => 'WebPushKeys()';
}

/// A Web Push or UnifiedPush subscription.
final class WebPushTarget extends Value {
  const WebPushTarget(this.endpoint, this.keys);

  factory WebPushTarget.fromJson(Object? json) => WebPushTarget(
    asString(asObject(json)['endpoint']),
    WebPushKeys.fromJson(asObject(json)['keys']),
  );

  final String endpoint;
  final WebPushKeys keys;

  @override
  Map<String, Object?> toJson() => {
    'endpoint': endpoint,
    'keys': keys.toJson(),
  };

  @override
  String toString() => 'WebPushTarget()';
}

/// An app on an Apple device. The token is hexadecimal.
final class ApnsTarget extends Value {
  const ApnsTarget(this.token, {this.sandbox = false});

  factory ApnsTarget.fromJson(Object? json) => ApnsTarget(
    asString(asObject(json)['token']),
    sandbox: optional(asObject(json)['sandbox'], asBool) ?? false,
  );

  final String token;
  final bool sandbox;

  @override
  Map<String, Object?> toJson() => {
    'token': token,
    'sandbox': sandbox,
  };

  @override
  String toString() => 'ApnsTarget()';
}

/// An app's registration with Firebase Cloud Messaging.
final class FcmTarget extends Value {
  const FcmTarget(this.token);

  factory FcmTarget.fromJson(Object? json) => FcmTarget(
    asString(asObject(json)['token']),
  );

  final String token;

  @override
  Map<String, Object?> toJson() => {
    'token': token,
  };

  @override
  String toString() => 'FcmTarget()';
}

/// The state of this device's encryption.
final class EncryptionStatus extends Value {
  const EncryptionStatus(this.approved, this.waiting, {this.code, this.problem});

  factory EncryptionStatus.fromJson(Object? json) => EncryptionStatus(
    asBool(asObject(json)['approved']),
    code: optional(asObject(json)['code'], asString),
    listOf(WaitingDevice.fromJson)(asObject(json)['waiting']),
    problem: optional(asObject(json)['problem'], asString),
  );

  final bool approved;
  /// The code to show while this device is not approved.
  final String? code;
  final List<WaitingDevice> waiting;
  final String? problem;

  @override
  Map<String, Object?> toJson() => {
    'approved': approved,
    if (code case final code?) 'code': code,
    'waiting': [for (final item in waiting) item.toJson()],
    if (problem case final problem?) 'problem': problem,
  };

  @override
  String toString() => 'EncryptionStatus()';
}

/// A device that awaits approval.
final class WaitingDevice extends Value {
  const WaitingDevice(this.device, this.code);

  factory WaitingDevice.fromJson(Object? json) => WaitingDevice(
    asInt(asObject(json)['device']),
    asString(asObject(json)['code']),
  );

  final int device;
  final String code;

  @override
  Map<String, Object?> toJson() => {
    'device': device,
    'code': code,
  };

  @override
  String toString() => 'WaitingDevice(device: $device)';
}

/// What this device knows of another user's keys.
final class Safety extends Value {
  const Safety({required this.number, required this.verified, required this.changed, required this.excluded});

  factory Safety.fromJson(Object? json) => Safety(
    number: asString(asObject(json)['number']),
    verified: asBool(asObject(json)['verified']),
    changed: asBool(asObject(json)['changed']),
    excluded: listOf(asInt)(asObject(json)['excluded']),
  );

  final String number;
  final bool verified;
  /// A verified number has changed, and sends are refused until the user accepts that.
  final bool changed;
  /// The devices that cannot read.
  final List<int> excluded;

  @override
  Map<String, Object?> toJson() => {
    'number': number,
    'verified': verified,
    'changed': changed,
    'excluded': excluded,
  };

  @override
  String toString() => 'Safety()';
}

/// What a recovery key has brought back.
final class Recovered extends Value {
  const Recovered({required this.history, required this.messages, required this.lost, required this.approved});

  factory Recovered.fromJson(Object? json) => Recovered(
    history: asBytes(asObject(json)['history']),
    messages: asInt(asObject(json)['messages']),
    lost: asInt(asObject(json)['lost']),
    approved: asBool(asObject(json)['approved']),
  );

  final Uint8List history;
  final int messages;
  final int lost;
  final bool approved;

  @override
  Map<String, Object?> toJson() => {
    'history': base64Encode(history),
    'messages': messages,
    'lost': lost,
    'approved': approved,
  };

  @override
  String toString() => 'Recovered()';
}

/// The state of the account's vault.
final class VaultStatus extends Value {
  const VaultStatus({required this.exists, required this.active, required this.pending, required this.messages, required this.size, required this.limit, this.savedAt, required this.dropped, required this.offline, this.problem});

  factory VaultStatus.fromJson(Object? json) => VaultStatus(
    exists: asBool(asObject(json)['exists']),
    active: asBool(asObject(json)['active']),
    pending: asInt(asObject(json)['pending']),
    messages: asInt(asObject(json)['messages']),
    size: asInt(asObject(json)['size']),
    limit: asInt(asObject(json)['limit']),
    savedAt: optional(asObject(json)['savedAt'], asTime),
    dropped: asInt(asObject(json)['dropped']),
    offline: asBool(asObject(json)['offline']),
    problem: optional(asObject(json)['problem'], asString),
  );

  final bool exists;
  final bool active;
  final int pending;
  final int messages;
  final int size;
  final int limit;
  final DateTime? savedAt;
  final int dropped;
  final bool offline;
  final String? problem;

  @override
  Map<String, Object?> toJson() => {
    'exists': exists,
    'active': active,
    'pending': pending,
    'messages': messages,
    'size': size,
    'limit': limit,
    if (savedAt case final savedAt?) 'savedAt': savedAt.millisecondsSinceEpoch,
    'dropped': dropped,
    'offline': offline,
    if (problem case final problem?) 'problem': problem,
  };

  @override
  String toString() => 'VaultStatus()';
}

/// What a message holds. A reaction, an edit or a deletion applies to the message that it replies to.
sealed class Content extends Value {
  const Content();

  factory Content.fromJson(Object? json) => switch (asObject(json)['type']) {
    'text' => TextContent.fromJson(json),
    'media' => MediaContent.fromJson(json),
    'location' => LocationContent.fromJson(json),
    'contact' => ContactContent.fromJson(json),
    'reaction' => ReactionContent.fromJson(json),
    'edit' => EditContent.fromJson(json),
    'delete' => DeleteContent.fromJson(json),
    'timer' => TimerContent.fromJson(json),
    'custom' => CustomContent.fromJson(json),
    'raw' => RawContent.fromJson(json),
    _ => UnknownContent(asObject(json)),
  };
}

/// A [Content] that is newer than this package.
final class UnknownContent extends Content {
  const UnknownContent(this._json);

  final Map<String, Object?> _json;

  @override
  Map<String, Object?> toJson() => _json;
}

/// A text.
final class TextContent extends Content {
  const TextContent(this.text);

  factory TextContent.fromJson(Object? json) => TextContent(
    asString(asObject(json)['text']),
  );

  final String text;

  @override
  Map<String, Object?> toJson() => {
    'type': 'text',
    'text': text,
  };

  @override
  String toString() => 'TextContent()';
}

/// An uploaded file.
final class MediaContent extends Content {
  const MediaContent(this.kind, this.media, {this.forwarded = false});

  factory MediaContent.fromJson(Object? json) => MediaContent(
    Kind.fromJson(asObject(json)['kind']),
    Media.fromJson(asObject(json)['media']),
    forwarded: optional(asObject(json)['forwarded'], asBool) ?? false,
  );

  final Kind kind;
  final Media media;
  final bool forwarded;

  @override
  Map<String, Object?> toJson() => {
    'type': 'media',
    'kind': kind.toJson(),
    'media': media.toJson(),
    'forwarded': forwarded,
  };

  @override
  String toString() => 'MediaContent(kind: $kind)';
}

/// A place in degrees.
final class LocationContent extends Content {
  const LocationContent(this.latitude, this.longitude, {this.accuracyMeters = 0, this.name = '', this.address = '', this.forwarded = false});

  factory LocationContent.fromJson(Object? json) => LocationContent(
    asFloat(asObject(json)['latitude']),
    asFloat(asObject(json)['longitude']),
    accuracyMeters: optional(asObject(json)['accuracyMeters'], asInt) ?? 0,
    name: optional(asObject(json)['name'], asString) ?? '',
    address: optional(asObject(json)['address'], asString) ?? '',
    forwarded: optional(asObject(json)['forwarded'], asBool) ?? false,
  );

  final double latitude;
  final double longitude;
  final int accuracyMeters;
  final String name;
  final String address;
  final bool forwarded;

  @override
  Map<String, Object?> toJson() => {
    'type': 'location',
    'latitude': latitude,
    'longitude': longitude,
    'accuracyMeters': accuracyMeters,
    'name': name,
    'address': address,
    'forwarded': forwarded,
  };

  @override
  String toString() => 'LocationContent()';
}

/// A contact card.
final class ContactContent extends Content {
  const ContactContent({this.name = '', this.user = '', this.phones = const [], this.emails = const [], this.forwarded = false});

  factory ContactContent.fromJson(Object? json) => ContactContent(
    name: optional(asObject(json)['name'], asString) ?? '',
    user: optional(asObject(json)['user'], asString) ?? '',
    phones: optional(asObject(json)['phones'], listOf(asString)) ?? const [],
    emails: optional(asObject(json)['emails'], listOf(asString)) ?? const [],
    forwarded: optional(asObject(json)['forwarded'], asBool) ?? false,
  );

  final String name;
  final String user;
  final List<String> phones;
  final List<String> emails;
  final bool forwarded;

  @override
  Map<String, Object?> toJson() => {
    'type': 'contact',
    'name': name,
    'user': user,
    'phones': phones,
    'emails': emails,
    'forwarded': forwarded,
  };

  @override
  String toString() => 'ContactContent(user: $user)';
}

/// The sender's reaction. An empty emoji removes it.
final class ReactionContent extends Content {
  const ReactionContent(this.emoji);

  factory ReactionContent.fromJson(Object? json) => ReactionContent(
    asString(asObject(json)['emoji']),
  );

  final String emoji;

  @override
  Map<String, Object?> toJson() => {
    'type': 'reaction',
    'emoji': emoji,
  };

  @override
  String toString() => 'ReactionContent()';
}

/// A new text or caption. With a custom type, it replaces all of a custom message. Apply it only to a message of the same user and conversation.
final class EditContent extends Content {
  const EditContent(this.text, {this.customType = '', this.data});

  factory EditContent.fromJson(Object? json) => EditContent(
    asString(asObject(json)['text']),
    customType: optional(asObject(json)['customType'], asString) ?? '',
    data: optional(asObject(json)['data'], asJson),
  );

  final String text;
  final String customType;
  final Map<String, Object?>? data;

  @override
  Map<String, Object?> toJson() => {
    'type': 'edit',
    'text': text,
    'customType': customType,
    if (data case final data?) 'data': data,
  };

  @override
  String toString() => 'EditContent()';
}

/// A deletion. Apply it only to a message of the same user and conversation, unless it is encrypted and names who removed it.
final class DeleteContent extends Content {
  const DeleteContent();

  factory DeleteContent.fromJson(Object? json) => DeleteContent(
  );


  @override
  Map<String, Object?> toJson() => {
    'type': 'delete',
  };

  @override
  String toString() => 'DeleteContent()';
}

/// How long devices keep later messages. Zero turns the timer off.
final class TimerContent extends Content {
  const TimerContent(this.seconds);

  factory TimerContent.fromJson(Object? json) => TimerContent(
    asInt(asObject(json)['seconds']),
  );

  final int seconds;

  @override
  Map<String, Object?> toJson() => {
    'type': 'timer',
    'seconds': seconds,
  };

  @override
  String toString() => 'TimerContent()';
}

/// An application's own message. Other clients show the text. Numbers in its data are doubles.
final class CustomContent extends Content {
  const CustomContent(this.customType, {this.data, this.text = '', this.forwarded = false});

  factory CustomContent.fromJson(Object? json) => CustomContent(
    asString(asObject(json)['customType']),
    data: optional(asObject(json)['data'], asJson),
    text: optional(asObject(json)['text'], asString) ?? '',
    forwarded: optional(asObject(json)['forwarded'], asBool) ?? false,
  );

  final String customType;
  final Map<String, Object?>? data;
  final String text;
  final bool forwarded;

  @override
  Map<String, Object?> toJson() => {
    'type': 'custom',
    'customType': customType,
    if (data case final data?) 'data': data,
    'text': text,
    'forwarded': forwarded,
  };

  @override
  String toString() => 'CustomContent()';
}

/// A payload as it is: unreadable, malformed, or of a newer format.
final class RawContent extends Content {
  const RawContent(this.kind, {this.payload});

  factory RawContent.fromJson(Object? json) => RawContent(
    Kind.fromJson(asObject(json)['kind']),
    payload: optional(asObject(json)['payload'], asBytes),
  );

  final Kind kind;
  final Uint8List? payload;

  @override
  Map<String, Object?> toJson() => {
    'type': 'raw',
    'kind': kind.toJson(),
    if (payload case final payload?) 'payload': base64Encode(payload),
  };

  @override
  String toString() => 'RawContent(kind: $kind)';
}

/// Something that has happened. The list may grow.
sealed class RookeryEvent extends Value {
  const RookeryEvent();

  factory RookeryEvent.fromJson(Object? json) => switch (asObject(json)['type']) {
    'message' => Message.fromJson(json),
    'post' => Post.fromJson(json),
    'receipt' => Receipt.fromJson(json),
    'settled' => Settled.fromJson(json),
    'delayed' => Delayed.fromJson(json),
    'groupChanged' => GroupChanged.fromJson(json),
    'typing' => Typing.fromJson(json),
    'presence' => Presence.fromJson(json),
    'signal' => Signal.fromJson(json),
    'stateChanged' => StateChanged.fromJson(json),
    'drained' => Drained.fromJson(json),
    'devicesChanged' => DevicesChanged.fromJson(json),
    'refused' => Refused.fromJson(json),
    'unsubscribed' => Unsubscribed.fromJson(json),
    'trustChanged' => TrustChanged.fromJson(json),
    'readability' => Readability.fromJson(json),
    'readersAdded' => ReadersAdded.fromJson(json),
    'vaultChanged' => VaultChanged.fromJson(json),
    _ => UnknownEvent(asObject(json)),
  };
}

/// A [RookeryEvent] that is newer than this package.
final class UnknownEvent extends RookeryEvent {
  const UnknownEvent(this._json);

  final Map<String, Object?> _json;

  @override
  Map<String, Object?> toJson() => _json;
}

/// A message for this user, or from another of this user's devices.
final class Message extends RookeryEvent {
  const Message({required this.id, required this.sender, required this.conversation, required this.content, this.text, required this.seq, required this.order, required this.time, required this.clock, required this.protection, this.replyTo, this.replaces = false, this.mentions = const [], this.removedBy, this.lifetime});

  factory Message.fromJson(Object? json) => Message(
    id: asString(asObject(json)['id']),
    sender: Device.fromJson(asObject(json)['sender']),
    conversation: asString(asObject(json)['conversation']),
    content: Content.fromJson(asObject(json)['content']),
    text: optional(asObject(json)['text'], asString),
    seq: asInt(asObject(json)['seq']),
    order: asInt(asObject(json)['order']),
    time: asTime(asObject(json)['time']),
    clock: asInt(asObject(json)['clock']),
    protection: Protection.fromJson(asObject(json)['protection']),
    replyTo: optional(asObject(json)['replyTo'], asString),
    replaces: optional(asObject(json)['replaces'], asBool) ?? false,
    mentions: optional(asObject(json)['mentions'], listOf(asString)) ?? const [],
    removedBy: optional(asObject(json)['removedBy'], asString),
    lifetime: optional(asObject(json)['lifetime'], TimerChange.fromJson),
  );

  final String id;
  final Device sender;
  /// The user or group to which a reply goes.
  final String conversation;
  final Content content;
  /// The text, if the content is one.
  final String? text;
  final int seq;
  final int order;
  final DateTime time;
  /// The server's full clock, which sorts a conversation alike on every device.
  final int clock;
  final Protection protection;
  final String? replyTo;
  /// This message has arrived as unreadable before.
  final bool replaces;
  final List<String> mentions;
  /// In a deletion, the user who removed the target, or * for the backend.
  final String? removedBy;
  /// The disappearing timer under which the message was written.
  final TimerChange? lifetime;

  @override
  Map<String, Object?> toJson() => {
    'type': 'message',
    'id': id,
    'sender': sender.toJson(),
    'conversation': conversation,
    'content': content.toJson(),
    if (text case final text?) 'text': text,
    'seq': seq,
    'order': order,
    'time': time.millisecondsSinceEpoch,
    'clock': clock,
    'protection': protection.toJson(),
    if (replyTo case final replyTo?) 'replyTo': replyTo,
    'replaces': replaces,
    'mentions': mentions,
    if (removedBy case final removedBy?) 'removedBy': removedBy,
    if (lifetime case final lifetime?) 'lifetime': lifetime.toJson(),
  };

  @override
  String toString() => 'Message(id: $id, sender: $sender, conversation: $conversation, order: $order)';
}

/// A message in a subscribed channel.
final class Post extends RookeryEvent {
  const Post({required this.id, required this.sender, required this.group, required this.content, this.text, required this.order, required this.time, this.replyTo, this.mentions = const [], this.removedBy, this.lifetime});

  factory Post.fromJson(Object? json) => Post(
    id: asString(asObject(json)['id']),
    sender: Device.fromJson(asObject(json)['sender']),
    group: asString(asObject(json)['group']),
    content: Content.fromJson(asObject(json)['content']),
    text: optional(asObject(json)['text'], asString),
    order: asInt(asObject(json)['order']),
    time: asTime(asObject(json)['time']),
    replyTo: optional(asObject(json)['replyTo'], asString),
    mentions: optional(asObject(json)['mentions'], listOf(asString)) ?? const [],
    removedBy: optional(asObject(json)['removedBy'], asString),
    lifetime: optional(asObject(json)['lifetime'], TimerChange.fromJson),
  );

  final String id;
  final Device sender;
  final String group;
  final Content content;
  final String? text;
  final int order;
  final DateTime time;
  final String? replyTo;
  final List<String> mentions;
  final String? removedBy;
  final TimerChange? lifetime;

  @override
  Map<String, Object?> toJson() => {
    'type': 'post',
    'id': id,
    'sender': sender.toJson(),
    'group': group,
    'content': content.toJson(),
    if (text case final text?) 'text': text,
    'order': order,
    'time': time.millisecondsSinceEpoch,
    if (replyTo case final replyTo?) 'replyTo': replyTo,
    'mentions': mentions,
    if (removedBy case final removedBy?) 'removedBy': removedBy,
    if (lifetime case final lifetime?) 'lifetime': lifetime.toJson(),
  };

  @override
  String toString() => 'Post(id: $id, sender: $sender, group: $group, order: $order)';
}

/// The orders up to which a conversation is delivered and read.
final class Receipt extends RookeryEvent {
  const Receipt({required this.conversation, required this.by, required this.seq, required this.deliveredUpTo, required this.readUpTo, this.undelivered = const []});

  factory Receipt.fromJson(Object? json) => Receipt(
    conversation: asString(asObject(json)['conversation']),
    by: asString(asObject(json)['by']),
    seq: asInt(asObject(json)['seq']),
    deliveredUpTo: asInt(asObject(json)['deliveredUpTo']),
    readUpTo: asInt(asObject(json)['readUpTo']),
    undelivered: optional(asObject(json)['undelivered'], listOf(OrderRange.fromJson)) ?? const [],
  );

  final String conversation;
  final String by;
  final int seq;
  final int deliveredUpTo;
  final int readUpTo;
  final List<OrderRange> undelivered;

  @override
  Map<String, Object?> toJson() => {
    'type': 'receipt',
    'conversation': conversation,
    'by': by,
    'seq': seq,
    'deliveredUpTo': deliveredUpTo,
    'readUpTo': readUpTo,
    'undelivered': [for (final item in undelivered) item.toJson()],
  };

  @override
  String toString() => 'Receipt(conversation: $conversation)';
}

/// The result of a message for which no call waits.
final class Settled extends RookeryEvent {
  const Settled(this.id, this.to, {this.sent, this.error});

  factory Settled.fromJson(Object? json) => Settled(
    asString(asObject(json)['id']),
    asString(asObject(json)['to']),
    sent: optional(asObject(json)['sent'], Sent.fromJson),
    error: optional(asObject(json)['error'], RookeryException.fromJson),
  );

  final String id;
  final String to;
  final Sent? sent;
  final RookeryException? error;

  @override
  Map<String, Object?> toJson() => {
    'type': 'settled',
    'id': id,
    'to': to,
    if (sent case final sent?) 'sent': sent.toJson(),
    if (error case final error?) 'error': error.toJson(),
  };

  @override
  String toString() => 'Settled(id: $id, to: $to, error: $error)';
}

/// The server has refused a message for now. The client sends it again.
final class Delayed extends RookeryEvent {
  const Delayed({required this.id, required this.to, required this.error, required this.retryAt});

  factory Delayed.fromJson(Object? json) => Delayed(
    id: asString(asObject(json)['id']),
    to: asString(asObject(json)['to']),
    error: RookeryException.fromJson(asObject(json)['error']),
    retryAt: asTime(asObject(json)['retryAt']),
  );

  final String id;
  final String to;
  final RookeryException error;
  final DateTime retryAt;

  @override
  Map<String, Object?> toJson() => {
    'type': 'delayed',
    'id': id,
    'to': to,
    'error': error.toJson(),
    'retryAt': retryAt.millisecondsSinceEpoch,
  };

  @override
  String toString() => 'Delayed(id: $id, to: $to, error: $error)';
}

/// A change of a group, in the order of its messages. A deleted group that is closed can still be read.
final class GroupChanged extends RookeryEvent {
  const GroupChanged({required this.group, required this.change, required this.by, required this.members, required this.seq, required this.order, required this.time, required this.channel, this.settings, this.data, this.pastVisible = false, this.closed = false});

  factory GroupChanged.fromJson(Object? json) => GroupChanged(
    group: asString(asObject(json)['group']),
    change: GroupChange.fromJson(asObject(json)['change']),
    by: asString(asObject(json)['by']),
    members: listOf(Member.fromJson)(asObject(json)['members']),
    seq: asInt(asObject(json)['seq']),
    order: asInt(asObject(json)['order']),
    time: asTime(asObject(json)['time']),
    channel: asBool(asObject(json)['channel']),
    settings: optional(asObject(json)['settings'], GroupSettings.fromJson),
    data: optional(asObject(json)['data'], asJson),
    pastVisible: optional(asObject(json)['pastVisible'], asBool) ?? false,
    closed: optional(asObject(json)['closed'], asBool) ?? false,
  );

  final String group;
  final GroupChange change;
  final String by;
  final List<Member> members;
  final int seq;
  final int order;
  final DateTime time;
  final bool channel;
  final GroupSettings? settings;
  final Map<String, Object?>? data;
  final bool pastVisible;
  final bool closed;

  @override
  Map<String, Object?> toJson() => {
    'type': 'groupChanged',
    'group': group,
    'change': change.toJson(),
    'by': by,
    'members': [for (final item in members) item.toJson()],
    'seq': seq,
    'order': order,
    'time': time.millisecondsSinceEpoch,
    'channel': channel,
    if (settings case final settings?) 'settings': settings.toJson(),
    if (data case final data?) 'data': data,
    'pastVisible': pastVisible,
    'closed': closed,
  };

  @override
  String toString() => 'GroupChanged(group: $group, change: $change, order: $order)';
}

/// A user has started or stopped typing. A draft is the whole text so far of the message with the id.
final class Typing extends RookeryEvent {
  const Typing({required this.sender, required this.conversation, required this.active, this.id, this.draft});

  factory Typing.fromJson(Object? json) => Typing(
    sender: Device.fromJson(asObject(json)['sender']),
    conversation: asString(asObject(json)['conversation']),
    active: asBool(asObject(json)['active']),
    id: optional(asObject(json)['id'], asString),
    draft: optional(asObject(json)['draft'], asString),
  );

  final Device sender;
  final String conversation;
  final bool active;
  final String? id;
  final String? draft;

  @override
  Map<String, Object?> toJson() => {
    'type': 'typing',
    'sender': sender.toJson(),
    'conversation': conversation,
    'active': active,
    if (id case final id?) 'id': id,
    if (draft case final draft?) 'draft': draft,
  };

  @override
  String toString() => 'Typing(sender: $sender, conversation: $conversation, id: $id)';
}

/// Whether a watched user is online.
final class Presence extends RookeryEvent {
  const Presence(this.user, this.online, {this.lastSeen});

  factory Presence.fromJson(Object? json) => Presence(
    asString(asObject(json)['user']),
    asBool(asObject(json)['online']),
    lastSeen: optional(asObject(json)['lastSeen'], asTime),
  );

  final String user;
  final bool online;
  final DateTime? lastSeen;

  @override
  Map<String, Object?> toJson() => {
    'type': 'presence',
    'user': user,
    'online': online,
    if (lastSeen case final lastSeen?) 'lastSeen': lastSeen.millisecondsSinceEpoch,
  };

  @override
  String toString() => 'Presence(user: $user)';
}

/// Bytes that arrive at most once.
final class Signal extends RookeryEvent {
  const Signal({required this.sender, required this.payload, required this.protection});

  factory Signal.fromJson(Object? json) => Signal(
    sender: Device.fromJson(asObject(json)['sender']),
    payload: asBytes(asObject(json)['payload']),
    protection: Protection.fromJson(asObject(json)['protection']),
  );

  final Device sender;
  final Uint8List payload;
  final Protection protection;

  @override
  Map<String, Object?> toJson() => {
    'type': 'signal',
    'sender': sender.toJson(),
    'payload': base64Encode(payload),
    'protection': protection.toJson(),
  };

  @override
  String toString() => 'Signal(sender: $sender)';
}

/// The connection has changed.
final class StateChanged extends RookeryEvent {
  const StateChanged(this.status);

  factory StateChanged.fromJson(Object? json) => StateChanged(
    Status.fromJson(asObject(json)['status']),
  );

  final Status status;

  @override
  Map<String, Object?> toJson() => {
    'type': 'stateChanged',
    'status': status.toJson(),
  };

  @override
  String toString() => 'StateChanged()';
}

/// All that waited when the connection began has arrived.
final class Drained extends RookeryEvent {
  const Drained(this.seq, this.skipped);

  factory Drained.fromJson(Object? json) => Drained(
    asInt(asObject(json)['seq']),
    asInt(asObject(json)['skipped']),
  );

  final int seq;
  final int skipped;

  @override
  Map<String, Object?> toJson() => {
    'type': 'drained',
    'seq': seq,
    'skipped': skipped,
  };

  @override
  String toString() => 'Drained()';
}

/// Devices of this user were linked or unlinked.
final class DevicesChanged extends RookeryEvent {
  const DevicesChanged({required this.seq, required this.linked, required this.unlinked});

  factory DevicesChanged.fromJson(Object? json) => DevicesChanged(
    seq: asInt(asObject(json)['seq']),
    linked: listOf(DeviceInfo.fromJson)(asObject(json)['linked']),
    unlinked: listOf(asInt)(asObject(json)['unlinked']),
  );

  final int seq;
  final List<DeviceInfo> linked;
  final List<int> unlinked;

  @override
  Map<String, Object?> toJson() => {
    'type': 'devicesChanged',
    'seq': seq,
    'linked': [for (final item in linked) item.toJson()],
    'unlinked': unlinked,
  };

  @override
  String toString() => 'DevicesChanged()';
}

/// The server has refused a frame for which no call waits.
final class Refused extends RookeryEvent {
  const Refused(this.what, this.error);

  factory Refused.fromJson(Object? json) => Refused(
    asString(asObject(json)['what']),
    RookeryException.fromJson(asObject(json)['error']),
  );

  final String what;
  final RookeryException error;

  @override
  Map<String, Object?> toJson() => {
    'type': 'refused',
    'what': what,
    'error': error.toJson(),
  };

  @override
  String toString() => 'Refused(error: $error)';
}

/// The server has ended or refused a subscription.
final class Unsubscribed extends RookeryEvent {
  const Unsubscribed(this.group, this.error);

  factory Unsubscribed.fromJson(Object? json) => Unsubscribed(
    asString(asObject(json)['group']),
    RookeryException.fromJson(asObject(json)['error']),
  );

  final String group;
  final RookeryException error;

  @override
  Map<String, Object?> toJson() => {
    'type': 'unsubscribed',
    'group': group,
    'error': error.toJson(),
  };

  @override
  String toString() => 'Unsubscribed(group: $group, error: $error)';
}

/// A device or its keys have changed.
final class TrustChanged extends RookeryEvent {
  const TrustChanged(this.change, this.device, {this.history});

  factory TrustChanged.fromJson(Object? json) => TrustChanged(
    TrustChange.fromJson(asObject(json)['change']),
    Device.fromJson(asObject(json)['device']),
    history: optional(asObject(json)['history'], asBytes),
  );

  final TrustChange change;
  final Device device;
  final Uint8List? history;

  @override
  Map<String, Object?> toJson() => {
    'type': 'trustChanged',
    'change': change.toJson(),
    'device': device.toJson(),
    if (history case final history?) 'history': base64Encode(history),
  };

  @override
  String toString() => 'TrustChanged(change: $change, device: $device)';
}

/// Whether users can read a message of this user. It overrules receipts.
final class Readability extends RookeryEvent {
  const Readability({required this.id, required this.conversation, required this.users, required this.readable});

  factory Readability.fromJson(Object? json) => Readability(
    id: asString(asObject(json)['id']),
    conversation: asString(asObject(json)['conversation']),
    users: listOf(asString)(asObject(json)['users']),
    readable: asBool(asObject(json)['readable']),
  );

  final String id;
  final String conversation;
  final List<String> users;
  final bool readable;

  @override
  Map<String, Object?> toJson() => {
    'type': 'readability',
    'id': id,
    'conversation': conversation,
    'users': users,
    'readable': readable,
  };

  @override
  String toString() => 'Readability(id: $id, conversation: $conversation)';
}

/// This device now encrypts a group or its status posts for these users.
final class ReadersAdded extends RookeryEvent {
  const ReadersAdded(this.users, this.source, {this.group, this.by});

  factory ReadersAdded.fromJson(Object? json) => ReadersAdded(
    listOf(asString)(asObject(json)['users']),
    ReaderSource.fromJson(asObject(json)['source']),
    group: optional(asObject(json)['group'], asString),
    by: optional(asObject(json)['by'], asString),
  );

  final List<String> users;
  final ReaderSource source;
  final String? group;
  final String? by;

  @override
  Map<String, Object?> toJson() => {
    'type': 'readersAdded',
    'users': users,
    'source': source.toJson(),
    if (group case final group?) 'group': group,
    if (by case final by?) 'by': by,
  };

  @override
  String toString() => 'ReadersAdded(group: $group)';
}

/// Another device has changed the vault.
final class VaultChanged extends RookeryEvent {
  const VaultChanged(this.change);

  factory VaultChanged.fromJson(Object? json) => VaultChanged(
    VaultChange.fromJson(asObject(json)['change']),
  );

  final VaultChange change;

  @override
  Map<String, Object?> toJson() => {
    'type': 'vaultChanged',
    'change': change.toJson(),
  };

  @override
  String toString() => 'VaultChanged(change: $change)';
}
