// Code generated from sdk/schema/schema.yaml by make sdk-generate. DO NOT EDIT.

package im.rookery

/** A failed call, or the reason why a client has stopped. [failure] has the details. */
public sealed class RookeryException(public val failure: Failure) : Exception("${failure.code}: ${failure.message}") {
    /** An argument is wrong. The message names it. */
    public class InvalidArgument(failure: Failure) : RookeryException(failure)

    /** The password or the token was refused. */
    public class Unauthenticated(failure: Failure) : RookeryException(failure)

    /** The user may not do this. */
    public class PermissionDenied(failure: Failure) : RookeryException(failure)

    /** The user, group, message or file does not exist. */
    public class NotFound(failure: Failure) : RookeryException(failure)

    /** The user, the queued message or the file exists already. */
    public class AlreadyExists(failure: Failure) : RookeryException(failure)

    /** The call needs another state. The reason says which. */
    public class FailedPrecondition(failure: Failure) : RookeryException(failure)

    /** The message or file is over its limit. */
    public class PayloadTooLarge(failure: Failure) : RookeryException(failure)

    /** The recipient has no space. */
    public class MailboxFull(failure: Failure) : RookeryException(failure)

    /** There were too many requests. */
    public class RateLimited(failure: Failure) : RookeryException(failure)

    /** The server is unreachable, or cannot answer now. */
    public class Unavailable(failure: Failure) : RookeryException(failure)

    /** The server or the library has a fault. */
    public class Internal(failure: Failure) : RookeryException(failure)

    /** The client is closed. */
    public class Closed(failure: Failure) : RookeryException(failure)

    /** The call was cancelled. */
    public class Cancelled(failure: Failure) : RookeryException(failure)

    /** The call did not finish in time. */
    public class Timeout(failure: Failure) : RookeryException(failure)

    /** This device has connected elsewhere. */
    public class Displaced(failure: Failure) : RookeryException(failure)

    /** This device was unlinked. */
    public class Unlinked(failure: Failure) : RookeryException(failure)

    /** The client and the server do not understand each other. */
    public class Protocol(failure: Failure) : RookeryException(failure)

    /** Too many messages or calls wait, or too many events have not been received. */
    public class QueueFull(failure: Failure) : RookeryException(failure)

    /** The call needs a connection. */
    public class Offline(failure: Failure) : RookeryException(failure)

    /** The store cannot be written. The client stops. */
    public class StoreFailed(failure: Failure) : RookeryException(failure)

    /** Another client has the store open. */
    public class StoreLocked(failure: Failure) : RookeryException(failure)

    /** The store is damaged. */
    public class StoreDamaged(failure: Failure) : RookeryException(failure)

    /** The store belongs to another user. */
    public class OtherUser(failure: Failure) : RookeryException(failure)

    /** A local file cannot be read or written. */
    public class FileFailed(failure: Failure) : RookeryException(failure)

    /** The file is not the one that was sent. */
    public class MediaDamaged(failure: Failure) : RookeryException(failure)

    /** The file cannot be sent as an image. Send it as a document. */
    public class BadImage(failure: Failure) : RookeryException(failure)

    /** The file may record where it was made. */
    public class MayHoldLocation(failure: Failure) : RookeryException(failure)

    /** The call needs the option encrypt. */
    public class NoEncryption(failure: Failure) : RookeryException(failure)

    /** A code that is newer than this SDK. */
    public class Unknown(failure: Failure) : RookeryException(failure)
}

/** Returns the exception for this failure's code. */
public fun Failure.toException(): RookeryException = when (code) {
    "invalid_argument" -> RookeryException.InvalidArgument(this)
    "unauthenticated" -> RookeryException.Unauthenticated(this)
    "permission_denied" -> RookeryException.PermissionDenied(this)
    "not_found" -> RookeryException.NotFound(this)
    "already_exists" -> RookeryException.AlreadyExists(this)
    "failed_precondition" -> RookeryException.FailedPrecondition(this)
    "payload_too_large" -> RookeryException.PayloadTooLarge(this)
    "mailbox_full" -> RookeryException.MailboxFull(this)
    "rate_limited" -> RookeryException.RateLimited(this)
    "unavailable" -> RookeryException.Unavailable(this)
    "internal" -> RookeryException.Internal(this)
    "closed" -> RookeryException.Closed(this)
    "cancelled" -> RookeryException.Cancelled(this)
    "timeout" -> RookeryException.Timeout(this)
    "displaced" -> RookeryException.Displaced(this)
    "unlinked" -> RookeryException.Unlinked(this)
    "protocol" -> RookeryException.Protocol(this)
    "queue_full" -> RookeryException.QueueFull(this)
    "offline" -> RookeryException.Offline(this)
    "store_failed" -> RookeryException.StoreFailed(this)
    "store_locked" -> RookeryException.StoreLocked(this)
    "store_damaged" -> RookeryException.StoreDamaged(this)
    "other_user" -> RookeryException.OtherUser(this)
    "file_failed" -> RookeryException.FileFailed(this)
    "media_damaged" -> RookeryException.MediaDamaged(this)
    "bad_image" -> RookeryException.BadImage(this)
    "may_hold_location" -> RookeryException.MayHoldLocation(this)
    "no_encryption" -> RookeryException.NoEncryption(this)
    else -> RookeryException.Unknown(this)
}
