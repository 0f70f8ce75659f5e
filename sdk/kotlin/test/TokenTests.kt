package im.rookery.test

import im.rookery.Client
import im.rookery.Config
import im.rookery.Drained
import im.rookery.Message
import im.rookery.RookeryException
import im.rookery.Settled
import im.rookery.TokenSource
import im.rookery.asJson
import im.rookery.asString
import im.rookery.readJson
import im.rookery.writeJson
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Job
import kotlinx.coroutines.TimeoutCancellationException
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.job
import kotlinx.coroutines.launch
import java.io.IOException
import java.net.URI
import java.util.concurrent.atomic.AtomicInteger
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse

val tokenTests: Suite = Suite {
    test("a token source that throws is asked again") {
        val config = account()
        val token = logIn(config)
        val calls = AtomicInteger()
        Client.open(config.copy(password = "")) { if (calls.incrementAndGet() == 1) throw IOException() else token }.use {
            it.next<Drained>()
            assertEquals(2, calls.get())
        }
    }

    test("credentials are asked for only while the store has no device") {
        val config = account()
        val calls = AtomicInteger()
        repeat(2) {
            Client.openLinked(config.copy(password = "")) { link(config).also { calls.incrementAndGet() } }.use { it.next<Drained>() }
        }
        assertEquals(1, calls.get())
    }

    test("null in place of a token stops the client") {
        Client.open(Config(url, "nobody"), tokenSource = { null }).use {
            assertFailsWith<RookeryException.Unauthenticated> { it.receive {} }
        }
    }

    test("cancelling open cancels its request for an issuer token") {
        val request = CompletableDeferred<Job>()
        val issuer: TokenSource = {
            request.complete(currentCoroutineContext().job)
            awaitCancellation()
        }
        val opening = launch { Client.open(Config(url), issuerToken = issuer) }
        val cause = CompletableDeferred<Throwable?>()
        request.await().invokeOnCompletion { cause.complete(it) }
        opening.cancelAndJoin()
        assertFalse(cause.await() is TimeoutCancellationException)
    }

    // The withheld token keeps the client offline.
    test("a send whose wait is cancelled is sent, and settles as an event") {
        val config = account()
        val (bob, bobConfig) = recipient()
        val token = CompletableDeferred<String>()
        Client.open(config.copy(password = ""), tokenSource = token::await).use { alice ->
            launch(start = CoroutineStart.UNDISPATCHED) { alice.send(bobConfig.user, "hello") }.cancelAndJoin()
            token.complete(logIn(config))
            assertEquals(bob.next<Message>().id, alice.next<Settled>().sent?.id)
        }
    }

    test("closing ends a waiting send, and keeps its message") {
        val config = Config(url, "nobody", store = "offline.store")
        val client = Client.open(config) { awaitCancellation() }
        val error = async(start = CoroutineStart.UNDISPATCHED) { assertFailsWith<RookeryException.Closed> { client.send("bob", "hello") } }
        client.close()
        Client.open(config) { awaitCancellation() }.use { assertEquals(error.await().failure.queuedId, it.unsent().single().id) }
    }
}

private fun logIn(config: Config): String = asString(asJson(readJson(link(config)))["token"])

private fun link(config: Config): String {
    val request = URI("${config.url}/v1/devices").toURL().openConnection()
    request.doOutput = true
    request.setRequestProperty("Content-Type", "application/json")
    request.getOutputStream().use { it.write(writeJson(mapOf("user" to config.user, "password" to config.password)).toByteArray()) }
    return request.getInputStream().use { it.reader().readText() }
}
