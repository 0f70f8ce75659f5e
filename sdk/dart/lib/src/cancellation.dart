import 'dart:async';

/// Ends the calls to which it is passed.
final class Cancellation {
  final _listeners = <void Function()>{};
  final _cancelled = Completer<void>();

  /// Whether [cancel] has been called.
  bool get isCancelled => _cancelled.isCompleted;

  /// Completes once [cancel] has been called.
  Future<void> get whenCancelled => _cancelled.future;

  /// Ends the running calls, and refuses later ones. It takes back no message.
  void cancel() {
    if (isCancelled) return;
    _cancelled.complete();
    for (final listener in _listeners.toList()) {
      listener();
    }
  }
}

/// The part of [Cancellation] that the package does not export.
extension Watching on Cancellation? {
  /// Waits for [future], and calls [onCancel] if cancelled meanwhile.
  Future<T> during<T>(Future<T> future, void Function() onCancel) {
    this?._listeners.add(onCancel);
    return future.whenComplete(() => this?._listeners.remove(onCancel));
  }
}
