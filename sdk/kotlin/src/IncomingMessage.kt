package im.rookery

import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.asFlow
import java.util.concurrent.CopyOnWriteArrayList
import kotlin.time.Duration

/**
 * A message in one call of a bot's handler. It can reply until that call returns.
 *
 * A reply's id is derived from the message and from the reply's place among those of the call.
 * So a handler that runs again does not send its replies twice, and gets [Sent.duplicate].
 */
public class IncomingMessage internal constructor(
    /** The bot's client, for all other calls. */
    public val client: Client,
    /** The message with all its fields. */
    public val event: Message,
    private val attempt: Long,
) {
    /** The failures of this call's replies. */
    internal val refusals: MutableList<Failure> = CopyOnWriteArrayList()

    public val id: String get() = event.id

    public val sender: Device get() = event.sender

    /** The user or group to which a reply goes. */
    public val conversation: String get() = event.conversation

    public val content: Content get() = event.content

    /** The text, if the content is one. */
    public val text: String? get() = event.text

    /** Sends [content] to the conversation, and waits as [Client.send] does. A reaction applies to this message by default. */
    public suspend fun reply(
        content: Content,
        replyTo: String? = null,
        ttl: Duration? = null,
        push: Push? = null,
        mentions: List<String> = emptyList(),
        media: List<String> = emptyList(),
    ): Sent {
        val args = args().with("content", content).with("replyTo", replyTo).with("ttl", ttl).with("push", push)
        return finish("reply", args.unlessEmpty("mentions", mentions).unlessEmpty("media", media))
    }

    /** Sends a text to the conversation, and waits as [Client.send] does. */
    public suspend fun reply(
        content: String,
        replyTo: String? = null,
        ttl: Duration? = null,
        push: Push? = null,
        mentions: List<String> = emptyList(),
        media: List<String> = emptyList(),
    ): Sent = reply(TextContent(content), replyTo, ttl, push, mentions, media)

    /** Shows a text while its [pieces] arrive, as [Client.stream] does, and then sends it. If the flow fails, nothing is sent. */
    public suspend fun reply(pieces: Flow<String>): Sent {
        val reply = client.session.call("startReply", args(), decode = ::asInt)
        pieces.collect { client.session.call("addToReply", args().with("reply", reply).with("text", it)) {} }
        return finish("finishReply", args().with("reply", reply))
    }

    /** Streams a text from [pieces] that may block. */
    public suspend fun reply(pieces: Iterable<String>): Sent = reply(pieces.asFlow())

    /** Streams a text from [pieces] that may block. */
    public suspend fun reply(pieces: Sequence<String>): Sent = reply(pieces.asFlow())

    private suspend fun finish(name: String, args: Fields): Sent = try {
        client.session.call(name, args, decode = ::asSent)
    } catch (e: RookeryException) {
        refusals.add(e.failure)
        throw e
    }

    private fun args(): Fields = Fields().with("number", attempt)
}
