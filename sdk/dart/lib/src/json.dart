// What the generated types need to read JSON and to compare themselves.

import 'dart:convert';
import 'dart:typed_data';

typedef Json = Map<String, Object?>;
typedef Reader<T> = T Function(Object? json);

/// An object that equals another with the same type and fields.
abstract class Value {
  const Value();

  /// Returns all fields, including secrets, in the form that `fromJson` reads.
  Map<String, Object?> toJson();

  @override
  bool operator ==(Object other) =>
      other is Value &&
      other.runtimeType == runtimeType &&
      _same(toJson(), other.toJson());

  @override
  int get hashCode => Object.hashAllUnordered(
    toJson().values.where((v) => v is String || v is num),
  );
}

bool _same(Object? a, Object? b) => switch ((a, b)) {
  (final List<Object?> a, final List<Object?> b) => _same(a.asMap(), b.asMap()),
  (final Map<Object?, Object?> a, final Map<Object?, Object?> b) =>
    a.length == b.length &&
        a.keys.every((key) => b.containsKey(key) && _same(a[key], b[key])),
  _ => a == b,
};

void ignore(Object? json) {}
Json asObject(Object? json) => json as Json;
String asString(Object? json) => json as String;
bool asBool(Object? json) => json as bool;
int asInt(Object? json) => json as int;
double asFloat(Object? json) => (json as num).toDouble();
Uint8List asBytes(Object? json) => base64Decode(json as String);
Duration asDuration(Object? json) => Duration(milliseconds: json as int);
DateTime asTime(Object? json) =>
    DateTime.fromMillisecondsSinceEpoch(json as int, isUtc: true);

/// Reads another user's data, whose shape must not stop the receiver.
Json? asJson(Object? json) => json is Json ? json : null;

T? optional<T>(Object? json, Reader<T?> read) =>
    json == null ? null : read(json);

Reader<List<T>> listOf<T>(Reader<T> read) =>
    (json) => (json as List<Object?>).map(read).toList();
