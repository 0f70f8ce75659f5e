// A bot must stay up, and say what has failed.

import 'dart:async';
import 'dart:io';

import 'package:rookery/rookery.dart';

import 'harness.dart';
import 'node.dart';

void botTests(Node node) {
  /// Runs a bot until the test ends, and returns a user's client and its name.
  Future<(RookeryClient, String)> start(MessageHandler handler) async {
    final (bot, config) = await node.user();
    final stop = Cancellation();
    final running = bot.runBot(handler, cancellation: stop);
    addCleanup(() {
      stop.cancel();
      return running;
    });
    return ((await node.user()).$1, config.user);
  }

  test('a bot logs a handler that fails, replies once and goes on', () async {
    final log = captureLog();
    final duplicates = <bool>[];
    final (alice, bot) = await start((message) async {
      final sent = await message.reply('re: ${message.text}');
      if (message.text != 'secret') return;
      duplicates.add(sent.duplicate);
      if (duplicates.length < 3) throw StateError('on purpose');
    });
    await alice.sendText(bot, 'secret');
    await alice.sendText(bot, 'next');

    expect(await nextText(alice), 're: secret');
    expect(await nextText(alice), 're: next');
    expect(duplicates.take(3).toList(), [false, true, true]);
    for (final part in ['on purpose', 'bots.dart', 'will be retried']) {
      expect('$log'.contains(part), true);
    }
    expect('$log'.contains('secret'), false);
  });

  test('a bot replies with content and pieces, and refuses others', () async {
    Stream<String> broken() async* {
      yield 'half';
      throw const FormatException();
    }

    final (alice, bot) = await start((message) async {
      await message.reply(const ReactionContent('👍'));
      await message.reply(Stream.fromIterable(['a ', 'stream']));
      await throws<FormatException>(message.reply(broken()));
      await fails(ErrorCode.invalidArgument, message.reply(7));
      await fails(
        ErrorCode.invalidArgument,
        message.reply(['a'], push: Push.none),
      );
      await message.reply(['a ', 'list']);
    });
    final sent = await alice.sendText(bot, 'hello');

    expect((await next<Message>(alice)).replyTo, sent.id);
    expect(await nextText(alice), 'a stream');
    expect(await nextText(alice), 'a list');
  });

  test('a bot waits for a reply that its handler has not awaited', () async {
    final log = captureLog();
    final (alice, bot) = await start((message) async {
      unawaited(message.reply([message.text!, message.text!]));
    });
    await alice.sendText(bot, 'x' * 60000);
    await alice.sendText(bot, 'ha');

    expect(await nextText(alice), 'haha');
    expect('$log'.contains('payloadTooLarge'), true);
  });

  test('a cancelled bot lets its handlers finish, or repeats them', () async {
    captureLog();
    final (bot, config) = await node.user(['quick']);
    await (await node.user()).$1.sendText(config.user, 'stuck');
    final stop = Cancellation();
    final both = Completer<void>();
    var started = 0;
    var finished = false;
    final running = bot.runBot(cancellation: stop, (message) async {
      if (++started == 2) both.complete();
      await both.future;
      stop.cancel();
      if (message.text == 'stuck') await Completer<void>().future;
      await message.reply('bye');
      finished = true;
    });
    await throws<StateError>(bot.runBot((_) async {}));
    await fails(ErrorCode.failedPrecondition, bot.deliveries.first);
    await running;

    expect(finished, true);
    expect(await nextText(await open(config)), 'stuck');
  });

  test(
    'a bot returns after a close, and throws for a wrong password',
    () async {
      captureLog();
      final (bot, stored) = await node.user(['one']);
      await bot.runBot((message) => message.client.close());
      await (await node.user()).$1.sendText(stored.user, 'two');
      expect(await nextText(await open(stored)), 'two');

      final config = RookeryConfig(
        node.url,
        user: stored.user,
        password: 'wrong horse',
      );
      await fails(
        ErrorCode.unauthenticated,
        RookeryClient.run(config, (_) async {}),
      );
    },
  );

  test('a receiver that answers a backlog does not fail', () async {
    final texts = [for (var i = 0; i < 40; i++) '$i'];
    final (first, config) = await node.user();
    await first.close();
    final (alice, _) = await node.user();
    await texts.map((text) => alice.sendText(config.user, text)).wait;

    final bot = await open(
      RookeryConfig.fromJson({...config.toJson(), 'queueLimit': 4}),
    );
    unawaited(
      bot.receive((event) async {
        if (event is Message) await bot.queue(event.sender.user, event.content);
      }),
    );
    expect([for (final _ in texts) await nextText(alice)], texts);
  });

  test('a store stays in its folder when the directory changes', () async {
    final config = await node.register();
    final (_, RookeryConfig(user: to)) = await node.user();
    final before = Directory.current;
    addCleanup(() => Directory.current = before);
    Directory.current = node.folder;
    final client = await open(
      RookeryConfig.fromJson({...config.toJson(), 'store': 'relative.store'}),
    );

    Directory.current = Directory('other')..createSync();
    final bystander = File('relative.store')..writeAsStringSync('keys');
    for (var i = 0; i < 12; i++) {
      await client.sendText(to, 'x' * 50000); // past a compaction
    }
    expect(bystander.lengthSync(), 'keys'.length);
    expect(File('../relative.store').lengthSync() < 400000, true);
  });

  test("a token source's error is logged without its text", () async {
    final log = captureLog();
    await throws<RookeryException>(
      RookeryClient.open(
        RookeryConfig(node.url),
        issuerToken: () => throw const FormatException('secret'),
      ),
    );
    expect('$log'.contains('FormatException'), true);
    expect('$log'.contains('bots.dart'), true);
    expect('$log'.contains('secret'), false);
  });
}

/// Collects the log until the test ends.
StringBuffer captureLog() {
  final log = StringBuffer();
  final before = rookeryLogger;
  rookeryLogger = (message, {level = 0, name = '', error, stackTrace}) =>
      log.writeln('$message $error $stackTrace');
  addCleanup(() => rookeryLogger = before);
  return log;
}
