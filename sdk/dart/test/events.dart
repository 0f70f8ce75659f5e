// An early ack loses a message, and a missing one shows it twice.

import 'dart:async';

import 'package:rookery/rookery.dart';

import 'harness.dart';
import 'node.dart';

void eventTests(Node node) {
  test('a failed handler leaves its event to the next receiver', () async {
    final (client, _) = await node.user(['one', 'two']);
    await throws<FormatException>(
      client.receive((event) async {
        await client.status();
        if (event is Message) throw const FormatException();
      }),
    );
    expect(await nextText(client), 'one');
    expect(await nextText(client), 'two');
  });

  test('closing in a handler leaves its event to the next run', () async {
    final (client, config) = await node.user(['one', 'two', 'three']);
    await client.receive((event) async {
      if (event case Message(text: 'two')) await client.close();
    });
    await fails(ErrorCode.closed, client.status());
    expect(await client.deliveries.isEmpty, true);
    expect(await nextText(await open(config)), 'two');
  });

  test('a cancelled receiver finishes and acks its event', () async {
    final (client, config) = await node.user(['one', 'two']);
    final stop = Cancellation();
    await client.receive(cancellation: stop, (event) async {
      if (event is Message) stop.cancel();
      await throws<StateError>(client.deliveries.first);
    });
    await client.close();
    expect(await nextText(await open(config)), 'two');
  });

  test('an idle receiver ends at a cancellation or a close', () async {
    final (client, _) = await node.user();
    await next<Drained>(client);
    final stop = Cancellation();
    for (final cancellation in [stop, null]) {
      final receiving = client.receive(
        (_) async {},
        cancellation: cancellation,
      );
      await throws<StateError>(client.deliveries.first);
      cancellation == null ? await client.close() : stop.cancel();
      await receiving;
    }
  });

  test('stream adapters ack nothing', () async {
    final (client, config) = await node.user(['one', 'two', 'three']);
    final one = await client.deliveries.firstWhere(ackUnlessMessage);
    expect((await client.deliveries.first).event, one.event);
    one.ack();
    await client.deliveries.asBroadcastStream().firstWhere(ackUnlessMessage);
    one.ack();
    await client.close();
    expect(await nextText(await open(config)), 'two');
  });

  test('a paused listener gets no event after a close', () async {
    final (client, _) = await node.user();
    await client.deliveries.first;
    final seen = <RookeryEvent>[];
    final ended = Completer<void>();
    client.deliveries
        .listen((d) => seen.add(d.event), onDone: ended.complete)
        .pause(Future(client.close));
    await ended.future;
    expect(seen.length, 0);
  });

  test('a receiver learns that its device was unlinked', () async {
    final (client, config) = await node.user();
    await next<Drained>(client);
    final other = await open(
      RookeryConfig(node.url, user: config.user, password: password),
    );
    await other.unlink((await client.status()).me.device);
    await fails(ErrorCode.unlinked, client.receive((_) async {}));
  });
}

bool ackUnlessMessage(Delivery delivery) {
  if (delivery.event is! Message) delivery.ack();
  return delivery.event is Message;
}
