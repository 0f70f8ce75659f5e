// Native memory and poll(2).

import 'dart:ffi';

final _libc = DynamicLibrary.process();
final _calloc = _libc
    .lookupFunction<Pointer Function(Size, Size), Pointer Function(int, int)>(
      'calloc',
    );
final _free = _libc
    .lookupFunction<Void Function(Pointer), void Function(Pointer)>('free');
final _pipe = _libc
    .lookupFunction<Int Function(Pointer), int Function(Pointer)>('pipe');
final _close = _libc.lookupFunction<Int Function(Int), int Function(int)>(
  'close',
);
final _poll = _libc
    .lookupFunction<
      Int Function(Pointer, UnsignedLong, Int),
      int Function(Pointer, int, int)
    >('poll');
final _read = _transfer('read');
final _write = _transfer('write');
final int Function(Pointer) strlen = _libc
    .lookupFunction<Size Function(Pointer), int Function(Pointer)>('strlen');

int Function(int, Pointer, int) _transfer(String name) =>
    _libc.lookupFunction<
      IntPtr Function(Int, Pointer, Size),
      int Function(int, Pointer, int)
    >(name);

/// Lends [size] zeroed bytes to [use].
T withMemory<T>(int size, T Function(Pointer<Uint8>) use) {
  final memory = _calloc(size, 1);
  if (memory == nullptr) throw const OutOfMemoryError();
  try {
    return use(memory.cast());
  } finally {
    _free(memory);
  }
}

const _pollIn = 1;

final class _PollFd extends Struct {
  @Int()
  external int fd;
  @Short()
  external int events;
  @Short()
  external int revents;
}

/// A wait for file descriptors that another isolate can interrupt.
final class Poller {
  factory Poller() => withMemory(2 * sizeOf<Int>(), (memory) {
    final ends = memory.cast<Int>();
    if (_pipe(ends) != 0) throw StateError('too many open files for a pipe');
    return Poller._(ends[0], ends[1]);
  });

  Poller._(this._reader, this._writer);

  final int _reader;
  final int _writer;

  /// Ends the current or the next [wait]. Call it at most once for each.
  void interrupt() => withMemory(1, (byte) => _write(_writer, byte, 1));

  /// Returns those of [descriptors] that are readable, which may be none.
  Set<int> wait(Iterable<int> descriptors, Duration limit) {
    final all = [_reader, ...descriptors];
    final size = all.length * sizeOf<_PollFd>();
    return withMemory(size, (memory) {
      final entries = memory.cast<_PollFd>();
      for (final (i, fd) in all.indexed) {
        entries[i]
          ..fd = fd
          ..events = _pollIn;
      }
      _poll(entries, all.length, limit.inMilliseconds);
      final ready = {
        for (final (i, fd) in all.indexed)
          if (entries[i].revents != 0) fd,
      };
      if (ready.remove(_reader)) _read(_reader, memory, size);
      return ready;
    });
  }

  void close() => [_reader, _writer].forEach(_close);
}
