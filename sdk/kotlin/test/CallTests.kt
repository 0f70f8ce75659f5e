package im.rookery.test

import im.rookery.Client
import im.rookery.Config
import im.rookery.CustomContent
import im.rookery.DeleteContent
import im.rookery.LocationContent
import im.rookery.Message
import im.rookery.Push
import im.rookery.RookeryException
import im.rookery.TextContent
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitAll
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.withContext
import kotlin.random.Random
import kotlin.test.assertContains
import kotlin.test.assertContentEquals
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse
import kotlin.test.assertTrue
import kotlin.time.Duration.Companion.minutes

val callTests: Suite = Suite {
    test("text and other contents arrive unchanged") {
        val alice = open(account())
        val (bob, config) = recipient()
        val text = "👩‍👩‍👧 é 中文 \u0000\b\u000c\n\r\t\u2028 \"\\u0041 </b>"
        val data = mapOf(text to listOf(1L, -2.5, null, true, ", :"), "empty" to emptyMap<String, Any>())
        for (content in listOf(TextContent(text), LocationContent(-33.0, 1e-7), CustomContent("org.example.order", data, "An order"))) {
            val sent = alice.send(config.user, content, ttl = 5.minutes, push = Push.NONE)
            val message = bob.next<Message>()
            assertEquals(content, message.content)
            assertEquals(sent.time, message.time)
        }
        val half = alice.send(config.user, "👍".take(1))
        assertEquals("\uFFFD", bob.next<Message>().text)
        alice.send(config.user, DeleteContent, replyTo = half.id)
        assertEquals(DeleteContent, bob.next<Message>().content)
    }

    test("each error has its class, and a failed open frees the store") {
        val config = account()
        assertFailsWith<RookeryException.AlreadyExists> { Client.register(config) }
        assertFailsWith<RookeryException.InvalidArgument> { open(Config("no url")) }
        assertFailsWith<RookeryException.Unauthenticated> { open(config.copy(password = "wrong password")) }
        val client = open(config)
        assertFailsWith<RookeryException.StoreLocked> { open(config) }
        assertFailsWith<RookeryException.NotFound> { client.send("nobody", "hello") }
        val error = assertFailsWith<RookeryException.InvalidArgument> { client.read("nobody", -1) }
        assertContains(error.failure.message, "order")
        client.close()
        assertFailsWith<RookeryException.Closed> { client.status() }
    }

    test("sends that are not awaited keep their order") {
        val alice = open(account())
        val (bob, config) = recipient()
        val texts = List(50) { "$it" }
        texts.map { async(Dispatchers.Default, CoroutineStart.UNDISPATCHED) { alice.send(config.user, it) } }.awaitAll()
        assertEquals(texts, List(50) { bob.next<Message>().text })
    }

    test("a file's progress reaches the caller's thread") {
        val client = open(account())
        val data = Random(1).nextBytes(300_000)
        val threads = mutableSetOf<Thread>()
        val content = client.upload(data = data, name = "🐦.bin") { done, total ->
            assertTrue(done in 0..total)
            threads += Thread.currentThread()
        }
        assertEquals(setOf(Thread.currentThread()), threads)
        assertEquals("🐦.bin", content.media.name)
        assertContentEquals(data, client.readMedia(content.media))
    }

    test("a coroutine without a dispatcher never runs on the reader") {
        val client = open(account())
        withContext(Dispatchers.Unconfined) {
            repeat(10) {
                client.devices()
                assertFalse(Thread.currentThread().name.startsWith("rookery-"))
            }
        }
    }

    // Dispatchers.IO has 64 threads, which waiting clients must not use up.
    test("many clients work at once, and leave no thread") {
        val clients = List(70) { Client.open(Config(url, "nobody"), tokenSource = { awaitCancellation() }) }
        assertEquals(List(70) { 0L }, clients.map { async { it.use { client -> client.status().unsent } } }.awaitAll())
        until { Thread.getAllStackTraces().keys.none { it.name.startsWith("rookery-") } }
    }
}
