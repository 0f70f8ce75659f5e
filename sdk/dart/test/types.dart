// The generated types must outlast a newer library, and be safe to log.

import 'dart:typed_data';

import 'package:rookery/rookery.dart';

import 'harness.dart';

void typeTests() {
  test('unknown events, values and fields are tolerated', () {
    const newer = {'type': 'newer', 'x': 1};
    expect(RookeryEvent.fromJson(newer) as UnknownEvent, newer);
    expect(
      Content.fromJson({'type': 'raw', 'kind': 'newer', 'x': 1}),
      const RawContent(Kind.unknown),
    );
  });

  test('values are equal by their fields', () {
    Media media(int byte) => Media('id', 'sum', key: Uint8List(1)..[0] = byte);
    expect({media(1), Media.fromJson(media(1).toJson()), media(2)}.length, 2);
  });

  test('an exception shows its reason', () {
    const error = RookeryException(ErrorCode.notFound, 'x', reason: 'no_vault');
    expect('$error'.contains('reason: no_vault'), true);
  });

  test('toString shows no secrets or texts', () {
    final values = [
      const RookeryConfig('url', user: 'al', password: 'x', invite: 'x'),
      Media('1', 'x', key: Uint8List(1)),
      const TextContent('x'),
      Invite('x', DateTime(2030)),
    ];
    expect(
      '$values',
      '[RookeryConfig(user: al), Media(id: 1), TextContent(), Invite()]',
    );
  });
}
