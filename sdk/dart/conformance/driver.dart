// The driver that sdk/conformance/README.md describes.

import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:rookery/rookery.dart';

typedef Json = Map<String, Object?>;

Future<void> main() async {
  RookeryClient? client;
  await for (final line in utf8.decoder.bind(stdin).transform(LineSplitter())) {
    final command = jsonDecode(line) as Json;
    if (command['do'] == 'run') return runBot(command);
    try {
      if (client == null) {
        client = await open(command);
        emit({'ok': Json()});
      } else {
        emit({
          'ok': {'id': await run(client, command)},
        });
      }
    } on RookeryException catch (error) {
      stderr.writeln(error);
      emit({'error': error.code, 'reason': error.reason});
    }
  }
  await client?.close();
}

void emit(Json line) => print(jsonEncode(line));

RookeryConfig configOf(Json command) => RookeryConfig(
  command['url'] as String,
  user: command['user'] as String,
  password: command['password'] as String? ?? '',
  store: command['store'] as String,
  encrypt: command['encrypt'] == true,
  allowPlaintext: command['allowPlaintext'] == true,
  maxBackoff: const Duration(seconds: 1),
);

Future<void> runBot(Json command) async {
  emit({'ok': Json()});
  final downFile = command['downFile'] as String?;
  final timeoutMs = command['timeoutMs'] as int?;
  final timeout = timeoutMs == null ? null : Duration(milliseconds: timeoutMs);
  var hasHung = false;
  try {
    await RookeryClient.run(configOf(command), timeout: timeout, (
      message,
    ) async {
      final text = message.text;
      if (text == null) return;
      if (downFile != null && File(downFile).existsSync()) {
        throw StateError('the database is down');
      }
      if (text == 'profile') await message.client.profile(message.sender.user);
      await show(message.client, message.event, null);
      if (text == 'hang' && !hasHung) {
        hasHung = true;
        await message.cancellation.whenCancelled;
        stderr.writeln('the handler is cancelled');
        await Completer<void>().future;
      }
      await message.reply(switch (text) {
        'stream' => ['echo', ': ', 'stream'],
        'empty' => <String>[],
        _ => 'echo: $text',
      });
      if (text == command['failOn']) {
        throw StateError('the handler fails on purpose');
      }
    });
  } on RookeryException catch (error) {
    stderr.writeln(error);
    exitCode = 1;
  }
}

Future<RookeryClient> open(Json command) async {
  final tokenFile = command['tokenFile'] as String?;
  final readToken = tokenFile == null ? null : File(tokenFile).readAsString;
  final client = await RookeryClient.open(
    configOf(command),
    tokenSource: command['issuer'] == true ? null : readToken,
    issuerToken: command['issuer'] == true ? readToken : null,
  );
  unawaited(receive(client, command['stallOn']));
  return client;
}

Future<void> receive(RookeryClient client, Object? stallOn) async {
  try {
    await client.receive((event) => show(client, event, stallOn));
  } on RookeryException catch (error) {
    stderr.writeln(error);
    emit({'event': 'stopped', 'reason': error.reason});
  }
}

Future<String?> run(RookeryClient client, Json command) async {
  String field(String name) => command[name] as String;
  switch (field('do')) {
    case 'send':
      return (await client.sendText(field('to'), field('text'))).id;
    case 'queue':
      return client.queueText(field('to'), field('text'));
    case 'sendFile':
      final file = await client.upload(
        path: field('path'),
        kind: command['photo'] == true ? null : Kind.document,
      );
      return (await client.send(field('to'), file)).id;
    case 'createGroup':
      final created = await client.createGroup(
        field('name'),
        members: (command['members'] as List<Object?>).cast(),
        encrypted: command['encrypted'] == true,
      );
      return created.group.id;
    case 'remove':
      await client.removeMessage(field('to'), field('id'));
    case 'logout':
      await client.logout(discard: command['discard'] == true);
    case 'close':
      await client.close();
    default:
      throw FormatException('unknown command', field('do'));
  }
  return null;
}

Future<void> show(
  RookeryClient client,
  RookeryEvent event,
  Object? stallOn,
) async {
  if (event is Settled) {
    emit({'event': 'settled', 'id': event.id, 'error': event.error?.code});
  } else if (event is Message) {
    emit({
      'event': 'message',
      'id': event.id,
      'from': event.sender.user,
      'conversation': event.conversation,
      'encrypted': event.protection == Protection.encrypted,
      'text': event.text,
      if (event.content case MediaContent(:final media))
        'file': {
          'name': media.name,
          'data': base64Encode(await client.readMedia(media)),
        },
    });
    if (stallOn != null && event.text == stallOn) {
      await Completer<void>().future;
    }
  }
}
