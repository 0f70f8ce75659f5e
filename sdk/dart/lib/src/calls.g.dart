// Code generated from sdk/schema/schema.yaml by make sdk-generate. DO NOT EDIT.
// dart format off

import 'dart:typed_data';
import 'cancellation.dart';
import 'json.dart';
import 'session.dart';
import 'types.g.dart';

/// The calls of a client. Each fails with a [RookeryException], also at its timeout or cancellation.
abstract class RookeryCalls {
  RookeryCalls(this._session);

  final Session _session;

  /// Returns the state of the connection.
  Future<Status> status({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('status', {}, (json) => Status.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Returns the time by the server's clock, once the client has been online.
  Future<DateTime?> serverTime({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('serverTime', {}, (json) => optional(json, asTime), timeout: timeout, cancellation: cancellation);

  /// Tells the client that the network has changed or the machine has woken up.
  Future<void> wake({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('wake', {}, ignore, timeout: timeout, cancellation: cancellation);

  /// Stores a message, and waits until the server has it on disk. If the wait is cancelled, the message is still sent, and its result arrives as a Settled event.
  /// * [to]: A user's or a group's id.
  /// * [replyTo]: The id of another message.
  /// * [id]: A UUID. The server accepts each id once.
  /// * [ttl]: How long the message may wait for a device.
  /// * [mentions]: The users to notify even if they have muted the group.
  /// * [media]: The ids of further files that must live as long as the message.
  /// * [payloads]: A payload for each device, for raw content without one.
  /// * [after]: The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
  /// * [lifetime]: The conversation's last timer, which an encrypted message repeats for devices that have missed it.
  Future<Sent> send(String to, Content content, {String? replyTo, String? id, Duration? ttl, Push? push, List<String> mentions = const [], List<String> media = const [], List<DevicePayload> payloads = const [], String? after, TimerChange? lifetime, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('send', {'to': to, 'content': content, 'replyTo': replyTo, 'id': id, if (ttl case final ttl?) 'ttl': ttl.inMilliseconds, 'push': push, 'mentions': mentions, 'media': media, 'payloads': payloads, 'after': after, 'lifetime': lifetime}, (json) => Sent.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Calls [send] with a text.
  /// * [to]: A user's or a group's id.
  /// * [replyTo]: The id of another message.
  /// * [id]: A UUID. The server accepts each id once.
  /// * [ttl]: How long the message may wait for a device.
  /// * [mentions]: The users to notify even if they have muted the group.
  /// * [media]: The ids of further files that must live as long as the message.
  /// * [payloads]: A payload for each device, for raw content without one.
  /// * [after]: The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
  /// * [lifetime]: The conversation's last timer, which an encrypted message repeats for devices that have missed it.
  Future<Sent> sendText(String to, String content, {String? replyTo, String? id, Duration? ttl, Push? push, List<String> mentions = const [], List<String> media = const [], List<DevicePayload> payloads = const [], String? after, TimerChange? lifetime, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('send', {'to': to, 'content': content, 'replyTo': replyTo, 'id': id, if (ttl case final ttl?) 'ttl': ttl.inMilliseconds, 'push': push, 'mentions': mentions, 'media': media, 'payloads': payloads, 'after': after, 'lifetime': lifetime}, (json) => Sent.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Stores a message and returns its id. Its result arrives as a Settled event.
  /// * [to]: A user's or a group's id.
  /// * [replyTo]: The id of another message.
  /// * [id]: A UUID. The server accepts each id once.
  /// * [ttl]: How long the message may wait for a device.
  /// * [mentions]: The users to notify even if they have muted the group.
  /// * [media]: The ids of further files that must live as long as the message.
  /// * [payloads]: A payload for each device, for raw content without one.
  /// * [after]: The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
  /// * [lifetime]: The conversation's last timer, which an encrypted message repeats for devices that have missed it.
  Future<String> queue(String to, Content content, {String? replyTo, String? id, Duration? ttl, Push? push, List<String> mentions = const [], List<String> media = const [], List<DevicePayload> payloads = const [], String? after, TimerChange? lifetime, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('queue', {'to': to, 'content': content, 'replyTo': replyTo, 'id': id, if (ttl case final ttl?) 'ttl': ttl.inMilliseconds, 'push': push, 'mentions': mentions, 'media': media, 'payloads': payloads, 'after': after, 'lifetime': lifetime}, (json) => asString(json), timeout: timeout, cancellation: cancellation);

  /// Calls [queue] with a text.
  /// * [to]: A user's or a group's id.
  /// * [replyTo]: The id of another message.
  /// * [id]: A UUID. The server accepts each id once.
  /// * [ttl]: How long the message may wait for a device.
  /// * [mentions]: The users to notify even if they have muted the group.
  /// * [media]: The ids of further files that must live as long as the message.
  /// * [payloads]: A payload for each device, for raw content without one.
  /// * [after]: The id of the previous queued message. If that has failed for want of a device or key, and its Settled event is not taken yet, this message fails too.
  /// * [lifetime]: The conversation's last timer, which an encrypted message repeats for devices that have missed it.
  Future<String> queueText(String to, String content, {String? replyTo, String? id, Duration? ttl, Push? push, List<String> mentions = const [], List<String> media = const [], List<DevicePayload> payloads = const [], String? after, TimerChange? lifetime, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('queue', {'to': to, 'content': content, 'replyTo': replyTo, 'id': id, if (ttl case final ttl?) 'ttl': ttl.inMilliseconds, 'push': push, 'mentions': mentions, 'media': media, 'payloads': payloads, 'after': after, 'lifetime': lifetime}, (json) => asString(json), timeout: timeout, cancellation: cancellation);

  /// Returns the messages that have no result yet.
  Future<List<Unsent>> unsent({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('unsent', {}, (json) => listOf(Unsent.fromJson)(json), timeout: timeout, cancellation: cancellation);

  /// Returns the content to send for a forward, and renews its file. It does not mark it as forwarded.
  Future<Content> forward(Content content, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('forward', {'content': content}, (json) => Content.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Marks a conversation as read up to an order.
  Future<void> read(String conversation, int order, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('read', {'conversation': conversation, 'order': order}, ignore, timeout: timeout, cancellation: cancellation);

  /// Takes deleted messages out of the unread count.
  Future<void> dismiss(String conversation, List<int> orders, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('dismiss', {'conversation': conversation, 'orders': orders}, ignore, timeout: timeout, cancellation: cancellation);

  /// Says that the user has started or stopped typing.
  Future<void> typing(String conversation, bool active, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('typing', {'conversation': conversation, 'active': active}, ignore, timeout: timeout, cancellation: cancellation);

  /// Shows the whole text so far of the message that will have this UUID. An encrypted conversation shows only typing.
  Future<void> stream(String conversation, String id, String text, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('stream', {'conversation': conversation, 'id': id, 'text': text}, ignore, timeout: timeout, cancellation: cancellation);

  /// Sends bytes to a user's connected devices at most once.
  Future<void> signal(String to, Uint8List payload, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('signal', {'to': to, 'payload': payload}, ignore, timeout: timeout, cancellation: cancellation);

  /// Sends a signal that also wakes the user's other devices.
  Future<void> ring(String to, Uint8List payload, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('ring', {'to': to, 'payload': payload}, ignore, timeout: timeout, cancellation: cancellation);

  /// Replaces the set of users whose presence arrives as events.
  Future<void> watch(List<String> users, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('watch', {'users': users}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns the user's chats and groups, newest first.
  Future<List<ConversationSummary>> conversations({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('conversations', {}, (json) => listOf(ConversationSummary.fromJson)(json), timeout: timeout, cancellation: cancellation);

  /// Returns the user's chats and groups with their names, pictures and data, newest first.
  /// * [unread]: Leaves out those without unread messages.
  /// * [limit]: Returns only so many. The total still covers all.
  Future<Inbox> inbox({bool unread = false, int? limit, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('inbox', {'unread': unread, 'limit': limit}, (json) => Inbox.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Stops a conversation's notifications.
  Future<void> mute(String conversation, {DateTime? until, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('mute', {'conversation': conversation, if (until case final until?) 'until': until.millisecondsSinceEpoch}, ignore, timeout: timeout, cancellation: cancellation);

  /// Ends a mute.
  Future<void> unmute(String conversation, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('unmute', {'conversation': conversation}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns the changes of a conversation's disappearing timer.
  Future<Timers> timers(String conversation, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('timers', {'conversation': conversation}, (json) => Timers.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Returns a page of a conversation, oldest first. Without a cursor or a message's id, it is the newest page.
  Future<MessagePage> history(String conversation, {String? before, String? after, String? around, int? limit, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('history', {'conversation': conversation, 'before': before, 'after': after, 'around': around, 'limit': limit}, (json) => MessagePage.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Returns the unencrypted messages with all of the words, newest first. Repeat it while the page has a cursor.
  Future<MessagePage> search(String text, {String? conversation, String? before, int? limit, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('search', {'text': text, 'conversation': conversation, 'before': before, 'limit': limit}, (json) => MessagePage.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Deletes the user's own history of a conversation from the server.
  Future<void> clearHistory(String conversation, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('clearHistory', {'conversation': conversation}, ignore, timeout: timeout, cancellation: cancellation);

  /// Removes a message for everyone.
  Future<void> removeMessage(String conversation, String id, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('removeMessage', {'conversation': conversation, 'id': id}, ignore, timeout: timeout, cancellation: cancellation);

  /// Writes a new zip file of all that the server holds about the user.
  Future<void> exportAccount(String path, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('exportAccount', {'path': path}, ignore, timeout: timeout, cancellation: cancellation);

  /// Encrypts and uploads a file, and returns the content to send. An image is reduced, and loses its metadata.
  /// * [data]: The file's bytes, in place of a path. At most 32 MiB.
  /// * [kind]: By default, the file's content decides. A document is sent as it is.
  /// * [thumbnail]: A JPEG file of at most 16 KiB.
  /// * [plain]: Does not encrypt, as profile pictures and group icons need.
  Future<MediaContent> upload({String? path, Uint8List? data, Kind? kind, String? name, String? contentType, String? caption, int? width, int? height, Duration? duration, Uint8List? thumbnail, bool plain = false, Duration? timeout, Cancellation? cancellation, TransferProgress? onProgress}) =>
      _session.call('upload', {'path': path, 'data': data, 'kind': kind, 'name': name, 'contentType': contentType, 'caption': caption, 'width': width, 'height': height, if (duration case final duration?) 'duration': duration.inMilliseconds, 'thumbnail': thumbnail, 'plain': plain}, (json) => MediaContent.fromJson(json), timeout: timeout, cancellation: cancellation, onProgress: onProgress);

  /// Downloads a file into a directory and returns its path.
  Future<String> saveMedia(Media media, String directory, {Duration? timeout, Cancellation? cancellation, TransferProgress? onProgress}) =>
      _session.call('saveMedia', {'media': media, 'directory': directory}, (json) => asString(json), timeout: timeout, cancellation: cancellation, onProgress: onProgress);

  /// Downloads a file to a new path.
  Future<void> saveMediaAs(Media media, String path, {Duration? timeout, Cancellation? cancellation, TransferProgress? onProgress}) =>
      _session.call('saveMediaAs', {'media': media, 'path': path}, ignore, timeout: timeout, cancellation: cancellation, onProgress: onProgress);

  /// Returns a file of at most 32 MiB.
  Future<Uint8List> readMedia(Media media, {Duration? timeout, Cancellation? cancellation, TransferProgress? onProgress}) =>
      _session.call('readMedia', {'media': media}, (json) => asBytes(json), timeout: timeout, cancellation: cancellation, onProgress: onProgress);

  /// Returns a plain upload, such as a profile picture. The limit is at most 32 MiB.
  Future<Uint8List> downloadMedia(String id, {int? limit, Duration? timeout, Cancellation? cancellation, TransferProgress? onProgress}) =>
      _session.call('downloadMedia', {'id': id, 'limit': limit}, (json) => asBytes(json), timeout: timeout, cancellation: cancellation, onProgress: onProgress);

  /// Returns a URL for a file. An encrypted file is served encrypted.
  Future<MediaLink> mediaLink(String id, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('mediaLink', {'id': id}, (json) => MediaLink.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Restarts a file's time to live and returns its end.
  Future<DateTime> renewMedia(String id, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('renewMedia', {'id': id}, (json) => asTime(json), timeout: timeout, cancellation: cancellation);

  /// Ends one of the user's uploads.
  Future<void> deleteMedia(String id, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('deleteMedia', {'id': id}, ignore, timeout: timeout, cancellation: cancellation);

  /// Creates a group or a channel that this user owns.
  Future<CreatedGroup> createGroup(String name, {List<String> members = const [], String? description, String? icon, Permission? whoMaySend, Permission? whoMayAdd, bool channel = false, bool encrypted = false, bool pastVisible = false, Map<String, Object?>? data, String? idempotencyKey, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('createGroup', {'name': name, 'members': members, 'description': description, 'icon': icon, 'whoMaySend': whoMaySend, 'whoMayAdd': whoMayAdd, 'channel': channel, 'encrypted': encrypted, 'pastVisible': pastVisible, 'data': data, 'idempotencyKey': idempotencyKey}, (json) => CreatedGroup.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Changes the given settings of a group.
  Future<Group> updateGroup(String group, {String? name, String? description, String? icon, Permission? whoMaySend, Permission? whoMayAdd, bool? encrypted, bool? pastVisible, Map<String, Object?>? data, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('updateGroup', {'group': group, 'name': name, 'description': description, 'icon': icon, 'whoMaySend': whoMaySend, 'whoMayAdd': whoMayAdd, 'encrypted': encrypted, 'pastVisible': pastVisible, 'data': data}, (json) => Group.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Returns a group.
  Future<Group> group(String group, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('group', {'group': group}, (json) => Group.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Returns the user's groups.
  Future<List<Group>> groups({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('groups', {}, (json) => listOf(Group.fromJson)(json), timeout: timeout, cancellation: cancellation);

  /// Deletes a group for all members.
  Future<void> deleteGroup(String group, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('deleteGroup', {'group': group}, ignore, timeout: timeout, cancellation: cancellation);

  /// Joins a group by invitation.
  Future<void> joinGroup(String group, String code, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('joinGroup', {'group': group, 'code': code}, ignore, timeout: timeout, cancellation: cancellation);

  /// Leaves a group.
  Future<void> leaveGroup(String group, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('leaveGroup', {'group': group}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns a group's members.
  Future<List<Member>> members(String group, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('members', {'group': group}, (json) => listOf(Member.fromJson)(json), timeout: timeout, cancellation: cancellation);

  /// Adds a user to a group.
  Future<void> addMember(String group, String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('addMember', {'group': group, 'user': user}, ignore, timeout: timeout, cancellation: cancellation);

  /// Adds up to 256 users to a group with one event, and returns those who were refused.
  Future<List<NotAdded>> addMembers(String group, List<String> users, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('addMembers', {'group': group, 'users': users}, (json) => listOf(NotAdded.fromJson)(json), timeout: timeout, cancellation: cancellation);

  /// Removes a member.
  Future<void> removeMember(String group, String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('removeMember', {'group': group, 'user': user}, ignore, timeout: timeout, cancellation: cancellation);

  /// Changes a member's role.
  Future<void> setRole(String group, String user, Role role, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('setRole', {'group': group, 'user': user, 'role': role}, ignore, timeout: timeout, cancellation: cancellation);

  /// Removes a member and keeps them out.
  Future<void> banMember(String group, String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('banMember', {'group': group, 'user': user}, ignore, timeout: timeout, cancellation: cancellation);

  /// Lets a user join a group again.
  Future<void> liftBan(String group, String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('liftBan', {'group': group, 'user': user}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns the users who are banned from a group.
  Future<List<String>> bans(String group, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('bans', {'group': group}, (json) => listOf(asString)(json), timeout: timeout, cancellation: cancellation);

  /// Makes an invitation to a group.
  Future<Invite> createInvite(String group, {Duration? ttl, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('createInvite', {'group': group, if (ttl case final ttl?) 'ttl': ttl.inMilliseconds}, (json) => Invite.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Returns a group's invitations.
  Future<List<OpenInvite>> invites(String group, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('invites', {'group': group}, (json) => listOf(OpenInvite.fromJson)(json), timeout: timeout, cancellation: cancellation);

  /// Ends an invitation by its code or id.
  Future<void> revokeInvite(String group, String code, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('revokeInvite', {'group': group, 'code': code}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns a group's log after an order. It does not decrypt.
  Future<HistoryPage> groupHistory(String group, {int after = 0, int? limit, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('groupHistory', {'group': group, 'after': after, 'limit': limit}, (json) => HistoryPage.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Returns who has received and read one of the user's messages.
  Future<GroupReceipts> groupReceipts(String group, int order, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('groupReceipts', {'group': group, 'order': order}, (json) => GroupReceipts.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Follows a channel's posts after an order. The store keeps the subscription.
  Future<void> subscribe(String channel, {int after = 0, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('subscribe', {'channel': channel, 'after': after}, ignore, timeout: timeout, cancellation: cancellation);

  /// Stops following a channel.
  Future<void> unsubscribe(String channel, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('unsubscribe', {'channel': channel}, ignore, timeout: timeout, cancellation: cancellation);

  /// Waits until the application has handled the posts that waited.
  Future<void> drainChannels({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('drainChannels', {}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns a user's profile.
  Future<Profile> profile(String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('profile', {'user': user}, (json) => Profile.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Changes the given parts of the user's profile. Read receipts are for everyone or nobody, and groups always get them.
  Future<Profile> updateProfile({String? name, String? picture, String? about, Privacy? lastSeenFor, Privacy? whoMayAdd, Privacy? readReceiptsFor, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('updateProfile', {'name': name, 'picture': picture, 'about': about, 'lastSeenFor': lastSeenFor, 'whoMayAdd': whoMayAdd, 'readReceiptsFor': readReceiptsFor}, (json) => Profile.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Returns the user's devices.
  Future<List<DeviceInfo>> devices({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('devices', {}, (json) => listOf(DeviceInfo.fromJson)(json), timeout: timeout, cancellation: cancellation);

  /// Removes one of the user's devices. Removing this one logs out.
  Future<void> unlink(int device, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('unlink', {'device': device}, ignore, timeout: timeout, cancellation: cancellation);

  /// Sends what is queued, saves the vault, unlinks this device and empties the store. It fails with the reason unsent if something would be lost.
  /// * [discard]: Logs out even if that loses messages.
  Future<void> logout({bool discard = false, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('logout', {'discard': discard}, ignore, timeout: timeout, cancellation: cancellation);

  /// Replaces the password.
  Future<void> changePassword(String old, String replacement, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('changePassword', {'old': old, 'replacement': replacement}, ignore, timeout: timeout, cancellation: cancellation);

  /// Replaces the password and unlinks the other devices.
  Future<void> changePasswordAndLogoutOthers(String old, String replacement, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('changePasswordAndLogoutOthers', {'old': old, 'replacement': replacement}, ignore, timeout: timeout, cancellation: cancellation);

  /// Deletes the account.
  Future<void> deleteAccount(String password, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('deleteAccount', {'password': password}, ignore, timeout: timeout, cancellation: cancellation);

  /// Deletes an account of an identity provider.
  Future<void> deleteAccountWithIssuerToken(String token, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('deleteAccountWithIssuerToken', {'token': token}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns the user's contacts.
  Future<List<String>> contactList({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('contactList', {}, (json) => listOf(asString)(json), timeout: timeout, cancellation: cancellation);

  /// Adds a contact.
  Future<void> addContact(String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('addContact', {'user': user}, ignore, timeout: timeout, cancellation: cancellation);

  /// Removes a contact.
  Future<void> removeContact(String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('removeContact', {'user': user}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns those of the ids that are registered.
  Future<List<String>> lookupUsers(List<String> users, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('lookupUsers', {'users': users}, (json) => listOf(asString)(json), timeout: timeout, cancellation: cancellation);

  /// Returns the accounts with these ids in any case.
  Future<List<String>> lookupUsersAnyCase(List<String> users, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('lookupUsersAnyCase', {'users': users}, (json) => listOf(asString)(json), timeout: timeout, cancellation: cancellation);

  /// Finds users by the start of a name. The server needs the setting directory.
  Future<List<FoundUser>> searchUsers(String text, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('searchUsers', {'text': text}, (json) => listOf(FoundUser.fromJson)(json), timeout: timeout, cancellation: cancellation);

  /// Hides this user from another and drops that user's messages.
  Future<void> block(String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('block', {'user': user}, ignore, timeout: timeout, cancellation: cancellation);

  /// Ends a block.
  Future<void> unblock(String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('unblock', {'user': user}, ignore, timeout: timeout, cancellation: cancellation);

  /// Reports a user to the operator and returns the report's id. Up to 20 messages go along in plaintext.
  Future<String> report(String user, String reason, {String? conversation, List<ReportedMessage> messages = const [], Duration? timeout, Cancellation? cancellation}) =>
      _session.call('report', {'user': user, 'reason': reason, 'conversation': conversation, 'messages': messages}, (json) => asString(json), timeout: timeout, cancellation: cancellation);

  /// Shows a post to the user's contacts and returns its id.
  Future<String> postStatus(Content content, {List<String>? only, List<String>? exclude, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('postStatus', {'content': content, 'only': only, 'exclude': exclude}, (json) => asString(json), timeout: timeout, cancellation: cancellation);

  /// Returns the status posts that the user may see.
  Future<List<StatusPost>> statusPosts({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('statusPosts', {}, (json) => listOf(StatusPost.fromJson)(json), timeout: timeout, cancellation: cancellation);

  /// Tells a post's author that the user has seen it.
  Future<void> viewStatus(String id, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('viewStatus', {'id': id}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns who has seen one of the user's posts.
  Future<List<String>> statusViewers(String id, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('statusViewers', {'id': id}, (json) => listOf(asString)(json), timeout: timeout, cancellation: cancellation);

  /// Deletes one of the user's posts.
  Future<void> deleteStatus(String id, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('deleteStatus', {'id': id}, ignore, timeout: timeout, cancellation: cancellation);

  /// Sets where this device gets notifications. Call it at every start, with one target.
  /// * [shared]: Lets other accounts keep this token.
  /// * [badges]: Asks for notifications that only change the badge.
  Future<void> setPushTarget({WebPushTarget? webPush, ApnsTarget? apns, FcmTarget? fcm, bool shared = false, bool badges = false, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('setPushTarget', {'webPush': webPush, 'apns': apns, 'fcm': fcm, 'shared': shared, 'badges': badges}, ignore, timeout: timeout, cancellation: cancellation);

  /// Stops this device's notifications.
  Future<void> deletePushTarget({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('deletePushTarget', {}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns the server's key for Web Push.
  Future<String> vapidKey({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('vapidKey', {}, (json) => asString(json), timeout: timeout, cancellation: cancellation);

  /// Waits until the device has published its keys and returns its state.
  Future<EncryptionStatus> encryptionStatus({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('encryptionStatus', {}, (json) => EncryptionStatus.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Says whether a message to a conversation would be encrypted.
  Future<bool> isEncrypted(String conversation, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('isEncrypted', {'conversation': conversation}, (json) => asBool(json), timeout: timeout, cancellation: cancellation);

  /// Says whether another user has an approved device.
  Future<bool> hasReader(String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('hasReader', {'user': user}, (json) => asBool(json), timeout: timeout, cancellation: cancellation);

  /// Approves the user's device that shows this code and returns its number.
  Future<int> approve(String code, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('approve', {'code': code}, (json) => asInt(json), timeout: timeout, cancellation: cancellation);

  /// Passes up to 16 KiB to an approved device of this user.
  Future<void> sendHistory(int device, Uint8List pointer, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('sendHistory', {'device': device, 'pointer': pointer}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns the safety number with a user.
  Future<Safety> safety(String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('safety', {'user': user}, (json) => Safety.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Marks a safety number as verified or not. Either accepts a change.
  Future<void> setVerified(String user, String number, bool verified, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('setVerified', {'user': user, 'number': number, 'verified': verified}, ignore, timeout: timeout, cancellation: cancellation);

  /// Sends a message again to a user who has reset the account key. Ask the person first.
  Future<void> sendAgain(String id, String user, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('sendAgain', {'id': id, 'user': user}, ignore, timeout: timeout, cancellation: cancellation);

  /// Makes a new account key and unlinks the devices of the old one.
  Future<void> resetAccountKey({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('resetAccountKey', {}, ignore, timeout: timeout, cancellation: cancellation);

  /// Allows plaintext in a conversation or in status posts while the server forbids encryption. Ask the person first.
  Future<void> allowPlaintext({String? conversation, Duration? timeout, Cancellation? cancellation}) =>
      _session.call('allowPlaintext', {'conversation': conversation}, ignore, timeout: timeout, cancellation: cancellation);

  /// Returns the contacts that no approved device has added.
  Future<List<String>> unannouncedContacts({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('unannouncedContacts', {}, (json) => listOf(asString)(json), timeout: timeout, cancellation: cancellation);

  /// Waits until the encryption's own messages are sent.
  Future<void> flushKeys({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('flushKeys', {}, ignore, timeout: timeout, cancellation: cancellation);

  /// Makes the account's vault or gives it a new key. The client does not keep the key.
  /// * [history]: The application's history file so far.
  /// * [overwrite]: Allows destroying a vault that this device cannot open.
  /// * [key]: A key from newRecoveryKey that the user has saved.
  Future<String> createRecoveryKey({Uint8List? history, bool overwrite = false, String key = '', Duration? timeout, Cancellation? cancellation}) =>
      _session.call('createRecoveryKey', {'history': history, 'overwrite': overwrite, 'key': key}, (json) => asString(json), timeout: timeout, cancellation: cancellation);

  /// Returns a key that opens nothing until createRecoveryKey gets it.
  Future<String> newRecoveryKey({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('newRecoveryKey', {}, (json) => asString(json), timeout: timeout, cancellation: cancellation);

  /// Adds the messages of a history file that the vault lacks.
  Future<void> addToVault(Uint8List history, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('addToVault', {'history': history}, ignore, timeout: timeout, cancellation: cancellation);

  /// Restores the account key and the history from the vault.
  Future<Recovered> recover(String key, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('recover', {'key': key}, (json) => Recovered.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Returns the state of the vault.
  Future<VaultStatus> vaultStatus({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('vaultStatus', {}, (json) => VaultStatus.fromJson(json), timeout: timeout, cancellation: cancellation);

  /// Saves what is pending.
  Future<void> flushVault({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('flushVault', {}, ignore, timeout: timeout, cancellation: cancellation);

  /// Deletes the vault and ends its recovery key.
  Future<void> deleteVault({Duration? timeout, Cancellation? cancellation}) =>
      _session.call('deleteVault', {}, ignore, timeout: timeout, cancellation: cancellation);

  /// Removes messages from the vault.
  Future<void> forgetMessages(String conversation, List<String> ids, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('forgetMessages', {'conversation': conversation, 'ids': ids}, ignore, timeout: timeout, cancellation: cancellation);

  /// Removes a conversation from the vault.
  Future<void> forgetConversation(String conversation, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('forgetConversation', {'conversation': conversation}, ignore, timeout: timeout, cancellation: cancellation);

  /// Makes the vault obey a timer whose message this device never got.
  Future<void> adoptTimer(String conversation, TimerChange timer, {Duration? timeout, Cancellation? cancellation}) =>
      _session.call('adoptTimer', {'conversation': conversation, 'timer': timer}, ignore, timeout: timeout, cancellation: cancellation);
}
