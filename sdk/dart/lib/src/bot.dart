import 'dart:async';
import 'dart:io';

import 'cancellation.dart';
import 'client.dart';
import 'commands.dart';
import 'json.dart';
import 'log.dart';
import 'session.dart';
import 'types.g.dart';

/// Handles one message of a bot. If it throws, it is called again until the
/// message expires.
typedef MessageHandler = Future<void> Function(IncomingMessage message);

/// A message in one call of a bot's handler. It can reply until that call ends.
final class IncomingMessage {
  IncomingMessage._(this.client, this.event, this._session, this._attempt);

  /// The bot's client, for all other calls.
  final RookeryClient client;

  /// The message with all its fields.
  final Message event;

  /// Is cancelled when the handler times out or the bot stops. Replies then
  /// fail.
  final cancellation = Cancellation();
  final Session _session;
  final int _attempt;
  final _refusals = <Object>{};
  final _runningReplies = <Future<Sent>>{};

  String get id => event.id;
  Device get sender => event.sender;

  /// The user or group to which a reply goes.
  String get conversation => event.conversation;
  Content get content => event.content;

  /// The text, if the content is one.
  String? get text => event.text;

  /// Sends [content] to the conversation, and waits as `send` does.
  ///
  /// It takes a [String] or a [Content]. A reaction applies to this message by
  /// default. It also takes a `Stream<String>` or an `Iterable<String>` of a
  /// text's pieces, without other arguments. It shows them as they arrive, and
  /// then sends the whole text. If the pieces fail, nothing is sent.
  ///
  /// A reply's id is derived from the message and from the reply's place among
  /// those of the call. So a handler that runs again does not send its replies
  /// twice, and gets [Sent.duplicate].
  Future<Sent> reply(
    Object content, {
    String? replyTo,
    Duration? ttl,
    Push? push,
    List<String> mentions = const [],
    List<String> media = const [],
  }) {
    final options = {
      'replyTo': ?replyTo,
      'ttl': ?ttl?.inMilliseconds,
      'push': ?push,
      if (mentions.isNotEmpty) 'mentions': mentions,
      if (media.isNotEmpty) 'media': media,
    };
    late final Future<Sent> running;
    running = _send(
      content,
      options,
    ).whenComplete(() => _runningReplies.remove(running));
    _runningReplies.add(running);
    return running;
  }

  Future<Sent> _send(Object content, Json options) async {
    if (content is String || content is Content) {
      return _finish('reply', {'content': content, ...options});
    }
    final pieces = switch (content) {
      Stream<String>() => content,
      Iterable<String>() => Stream.fromIterable(content),
      _ => throw _invalid(
        'a ${content.runtimeType} is not a String, a Content, '
        'a Stream<String> or an Iterable<String>',
      ),
    };
    if (options.isNotEmpty) {
      throw _invalid('a streamed reply takes no ${options.keys.first}');
    }

    final reply = await _call('startReply', {}, asInt);
    await for (final piece in pieces) {
      await _call('addToReply', {'reply': reply, 'text': piece}, ignore);
    }
    return _finish('finishReply', {'reply': reply});
  }

  Future<Sent> _finish(String name, Json args) async {
    try {
      return await _call(name, args, Sent.fromJson);
    } on RookeryException catch (refusal) {
      _refusals.add(refusal);
      rethrow;
    }
  }

  Future<T> _call<T>(String name, Json args, Reader<T> read) =>
      _session.call(name, {'number': _attempt, ...args}, read);

  /// Calls [handler], and waits for the replies that it has not awaited.
  Future<void> _passTo(MessageHandler handler) async {
    try {
      await handler(this);
      await Future.wait(_runningReplies.toList());
    } finally {
      for (final reply in _runningReplies) {
        reply.ignore(); // it may fail because the handler has
      }
    }
  }
}

RookeryException _invalid(String cause) =>
    RookeryException(ErrorCode.invalidArgument, 'reply: $cause');

/// Calls a handler whenever the library asks. The library decides the order,
/// the retries and the acks.
final class Bot {
  Bot(this._client, this._session, this._handler);

  final RookeryClient _client;
  final Session _session;
  final MessageHandler _handler;
  final _stop = Cancellation();
  final _signals = <StreamSubscription<ProcessSignal>>[];
  final _running = <IncomingMessage, Timer>{};
  bool _ended = false;

  Future<void> run(Duration? timeout, Cancellation? cancellation) async {
    _session.becomeBot(Zone.current.bindUnaryCallbackGuarded(_attempt));
    try {
      if (cancellation?.isCancelled ?? false) return;
      for (final signal in [ProcessSignal.sigint, ProcessSignal.sigterm]) {
        _signals.add(signal.watch().listen((_) => _requestStop()));
      }
      await cancellation.during(
        _session.call(
          'run',
          {'timeout': ?timeout?.inMilliseconds},
          ignore,
          cancellation: _stop,
        ),
        _requestStop,
      );
    } on RookeryException catch (error) {
      if (error.code != ErrorCode.closed) rethrow;
    } finally {
      _ended = true;
      _requestStop();
      for (final MapEntry(key: message, value: timer) in {
        ..._running,
      }.entries) {
        timer.cancel();
        message.cancellation.cancel();
      }
      if (_running.isNotEmpty) {
        log(LogLevel.warn, 'the bot has ended, but a handler is still running');
      }
      await _session.close();
    }
  }

  /// Also gives up the signals, so that a second one ends the process at once.
  void _requestStop() {
    for (final subscription in _signals) {
      unawaited(subscription.cancel());
    }
    _stop.cancel();
  }

  Future<void> _attempt(HandlerWanted item) async {
    String? failure;
    RookeryException? refusal;
    final event = Message.fromJson(item.message);
    final message = IncomingMessage._(_client, event, _session, item.number);
    _running[message] = Timer(item.timeout, message.cancellation.cancel);
    try {
      await runZoned(
        () => message._passTo(_handler),
        zoneValues: {_session: _requestStop}, // for the client's close
      );
    } catch (error, trace) {
      failure = '${error.runtimeType}';
      if (error is RookeryException) refusal = error;
      if (message._refusals.contains(error)) {
        failure = '$error'; // the library logs the failure
      } else if (!_ended && !item.isQuiet) {
        log(LogLevel.error, 'the handler has thrown', error, trace);
      }
    } finally {
      _running.remove(message)?.cancel();
      _session.tell('handled', {
        'number': item.number,
        'error': failure,
        'reason': refusal?.reason,
        'code': refusal?.code,
      });
    }
  }
}
