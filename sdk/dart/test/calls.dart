// Arguments, results, errors and callbacks cross two isolates and the library.

import 'dart:convert';
import 'dart:io';
import 'dart:isolate';
import 'dart:typed_data';

import 'package:rookery/rookery.dart';

import 'harness.dart';
import 'node.dart';

void callTests(Node node) {
  test('sends that nobody awaits keep their order', () async {
    final texts = [for (var i = 0; i < 50; i++) '$i "é" 🐦 \u0000'];
    final (client, _) = await node.user(texts);
    expect([for (final _ in texts) await nextText(client)], texts);
  });

  test('a file travels with progress', () async {
    final (client, _) = await node.user();
    final data = Uint8List.fromList(List.generate(100000, (i) => i % 251));
    var progress = 0.0;
    final file = await client.upload(
      data: data,
      name: 'a.bin',
      onProgress: (done, total) => progress = done / total,
    );
    expect(progress, 1.0);
    expect(await client.readMedia(file.media), data);
  });

  test('times, durations, enums and lists keep their values', () async {
    final (client, config) = await node.user();
    final id = (await client.createGroup(
      'g',
      whoMayAdd: Permission.everyone,
    )).group.id;
    final group = await client.updateGroup(id, whoMaySend: Permission.admins);
    expect([group.name, group.whoMaySend], ['g', Permission.admins]);
    expect(await client.members(id), [Member(config.user, role: Role.owner)]);
    final invite = await client.createInvite(
      id,
      ttl: const Duration(minutes: 150),
    );
    expect(invite.expiresAt.difference(DateTime.now()).inHours, 2);
  });

  test('bad input fails only its call', () async {
    final (client, config) = await node.user();
    final port = ReceivePort()..close();
    final cycle = <Object>[];
    for (final value in [double.nan, Object(), port, cycle..add(cycle)]) {
      await fails(
        ErrorCode.invalidArgument,
        client.createGroup('g', data: {'x': value}),
      );
    }
    await fails(ErrorCode.invalidArgument, client.read('bob', -1));
    await fails(
      ErrorCode.payloadTooLarge,
      client.upload(data: Uint8List((32 << 20) + 1)),
    );
    await fails(ErrorCode.storeLocked, open(config));
    await fails(
      ErrorCode.invalidArgument,
      open(RookeryConfig(node.url, queueLimit: -1)),
    );
    await fails(ErrorCode.notFound, client.sendText('nobody', 'hi'));
  });

  test('a timeout, a cancellation or a close takes back no send', () async {
    final (bob, RookeryConfig(user: to)) = await node.user();
    final (alice, config) = await node.user();
    await alice.close();
    // The store's device now talks to a server that never answers.
    final silent = await ServerSocket.bind('127.0.0.1', 0);
    addCleanup(silent.close);
    final offline = await open(
      RookeryConfig(
        'http://127.0.0.1:${silent.port}',
        user: config.user,
        store: config.store,
      ),
    );
    final stop = Cancellation();
    final cancelled = offline.sendText(to, '1', cancellation: stop);
    stop.cancel();
    final errors = [
      await fails(ErrorCode.cancelled, cancelled),
      await fails(
        ErrorCode.timeout,
        offline.sendText(to, '2', timeout: Duration.zero),
      ),
    ];
    await fails(
      ErrorCode.cancelled,
      offline.sendText(to, 'never', cancellation: stop),
    );
    final closed = fails(ErrorCode.closed, offline.sendText(to, '3'));
    await offline.close();
    final online = await open(config);
    for (final error in [...errors, await closed]) {
      expect((await next<Settled>(online)).id, error.queuedId);
      expect((await next<Message>(bob)).id, error.queuedId);
    }
  });

  test('a token source is asked again after an error', () async {
    final user = (await node.register()).user;
    final linked = await node.request('/v1/devices', {
      'user': user,
      'password': password,
    });
    var asked = 0;
    final client = await open(
      RookeryConfig(node.url, user: user),
      () async => ++asked == 1
          ? throw const FormatException()
          : (jsonDecode(linked) as Map<String, Object?>)['token'] as String,
    );
    await next<Drained>(client);
    expect(asked, 2);
  });

  test('credentials are asked for only without a stored device', () async {
    final user = (await node.register()).user;
    var asked = 0;
    for (var i = 0; i < 2; i++) {
      final client = await RookeryClient.open(
        RookeryConfig(node.url, user: user, store: '${node.folder}/linked'),
        credentials: () {
          asked++;
          return node.request('/v1/devices', {
            'user': user,
            'password': password,
          });
        },
      );
      await next<Drained>(client);
      await client.close();
    }
    expect(asked, 1);
  });

  test('an issuer callback can refuse, and its errors leak nothing', () async {
    Future<void> login(Exception error) => RookeryClient.open(
      RookeryConfig(node.url),
      issuerToken: () => throw error,
    );
    await fails(
      ErrorCode.unauthenticated,
      login(const RookeryException(ErrorCode.unauthenticated, 'logged out')),
    );
    final error = await throws<RookeryException>(
      login(const FormatException('secret')),
    );
    expect(['FormatException', 'secret'].map('$error'.contains).toList(), [
      true,
      false,
    ]);
  });
}
