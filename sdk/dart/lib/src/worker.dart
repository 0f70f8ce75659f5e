import 'dart:convert';
import 'dart:isolate';
import 'dart:typed_data';

import 'commands.dart';
import 'handle.dart';
import 'json.dart';
import 'libc.dart';
import 'log.dart';
import 'types.g.dart';

/// The isolate that calls the library and codes its JSON.
///
/// One serves all clients of its owner, because the VM limits how many isolates
/// may run or block at once.
final class Worker {
  Worker._(this._owner, this._poller);

  // The VM cannot end an isolate during a native call.
  static const _longestWait = Duration(seconds: 1);

  final SendPort _owner;
  final Poller _poller;
  final _port = RawReceivePort();
  final _handles = <int, LibraryHandle>{};
  final _readers = <(int, int), Reader<Object?>>{};

  static void start((SendPort, Poller) from) {
    final worker = Worker._(from.$1, from.$2);
    worker._port.handler = worker._receive;
    worker._owner.send(worker._port.sendPort);
  }

  void _receive(Object? message) {
    switch (message) {
      case pollMessage:
        _poll();
        _owner.send(pollMessage);
      case null: // the owner has exited, and the finalizer closes the handles
        _port.close();
        _poller.close();
      case Command(:final session, :final id):
        _report(session, id, () => _run(message));
    }
  }

  Item? _run(Command command) {
    final Command(:session, :id) = command;
    switch (command) {
      case Open(:final config):
        _handles[session] = LibraryHandle(config);
      case Close():
        _handles.remove(session)?.close();
      case Call(:final name, :final options, :final read):
        final args = {
          for (final MapEntry(:key, :value) in command.args.entries)
            key: ?(value is Uint8List ? base64Encode(value) : value),
        };
        _handles[session]!.call({
          'call': name,
          'id': ?id,
          'args': args,
          ...options,
        });
        if (id != null) _readers[(session, id)] = read;
        return null;
    }
    return Done(id!, null);
  }

  void _poll() {
    final ready = _poller.wait(
      _handles.values.map((h) => h.descriptor),
      _longestWait,
    );
    for (final MapEntry(key: session, value: handle) in _handles.entries) {
      if (!ready.contains(handle.descriptor)) continue;
      for (final item in handle.next()) {
        _report(session, item['id'] as int?, () => _decode(session, item));
      }
    }
  }

  Item? _decode(int session, Json item) => switch (item) {
    {'id': final int id, 'progress': final Json bytes} => Progressed(
      id,
      asInt(bytes['done']),
      asInt(bytes['total']),
    ),
    {'id': final int id} && ({'result': _} || {'error': _}) => Done(
      id,
      _readers.remove((session, id))!(resultOf(item)),
    ),
    {'ack': final int number} => Arrived(
      number,
      RookeryEvent.fromJson(item['event']),
    ),
    {'token': final int number} => TokenWanted(number),
    {'handle': final int number} => HandlerWanted(
      number,
      asObject(item['message']),
      Duration(milliseconds: asInt(item['timeout'])),
      isQuiet: item['quiet'] == true,
    ),
    {'log': final Json line} => Logged(
      LogLevel.values.asNameMap()[line['level']] ?? LogLevel.info,
      asString(line['message']),
    ),
    {'stopped': final error} => Stopped(RookeryException.fromJson(error)),
    _ => null,
  };

  /// Sends the item that [make] returns. An error goes to the call with [id],
  /// or else to the receiver of events.
  void _report(int session, int? id, Item? Function() make) {
    try {
      if (make() case final item?) _owner.send((session, item));
    } catch (cause) {
      final error = switch (cause) {
        RookeryException() => cause,
        JsonUnsupportedObjectError() => notJson,
        _ => RookeryException(ErrorCode.internal, '$cause'),
      };
      _owner.send((session, id == null ? Stopped(error) : Failed(id, error)));
    }
  }
}

const notJson = RookeryException(
  ErrorCode.invalidArgument,
  'an argument is not JSON: it has a cycle, a number that is not finite, '
  'or an object of another type',
);
