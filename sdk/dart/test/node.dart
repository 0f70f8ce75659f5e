// A real node on loopback, and its clients.

import 'dart:convert';
import 'dart:io';

import 'package:rookery/rookery.dart';

import 'harness.dart';

const password = 'correct horse';

final class Node {
  Node._(this.url, this.folder);

  final String url;
  final String folder;
  int _users = 0;

  static Future<void> run(Future<void> Function(Node) use) async {
    final folder = Directory.systemTemp.createTempSync('rookery-dart-');
    final sockets = [
      for (var i = 0; i < 2; i++) await ServerSocket.bind('127.0.0.1', 0),
    ];
    final [listen, admin] = [for (final s in sockets) '127.0.0.1:${s.port}'];
    await sockets.map((socket) => socket.close()).wait;
    final process = await Process.start(
      Platform.environment['ROOKERY_BIN'] ?? '../../bin/rookery',
      [
        'serve',
        '--data=${folder.path}/node',
        '--listen=$listen',
        '--admin=$admin',
        '--rate-login=1000/1000',
        '--registration=open',
      ],
      includeParentEnvironment: false,
    );
    final log = [process.stdout, process.stderr].map(utf8.decodeStream).wait;
    var passed = false;
    try {
      final node = Node._('http://$listen', folder.path);
      await Future.any([
        eventually(() => node.request('/readyz')),
        process.exitCode.then((_) => throw StateError('the node has exited')),
      ]);
      await use(node);
      passed = exitCode == 0;
    } finally {
      process.kill(ProcessSignal.sigkill);
      await process.exitCode;
      if (!passed) print("the node's log:\n${(await log).join()}");
      folder.deleteSync(recursive: true);
    }
  }

  Future<String> request(String path, [Object? body]) async {
    final http = HttpClient()..findProxy = null;
    try {
      final request = await http.openUrl(
        body == null ? 'GET' : 'POST',
        Uri.parse('$url$path'),
      );
      if (body != null) request.write(jsonEncode(body));
      final response = await request.close();
      final text = await utf8.decodeStream(response);
      return response.statusCode < 300 ? text : throw HttpException(text);
    } finally {
      http.close();
    }
  }

  Future<RookeryConfig> register({bool encrypt = false}) async {
    final user = 'user${++_users}';
    final config = RookeryConfig(
      url,
      user: user,
      password: password,
      store: '$folder/$user.store',
      encrypt: encrypt,
    );
    await RookeryClient.register(config);
    return config;
  }

  /// Returns a new user's client, for which [texts] wait.
  Future<(RookeryClient, RookeryConfig)> user([
    List<String> texts = const [],
  ]) async {
    final config = await register();
    final client = await open(config);
    if (texts.isNotEmpty) {
      final (sender, _) = await user();
      await texts.map((text) => sender.sendText(config.user, text)).wait;
    }
    return (client, config);
  }
}

Future<RookeryClient> open(RookeryConfig config, [TokenSource? tokens]) async {
  final client = await RookeryClient.open(config, tokenSource: tokens);
  addCleanup(client.close);
  return client;
}

/// Acks the events up to the next [E], and returns that.
Future<E> next<E extends RookeryEvent>(RookeryClient client) async {
  await for (final delivery in client.deliveries) {
    delivery.ack();
    if (delivery.event case final E event) return event;
  }
  throw StateError('the client has closed');
}

Future<String?> nextText(RookeryClient client) async =>
    (await next<Message>(client)).text;
