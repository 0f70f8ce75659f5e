import 'dart:async';

import 'bot.dart';
import 'calls.g.dart';
import 'cancellation.dart';
import 'dispatcher.dart';
import 'event_slot.dart';
import 'json.dart';
import 'session.dart';
import 'types.g.dart';

/// One device of one user. It reconnects and resends until [close].
///
/// A program that queues or encrypts must take events, with [receive] or
/// [deliveries], even if it only sends.
interface class RookeryClient extends RookeryCalls {
  RookeryClient._(this._session) : super(_session);

  final Session _session;

  /// Creates the account of [config], with the display name [name].
  static Future<void> register(
    RookeryConfig config, {
    String name = '',
    Duration? timeout,
    Cancellation? cancellation,
  }) async {
    final session = await _start(
      config.toJson(),
      null,
      (session) => session.call(
        'register',
        {'name': name},
        ignore,
        timeout: timeout,
        cancellation: cancellation,
      ),
    );
    await session.close();
  }

  /// Opens the store, logs in if that has no device, and connects in the
  /// background.
  ///
  /// In place of a password, [tokenSource] supplies the tokens of a device that
  /// is already linked, or [issuerToken] those of an identity provider.
  /// [credentials] returns your backend's answer to linking a device, as JSON
  /// text, and is called only if the store has no device.
  static Future<RookeryClient> open(
    RookeryConfig config, {
    TokenSource? tokenSource,
    TokenSource? issuerToken,
    TokenSource? credentials,
    Duration? timeout,
    Cancellation? cancellation,
  }) async {
    final session = await _start(
      _settings(config, tokenSource, issuerToken, credentials),
      tokenSource ?? issuerToken ?? credentials,
      (session) => session.call(
        'connect',
        {},
        ignore,
        timeout: timeout,
        cancellation: cancellation,
      ),
    );
    return RookeryClient._(session);
  }

  /// Runs a bot. It waits for the server, logs in or registers, and calls
  /// [handler] for each readable message from another user.
  ///
  /// It handles up to 16 conversations in parallel, each in order. It retries a
  /// failing message until it expires. A handler also fails after [timeout],
  /// 5 minutes by default, which cancels [IncomingMessage.cancellation].
  ///
  /// After Ctrl-C, SIGTERM or [cancellation], it gives running handlers two
  /// seconds, closes the client and returns. Unfinished messages are
  /// redelivered. It also returns after [close]. If the bot stops for any other
  /// reason, such as a wrong password, it throws a [RookeryException].
  /// [open] describes the three ways to log in.
  static Future<void> run(
    RookeryConfig config,
    MessageHandler handler, {
    TokenSource? tokenSource,
    TokenSource? issuerToken,
    TokenSource? credentials,
    Duration? timeout,
    Cancellation? cancellation,
  }) async {
    final session = await _start(
      _settings(config, tokenSource, issuerToken, credentials),
      tokenSource ?? issuerToken ?? credentials,
    );
    await RookeryClient._(
      session,
    ).runBot(handler, timeout: timeout, cancellation: cancellation);
  }

  static Json _settings(
    RookeryConfig config,
    TokenSource? tokenSource,
    TokenSource? issuerToken,
    TokenSource? credentials,
  ) => {
    ...config.toJson(),
    'tokenSource': tokenSource != null,
    'issuerToken': issuerToken != null,
    'credentials': credentials != null,
  };

  static Future<Session> _start(
    Json config,
    TokenSource? tokenSource, [
    Future<void> Function(Session)? firstCall,
  ]) async {
    final session = Session(await Dispatcher.instance, tokenSource);
    try {
      await session.open(config);
      await firstCall?.call(session);
      return session;
    } catch (_) {
      await session.close().catchError(ignore); // the first error has the cause
      rethrow;
    }
  }

  /// The events, each of which comes after [Delivery.ack] of the one before.
  ///
  /// An event without an ack goes to the next listener, or comes after a
  /// restart. The stream ends at [close], or with a [RookeryException] if the
  /// client stops. A second listener at the same time gets a [StateError].
  Stream<Delivery> get deliveries => _session.slot.stream;

  /// Passes each event to [handler], and acks it when that has completed.
  ///
  /// If the handler throws, so does this, and the next receiver gets the same
  /// event. It returns after [close] or [cancellation], once a running handler
  /// has completed, and fails as [deliveries] does.
  Future<void> receive(
    Future<void> Function(RookeryEvent event) handler, {
    Cancellation? cancellation,
  }) async {
    final iterator = StreamIterator(deliveries);
    bool cancelled() => cancellation?.isCancelled ?? false;
    try {
      while (!cancelled()) {
        final more = await cancellation.during(
          iterator.moveNext(),
          iterator.cancel,
        );
        if (!more || cancelled()) return;
        await handler(iterator.current.event);
        iterator.current.ack();
      }
    } finally {
      await iterator.cancel();
    }
  }

  /// Does what [run] does with this open client, and closes it. The program may
  /// make calls meanwhile, but gets no events.
  Future<void> runBot(
    MessageHandler handler, {
    Duration? timeout,
    Cancellation? cancellation,
  }) => Bot(this, _session, handler).run(timeout, cancellation);

  /// Ends the running calls, disconnects and closes the store, in which unsent
  /// messages stay.
  ///
  /// It does not wait for a running handler, whose event comes again after a
  /// restart. To avoid that, first cancel [receive] and wait for it.
  ///
  /// In a bot's handler it only ends the run, which then closes the client.
  Future<void> close() {
    if (Zone.current[_session] case final void Function() endRun) {
      return Future.sync(endRun);
    }
    return _session.close();
  }
}
