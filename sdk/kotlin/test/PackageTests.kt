package im.rookery.test

import im.rookery.Client
import im.rookery.Config
import im.rookery.Message
import im.rookery.Protection
import kotlinx.coroutines.async
import java.io.File
import kotlin.test.assertContains
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertTrue

val packageTests: Suite = Suite {
    test("the README's example answers with encryption, and leaves no temporary file") {
        // With its keys published beforehand, the test need not wait for the bot to start.
        val config = Config(url, "echo", "correct horse", store = "echo.store", encrypt = true)
        Client.register(config)
        open(config).use { it.encryptionStatus() }
        val temporary = File("temporary").apply { mkdir() }
        val bot = example("-Djava.io.tmpdir=$temporary").inheritIO().start()
        try {
            val alice = open(account().copy(encrypt = true))
            val answer = async { alice.next<Message>() }
            alice.send("echo", "x".repeat(64 shl 10)) // too long to echo
            alice.send("echo", "hello 🐦")
            until { answer.isCompleted || !bot.isAlive }
            assertTrue(bot.isAlive, "the example has exited")
            assertEquals("You said: hello 🐦", answer.await().text)
            assertEquals(Protection.ENCRYPTED, answer.await().protection)
            assertEquals(emptyList(), temporary.list()?.toList())
        } finally {
            bot.destroyForcibly().waitFor()
        }
    }

    test("a missing library is named") {
        val path = File("missing.so").absolutePath
        val process = example().redirectErrorStream(true).apply { environment()["ROOKERY_LIBRARY"] = path }.start()
        try {
            until { !process.isAlive }
            assertContains(process.inputStream.reader().readText(), "UnsatisfiedLinkError: Cannot load librookery: $path")
        } finally {
            process.destroyForcibly()
        }
    }

    test("a missing temporary folder is named") {
        val process = example("-Djava.io.tmpdir=absent").redirectErrorStream(true).start()
        try {
            until { !process.isAlive }
            assertContains(process.inputStream.reader().readText(), Regex("UnsatisfiedLinkError.*java.io.tmpdir.*absent"))
        } finally {
            process.destroyForcibly()
        }
    }

    // Both runtimes handle SIGSEGV, and Go must pass on the JVM's.
    test("a thread that has called the library survives a stack overflow") {
        fun descend(): Int = descend() + 1
        val client = open(account())
        assertFailsWith<StackOverflowError> { descend() }
        assertEquals(1, client.devices().size)
    }
}

private fun Fixture.example(vararg flags: String): ProcessBuilder = jvm(*flags, "EchoKt", url)
