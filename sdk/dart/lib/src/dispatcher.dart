import 'dart:async';
import 'dart:io';
import 'dart:isolate';

import 'commands.dart';
import 'libc.dart';
import 'worker.dart';

/// Connects the sessions of this isolate to its [Worker].
///
/// While there are sessions, the worker has one [pollMessage] to answer.
/// Commands wait behind it in order, and the first of them interrupts it.
final class Dispatcher {
  Dispatcher._() {
    _port.handler = _receive;
  }

  static Dispatcher? _instance;

  final _poller = Poller();
  final _port = RawReceivePort();
  // The dispatcher outlives the zone of its first caller.
  final _started = Zone.root.run(Completer<void>.new);
  final _sessions = <int, void Function(Item)>{};
  late final SendPort _worker;
  int _lastSession = 0;
  bool _polling = false;
  bool _interrupted = false;

  /// Starts the worker at the first call. It ends with this isolate.
  static Future<Dispatcher> get instance async {
    if (Platform.isWindows) {
      throw UnsupportedError(
        'package:rookery needs poll(2), which Windows lacks',
      );
    }
    final first = _instance == null;
    final self = _instance ??= Dispatcher._();
    if (first) {
      final port = self._port.sendPort;
      await Isolate.spawn(
        Worker.start,
        (port, self._poller),
        onError: port,
        debugName: 'rookery',
      );
    }
    await self._started.future;
    return self;
  }

  /// Returns a new session's number. The isolate stays alive until [remove].
  int add(void Function(Item) onItem) {
    _sessions[++_lastSession] = onItem;
    _poll();
    return _lastSession;
  }

  void remove(int session) {
    _sessions.remove(session);
    _interrupt();
  }

  void send(Command command) {
    try {
      _worker.send(command);
    } on ArgumentError {
      throw notJson;
    }
    _interrupt();
  }

  void _interrupt() {
    if (!_interrupted) _poller.interrupt();
    _interrupted = true;
  }

  void _poll() {
    _port.keepIsolateAlive = _sessions.isNotEmpty;
    if (_polling || _sessions.isEmpty) return;
    _polling = true;
    _interrupted = false;
    _worker.send(pollMessage);
  }

  void _receive(Object? message) {
    switch (message) {
      case SendPort():
        _worker = message;
        Isolate.current.addOnExitListener(_worker);
        _started.complete();
      case pollMessage:
        _polling = false;
        _poll();
      case (final int session, final Item item):
        _sessions[session]?.call(item);
      case [final error, final trace]:
        throw RemoteError('the worker isolate has failed: $error', '$trace');
    }
  }
}
