// A test runner, so that the package needs no other.

import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:rookery/rookery.dart';

const _deadline = Duration(seconds: 90);
final _tests = <String, FutureOr<void> Function()>{};
final _cleanups = <FutureOr<void> Function()>[];

void test(String name, FutureOr<void> Function() body) => _tests[name] = body;

void addCleanup(FutureOr<void> Function() cleanup) => _cleanups.add(cleanup);

/// Runs all tests, or those with one of [words] in their names.
Future<void> runTests(List<String> words) async {
  _tests.removeWhere(
    (name, _) => words.isNotEmpty && !words.any(name.contains),
  );
  if (_tests.isEmpty) throw ArgumentError('no test matches $words');
  for (final MapEntry(key: name, value: body) in _tests.entries) {
    var failed = false;
    void fail(Object error, StackTrace trace) {
      print('--- FAIL: $name: $error\n$trace');
      failed = true;
      exitCode = 1;
    }

    Future<void> run(FutureOr<void> Function() step) async {
      try {
        await Future(step).timeout(_deadline);
      } catch (error, trace) {
        fail(error, trace);
      }
    }

    final watch = Stopwatch()..start();
    await runZonedGuarded(() => run(body), fail);
    while (_cleanups.isNotEmpty) {
      await run(_cleanups.removeLast());
    }
    if (!failed) print('ok: $name (${watch.elapsedMilliseconds} ms)');
  }
}

/// Compares two values by their JSON.
void expect(Object? actual, Object? expected) {
  final (got, want) = (jsonEncode(actual), jsonEncode(expected));
  if (got != want) throw AssertionError('got $got, want $want');
}

Future<E> throws<E extends Object>(Future<void> future) async {
  try {
    await future;
  } on E catch (error) {
    return error;
  }
  throw AssertionError('got no $E');
}

Future<RookeryException> fails(ErrorCode code, Future<void> future) async {
  final error = await throws<RookeryException>(future);
  return error.code == code ? error : throw error;
}

/// Repeats [attempt] until it throws no exception.
Future<T> eventually<T>(Future<T> Function() attempt) async {
  final watch = Stopwatch()..start();
  while (true) {
    try {
      return await attempt();
    } on Exception {
      if (watch.elapsed > _deadline) rethrow;
      await Future<void>.delayed(const Duration(milliseconds: 50));
    }
  }
}
