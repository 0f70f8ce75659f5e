package im.rookery

import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.collect
import kotlinx.coroutines.withContext
import java.util.concurrent.atomic.AtomicBoolean
import kotlin.time.Duration

/**
 * Returns a token, or null if the user has signed out, which stops the client.
 * It runs on [Dispatchers.IO], perhaps several times at once, and is cancelled after 30 seconds.
 */
public typealias TokenSource = suspend () -> String?

/** Gets the progress of a transfer in bytes. If it throws, the transfer is cancelled. */
public typealias ProgressListener = suspend (done: Long, total: Long) -> Unit

/** Handles one message of a bot, on [Dispatchers.IO]. If it throws, it is called again until the message expires. */
public typealias MessageHandler = suspend (message: IncomingMessage) -> Unit

/** One device of one user. It reconnects and resends until it is closed. Any thread may use it. */
public class Client private constructor(override val session: Session) : Calls() {
    private val isBot = AtomicBoolean()

    /**
     * Calls [handle] for each event in turn, until the client is closed.
     *
     * An event is acked when [handle] returns. If it throws, is cancelled, or the client is closed meanwhile,
     * the event goes to the next receiver or comes again after a restart.
     *
     * @throws RookeryException if the client stops by itself, for example with [RookeryException.Unlinked].
     * @throws IllegalStateException if the client has another receiver that is not cancelled.
     */
    public suspend fun receive(handle: suspend (Event) -> Unit): Unit = events(handle).collect()

    /**
     * Returns a cold flow that does what [receive] does, and emits each event after [handle] has returned.
     *
     * Do in [handle] what must not be lost, such as storing a message. The ack depends on nothing else,
     * so the flow can be buffered, shared, filtered or ended with any operator.
     */
    public fun events(handle: suspend (Event) -> Unit): Flow<Event> = session.slot.events(handle)

    /**
     * Does what [Client.run] does with this open client, and closes it. Other coroutines may make calls meanwhile, but get no events.
     * A method named `run` would hide the scope function.
     */
    public suspend fun runBot(handler: MessageHandler): Unit = runBot(null, handler)

    /** Like [runBot], with the [timeout] of [Client.run]. */
    public suspend fun runBot(timeout: Duration?, handler: MessageHandler) {
        check(!isBot.getAndSet(true)) { "The client runs a bot already." }
        session.slot.stop(Failure("failed_precondition", "the client runs a bot, which takes all events"))
        Bot(this, timeout, handler).run()
    }

    /**
     * Disconnects and closes the store, even in a cancelled coroutine. Unsent messages stay in the store. It may be repeated.
     * In a bot's handler it only ends the run, which then closes the client.
     */
    public suspend fun close() {
        val handler = currentCoroutineContext()[InHandler]
        if (handler?.client === this) handler.stop.complete() else session.close()
    }

    /** Runs [block], and then closes the client. */
    public suspend fun <T> use(block: suspend (Client) -> T): T {
        val result = closeOnFailure { block(this) }
        close()
        return result
    }

    private suspend fun <T> closeOnFailure(block: suspend () -> T): T = try {
        block()
    } catch (e: Throwable) {
        runCatching { close() }.onFailure { e.addSuppressed(it) }
        throw e
    }

    public companion object {
        /**
         * Opens the store, logs in if that holds no device, and connects in the background.
         *
         * @param issuerToken Supplies an identity provider's token in place of the password.
         * @param tokenSource Supplies the tokens of a device that is already linked. If it throws, it is asked again later.
         * @throws UnsatisfiedLinkError if the native library cannot be loaded.
         */
        public suspend fun open(config: Config, issuerToken: TokenSource? = null, tokenSource: TokenSource? = null): Client =
            create(config, issuerToken, tokenSource).apply { closeOnFailure { session.call("connect", Fields()) {} } }

        /**
         * Runs a bot. It waits for the server, logs in or registers, and calls [handler] for each readable message from another user.
         * It handles up to 16 conversations concurrently, each in order. It retries a failing message until it expires.
         * After [timeout], 5 minutes by default, it cancels the handler's coroutine, and counts a failure.
         *
         * Ctrl-C, SIGTERM and cancellation give running handlers two seconds, and close the client. Unfinished messages are redelivered.
         * It also returns after [close]. [open] describes [issuerToken] and [tokenSource].
         *
         * @throws RookeryException if the bot stops for any other reason, such as a wrong password or an unlinked device.
         */
        public suspend fun run(
            config: Config,
            issuerToken: TokenSource? = null,
            tokenSource: TokenSource? = null,
            timeout: Duration? = null,
            handler: MessageHandler,
        ): Unit = create(config, issuerToken, tokenSource).runBot(timeout, handler)

        /** Is [open] without a password. If the store has no device, [credentials] returns your backend's answer to linking one, as JSON text. */
        public suspend fun openLinked(config: Config, credentials: TokenSource): Client =
            create(config, null, null, credentials).apply { closeOnFailure { session.call("connect", Fields()) {} } }

        /** Is [run] with the [credentials] of [openLinked]. */
        public suspend fun runLinked(config: Config, credentials: TokenSource, timeout: Duration? = null, handler: MessageHandler): Unit =
            create(config, null, null, credentials).runBot(timeout, handler)

        /** Creates the account of [config], with a display [name]. */
        public suspend fun register(config: Config, name: String = ""): Unit =
            create(config, null, null).use { it.session.call("register", Fields().unlessEmpty("name", name)) {} }

        private suspend fun create(
            config: Config,
            issuerToken: TokenSource?,
            tokenSource: TokenSource?,
            credentials: TokenSource? = null,
        ): Client {
            withContext(Dispatchers.IO) { Library.ensureLoaded() }
            val fields = (encode(config) as Fields).with("issuerToken", issuerToken != null).with("tokenSource", tokenSource != null)
            fields.with("sdk", "kotlin")
            return Client(Session(Library.open(fields.with("credentials", credentials != null)), tokenSource ?: issuerToken ?: credentials))
        }
    }
}
