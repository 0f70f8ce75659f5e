// The messages between an application's isolate and its worker.

import 'json.dart';
import 'log.dart';
import 'types.g.dart';

/// A request to the worker. One with an [id] gets a [Done] or a [Failed].
sealed class Command {
  Command(this.session, this.id);
  final int session;
  final int? id;
}

final class Open extends Command {
  Open(super.session, super.id, this.config);
  final Json config;
}

final class Call extends Command {
  Call(
    super.session,
    super.id,
    this.name,
    this.args, {
    this.read = ignore,
    this.options = const {},
  });
  final String name;
  final Json args;
  final Json options;

  /// Runs in the worker, so it must capture nothing.
  final Reader<Object?> read;
}

final class Close extends Command {
  Close(super.session, super.id);
}

/// Asks the worker to wait for items. It sends this back after them.
const pollMessage = 'poll';

/// What the worker reports to a session.
sealed class Item {}

final class Done extends Item {
  Done(this.id, this.result);
  final int id;
  final Object? result;
}

final class Failed extends Item {
  Failed(this.id, this.error);
  final int id;
  final RookeryException error;
}

final class Progressed extends Item {
  Progressed(this.id, this.done, this.total);
  final int id, done, total;
}

final class Arrived extends Item {
  Arrived(this.number, this.event);
  final int number;
  final RookeryEvent event;
}

final class TokenWanted extends Item {
  TokenWanted(this.number);
  final int number;
}

final class HandlerWanted extends Item {
  HandlerWanted(
    this.number,
    this.message,
    this.timeout, {
    required this.isQuiet,
  });
  final int number;
  final Json message;
  final Duration timeout;
  final bool isQuiet;
}

final class Logged extends Item {
  Logged(this.level, this.message);
  final LogLevel level;
  final String message;
}

final class Stopped extends Item {
  Stopped(this.error);
  final RookeryException error;
}
