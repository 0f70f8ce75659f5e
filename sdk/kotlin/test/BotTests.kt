package im.rookery.test

import im.rookery.Client
import im.rookery.Config
import im.rookery.Message
import im.rookery.ReactionContent
import im.rookery.RookeryException
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withTimeout
import java.io.IOException
import java.nio.file.Files
import java.nio.file.Paths
import java.util.concurrent.CopyOnWriteArrayList
import java.util.concurrent.CountDownLatch
import java.util.concurrent.TimeUnit
import kotlin.test.assertContains
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse
import kotlin.test.assertTrue

val botTests: Suite = Suite {
    test("a bot logs a handler that fails, replies once and goes on") {
        val log = captureLog()
        val (bot, config) = recipient()
        val alice = open(account())
        val duplicates = CopyOnWriteArrayList<Boolean>()
        launch {
            bot.runBot { message ->
                val sent = message.reply("re: ${message.text}")
                if (message.text != "secret") return@runBot
                duplicates += sent.duplicate
                when (duplicates.size) {
                    1 -> throw IOException("on purpose")
                    2 -> withTimeout(1) { awaitCancellation() }
                    3 -> TODO("an Error")
                }
            }
        }
        listOf("secret", "next").forEach { alice.send(config.user, it) }

        assertEquals(listOf("re: secret", "re: next"), List(2) { alice.next<Message>().text })
        assertEquals(listOf(false, true, true), duplicates.toList().take(3))
        for (part in listOf("IOException: on purpose", "BotTests.kt", "will be retried")) assertContains(log.toString(), part)
        assertFalse("secret" in log)
    }

    test("a bot replies with content and with pieces, and sends no broken stream") {
        val (bot, config) = recipient()
        val alice = open(account())
        launch {
            bot.runBot { message ->
                message.reply(ReactionContent("👍"))
                message.reply(flowOf("a ", "flow"))
                val broken = flow {
                    emit("half")
                    throw IOException()
                }
                assertFailsWith<IOException> { message.reply(broken) }
                message.reply(listOf("a ", "list"))
                message.reply(sequenceOf("a ", "sequence"))
            }
        }
        val sent = alice.send(config.user, "hello")

        assertEquals(sent.id, alice.next<Message>().replyTo)
        assertEquals(listOf("a flow", "a list", "a sequence"), List(3) { alice.next<Message>().text })
    }

    test("a bot's handler that blocks delays no other conversation") {
        val (bot, config) = recipient()
        val users = List(2) { open(account()) }
        val both = CountDownLatch(2)
        launch {
            bot.runBot { message ->
                both.countDown()
                message.reply("${both.await(30, TimeUnit.SECONDS)}")
            }
        }
        users.forEach { it.send(config.user, "hello") }
        users.forEach { assertEquals("true", it.next<Message>().text) }
    }

    test("a cancelled bot frees its store, and its unfinished message comes again") {
        val (bot, config) = recipient("one")
        val handling = CompletableDeferred<Unit>()
        val running = launch {
            bot.runBot {
                handling.complete(Unit)
                awaitCancellation()
            }
        }
        handling.await()
        assertFailsWith<IllegalStateException> { bot.runBot {} }
        assertFailsWith<RookeryException.FailedPrecondition> { bot.receive {} }
        running.cancelAndJoin()
        assertEquals("one", open(config).next<Message>().text)
    }

    test("a bot returns after a close, and throws for a wrong password") {
        val (bot, config) = recipient("one")
        bot.runBot { it.client.close() }
        open(account()).send(config.user, "two")
        assertEquals("two", open(config).next<Message>().text)
        assertFailsWith<RookeryException.Unauthenticated> { Client.run(config.copy(password = "wrong password", store = "")) {} }
    }

    test("SIGTERM lets a bot's handler finish") {
        val (first, config) = recipient()
        first.close()
        val alice = open(account())
        val bot = jvm(SlowBot::class.java.name, url, config.user, config.store).inheritIO().start()
        try {
            alice.send(config.user, "hello")
            assertEquals("started", alice.next<Message>().text)
            bot.destroy()
            until { !bot.isAlive }
            open(config).send(alice.status().me.user, "after the exit")
            assertEquals("finished", alice.next<Message>().text)
        } finally {
            bot.destroyForcibly().waitFor()
        }
    }

    test("a receiver that answers a backlog is slowed down, and does not fail") {
        val texts = List(40) { "$it" }
        val (first, config) = recipient()
        first.close()
        val alice = open(account())
        texts.forEach { alice.send(config.user, it) }

        val bot = open(config.copy(queueLimit = 4))
        launch { bot.receive { if (it is Message) bot.queue(it.conversation, it.content) } }
        assertEquals(texts, texts.map { alice.next<Message>().text })
    }

    test("a store has one lock under all its names") {
        val (_, config) = recipient()
        val link = Files.createSymbolicLink(Paths.get("link.store"), Paths.get(config.store))
        assertFailsWith<RookeryException.StoreLocked> { open(config.copy(store = "$link")) }
    }

    test("a token source's error is logged without its message") {
        val log = captureLog()
        Client.open(Config(url, "nobody"), tokenSource = { throw IOException("secret") }).use { until { "token source" in log } }
        assertTrue("java.io.IOException" in log && "BotTests.kt" in log)
        assertFalse("secret" in log)
    }
}

/** A bot whose handler finishes only after the JVM has begun to shut down. */
object SlowBot {
    @JvmStatic
    fun main(args: Array<String>): Unit = runBlocking {
        val shuttingDown = CompletableDeferred<Unit>()
        Runtime.getRuntime().addShutdownHook(Thread { shuttingDown.complete(Unit) })
        Client.run(Config(args[0], args[1], store = args[2])) { message ->
            message.reply("started")
            shuttingDown.await()
            repeat(5) { message.client.devices() } // it outlasts a JVM that does not wait
            message.reply("finished")
        }
    }
}
