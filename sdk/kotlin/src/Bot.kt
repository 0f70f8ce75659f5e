package im.rookery

import kotlinx.coroutines.CompletableJob
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.isActive
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeout
import java.util.concurrent.CountDownLatch
import java.util.concurrent.TimeUnit
import java.util.logging.Level
import kotlin.coroutines.AbstractCoroutineContextElement
import kotlin.coroutines.CoroutineContext
import kotlin.time.Duration

// The library takes two seconds at most for the running handlers, and two for closing.
private const val SHUTDOWN_SECONDS = 10L

/** Marks the coroutines of a bot's handlers. Completing [stop] ends the run. */
internal class InHandler(val client: Client, val stop: CompletableJob) : AbstractCoroutineContextElement(InHandler) {
    companion object Key : CoroutineContext.Key<InHandler>
}

/** Calls a handler whenever the library asks. The library decides the order, the retries and the acks. */
internal class Bot(private val client: Client, private val timeout: Duration?, private val handler: MessageHandler) {
    private val session = client.session
    private val closed = CountDownLatch(1)

    suspend fun run() {
        // Cancelling the caller only completes this job, so that running handlers get their time to finish.
        val stop = Job(currentCoroutineContext()[Job])
        val hook = Thread {
            stop.complete()
            closed.await(SHUTDOWN_SECONDS, TimeUnit.SECONDS)
        }
        try {
            Runtime.getRuntime().addShutdownHook(hook)
            withContext(NonCancellable) { withContext(Dispatchers.IO) { serve(stop) } }
        } finally {
            stop.complete()
            runCatching { Runtime.getRuntime().removeShutdownHook(hook) } // it fails once the shutdown has begun
        }
        currentCoroutineContext().ensureActive()
    }

    private suspend fun serve(stop: CompletableJob): Unit = coroutineScope {
        val handlers = launch(InHandler(client, stop)) { for (item in session.attempts) launch { attempt(item) } }
        try {
            client.use {
                try {
                    session.call("run", Fields().with("timeout", timeout), stop = stop) {}
                } catch (_: RookeryException.Closed) {
                    // The application has closed the client, which is a clean end.
                } finally {
                    handlers.cancel() // before closing makes their calls fail
                }
            }
        } finally {
            closed.countDown() // the shutdown does not wait for a handler that blocks its thread
        }
    }

    private suspend fun attempt(item: JsonObject) {
        val number = asInt(item["handle"])
        val message = IncomingMessage(client, asMessage(item["message"]), number)
        val error = runCatching { withTimeout(asDuration(item["timeout"])) { handler(message) } }.exceptionOrNull()

        // An expired withTimeout in the handler is a failure too. The end of the run is none.
        val interrupted = !currentCoroutineContext().isActive
        val failure = (error as? RookeryException)?.failure
        val isRefusal = failure != null && failure in message.refusals // the library logs a refusal
        val isLogged = !interrupted && !isRefusal && "quiet" !in item
        if (error != null && isLogged) log(Level.SEVERE, "the handler has thrown an exception", error)
        val outcome = Fields().with("number", number).with("error", if (isRefusal) error.toString() else error?.javaClass?.name)
        session.tell("handled", outcome.with("reason", failure?.reason).with("code", failure?.code))
    }
}
