// The five functions of librookery. Only the worker isolate uses this file.

import 'dart:convert';
import 'dart:ffi';
import 'dart:io';
import 'dart:isolate';

import 'json.dart';
import 'libc.dart';
import 'types.g.dart';

typedef _Text = Pointer<Uint8>;

final _library = _load();
final _open = _library
    .lookupFunction<_Text Function(_Text), _Text Function(_Text)>(
      'rookery_open',
    );
final _call = _library
    .lookupFunction<_Text Function(Int64, _Text), _Text Function(int, _Text)>(
      'rookery_call',
    );
final _next = _library
    .lookupFunction<_Text Function(Int64, Int32), _Text Function(int, int)>(
      'rookery_next',
    );
final _close = _library
    .lookupFunction<_Text Function(Int64), _Text Function(int)>(
      'rookery_close',
    );
final _free = _library
    .lookupFunction<Void Function(_Text), void Function(_Text)>('rookery_free');

// A process can outlive its isolates, as in a hot restart, and would keep their
// stores locked. The handle is passed as a pointer, so that must have 64 bits.
final _finalizer = sizeOf<IntPtr>() == 8
    ? NativeFinalizer(_library.lookup('rookery_close'))
    : null;

final _codec = json.fuse(utf8);

DynamicLibrary _load() {
  try {
    final path = Platform.environment['ROOKERY_LIBRARY'] ?? '';
    return (path.isEmpty ? _find() : DynamicLibrary.open(path))
      ..lookup<Void>('rookery_open');
  } on ArgumentError catch (error) {
    throw RookeryException(
      ErrorCode.failedPrecondition,
      'cannot load librookery for ${Abi.current()}: put it beside the '
      'executable, or set ROOKERY_LIBRARY to its path (${error.message})',
    );
  }
}

DynamicLibrary _find() {
  if (Platform.isIOS) return DynamicLibrary.process();
  final name = Platform.isMacOS ? 'librookery.dylib' : 'librookery.so';
  final places = [
    Uri.file(Platform.resolvedExecutable).resolve(name),
    ?_inPackage(name),
    ?_inPackage('${Abi.current()}/$name'), // a release has several platforms
  ];
  final found = places.map(File.fromUri).where((file) => file.existsSync());
  return DynamicLibrary.open(found.firstOrNull?.path ?? name);
}

Uri? _inPackage(String name) {
  // A compiled program has no packages, and must not search for any.
  if (const bool.fromEnvironment('dart.vm.product')) return null;
  try {
    return Isolate.resolvePackageUriSync(Uri.parse('package:rookery/$name'));
  } on UnsupportedError {
    return null;
  }
}

/// Returns the result of one of the library's answers, or throws its error.
Object? resultOf(Json answer) => switch (answer['error']) {
  null => answer['result'],
  final error => throw RookeryException.fromJson(error),
};

Object? _take(_Text text) {
  try {
    return resultOf(asObject(_codec.decode(text.asTypedList(strlen(text)))));
  } finally {
    _free(text);
  }
}

Object? _pass(Json request, _Text Function(_Text) function) {
  final bytes = _codec.encode(request);
  return withMemory(bytes.length + 1, (text) {
    text.asTypedList(bytes.length).setAll(0, bytes);
    return _take(function(text));
  });
}

/// One client of the library.
final class LibraryHandle implements Finalizable {
  LibraryHandle(Json config)
    : _number = asInt(_pass({...config, 'sdk': 'dart'}, _open)) {
    _finalizer?.attach(this, Pointer.fromAddress(_number), detach: this);
    descriptor = asInt(call({'call': 'descriptor'}));
  }

  final int _number;

  /// Readable while [next] has items.
  late final int descriptor;

  Object? call(Json request) => _pass(request, (text) => _call(_number, text));

  List<Json> next() => listOf(asObject)(_take(_next(_number, 0)));

  void close() {
    _finalizer?.detach(this);
    _take(_close(_number));
  }
}
